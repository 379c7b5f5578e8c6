using System.Diagnostics;

namespace HarmonyDB.Node;

/// <summary>
/// Makes callers whose reads never wait share the thread pool. A loop of such reads would keep its thread forever, and
/// a few loops would keep all. Socket completions run on the pool too, so the node would hear no heartbeats.
/// </summary>
internal static class TimeSlice
{
    // 100 µs: a work item behind 100 such callers on two threads waits for 5 ms.
    private static readonly long Length = Stopwatch.Frequency / 10_000;

    [ThreadStatic]
    private static long _endsAt;

    /// <summary>Whether this is a pool thread whose slice has ended while other work waits.</summary>
    public static bool IsOver()
    {
        long now = Stopwatch.GetTimestamp();
        if (now < _endsAt)
        {
            return false;
        }

        if (Thread.CurrentThread.IsThreadPoolThread && ThreadPool.PendingWorkItemCount > 0)
        {
            return true;
        }

        _endsAt = now + Length;
        return false;
    }

    /// <summary>Completes behind the work that waits for the pool.</summary>
    public static Task YieldAsync(CancellationToken cancellationToken)
    {
        _endsAt = Stopwatch.GetTimestamp() + Length;

        // Task.Yield would need the caller's context, and ForceYielding puts the caller first in this thread's queue.
        return Task.Factory.StartNew(
            static () => { }, cancellationToken, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
    }
}
