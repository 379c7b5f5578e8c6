using System.Diagnostics;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Reports the start of one call, at its construction, and its outcome. Nothing is retried.</summary>
internal sealed class Call
{
    private static long _lastId;

    private readonly long _id = Interlocked.Increment(ref _lastId);
    private readonly TimeSpan _earlierPauses = GC.GetTotalPauseDuration();

    public Call(string name, bool isRequest = false) =>
        new CallBegan(_id, name, isRequest, Stopwatch.GetTimestamp()).Print();

    public void End(Exception? error = null)
    {
        string? text = error is null ? null : $"{error.GetType().Name}: {error.Message}";
        TimeSpan pause = GC.GetTotalPauseDuration() - _earlierPauses;
        new CallEnded(_id, Stopwatch.GetTimestamp(), text) { GcPause = pause }.Print();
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
