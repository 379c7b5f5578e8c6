namespace HarmonyDB.Requests;

/// <summary>Keeps a session's writes in order while some of them wait to learn the cluster version.</summary>
/// <remarks>Thread-safe. A write waits only for those before it, and at most for its own timeout.</remarks>
internal sealed class VersionQueue
{
    private Task _last = Task.CompletedTask;

    /// <summary>Whether no write waits, so that the next may be sent at once.</summary>
    public bool IsEmpty => Volatile.Read(ref _last).IsCompleted;

    /// <summary>Sends a write once its check has passed, and all earlier writes were sent or have failed.</summary>
    public async ValueTask<object?> SendAsync(
        Task check, Func<ValueTask<object?>> send, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier = Interlocked.Exchange(ref _last, turn.Task);
        ValueTask<object?> outcome;
        try
        {
            await check.ConfigureAwait(false);
            await earlier.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            outcome = send();
        }
        catch (TimeoutException)
        {
            throw WriteOutcomes.NotServing();
        }
        finally
        {
            _ = earlier.ContinueWith(
                _ => turn.SetResult(),
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
        }

        return await outcome.ConfigureAwait(false);
    }
}
