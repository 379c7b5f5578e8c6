using System.Diagnostics;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Times one call, from its construction, and reports the outcome. Nothing is retried.</summary>
internal sealed class Call(string name, bool isRequest = false)
{
    private readonly long _began = Stopwatch.GetTimestamp();

    public void End(Exception? error = null)
    {
        string? text = error is null ? null : $"{error.GetType().Name}: {error.Message}";
        new CallEnded(name, isRequest, _began, Stopwatch.GetTimestamp(), text).Print();
    }

    /// <summary>Runs the call, and passes its exception on. A cancellation by the token is no failure.</summary>
    public async Task RunAsync(Func<Task> call, CancellationToken cancellationToken = default)
    {
        try
        {
            await call();
            End();
        }
        catch (Exception error)
        {
            End(error is OperationCanceledException && cancellationToken.IsCancellationRequested ? null : error);
            throw;
        }
    }

    /// <summary>Runs the call, and returns whether it succeeded.</summary>
    public async Task<bool> TryAsync(Func<Task> call)
    {
        Task running = RunAsync(call);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return running.IsCompletedSuccessfully;
    }
}
