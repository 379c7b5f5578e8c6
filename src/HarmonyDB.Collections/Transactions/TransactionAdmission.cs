using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Makes a burst of the application's transactions wait before their first read. A running one takes far more memory,
/// and its reads would go stale while its commit is queued. Thread-safe.
/// </summary>
internal sealed class TransactionAdmission(TimeSpan timeout)
{
    /// <summary>How many run at once. They fill two batches.</summary>
    public const int MaxRunning = 1024;

    private static readonly TimeSpan MinWait = TimeSpan.FromSeconds(30);

    private readonly WeightedSemaphore _running = new(MaxRunning);

    /// <summary>Returns a permit, if the transaction need not wait.</summary>
    public IDisposable? TryEnter() => _running.TryAcquire(1);

    /// <summary>Waits for a permit.</summary>
    /// <exception cref="RequestTimeoutException">That took too long.</exception>
    public async Task<IDisposable> EnterAsync(CancellationToken token)
    {
        long started = Stopwatch.GetTimestamp();
        IDisposable? permit =
            await _running.TryAcquireAsync(1, timeout > MinWait ? timeout : MinWait, token).ConfigureAwait(false);
        CollectionMetrics.Held(Stopwatch.GetElapsedTime(started));
        return permit ?? throw new RequestTimeoutException(
            "The transaction could not start in time, because earlier ones are not complete. Nothing was written. "
            + "Write less at once, or raise CollectionOptions.TransactionTimeout.");
    }
}
