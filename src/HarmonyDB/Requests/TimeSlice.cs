using System.Diagnostics;

namespace HarmonyDB.Requests;

/// <summary>Makes callers whose reads never wait share the thread pool and the CPUs.</summary>
/// <remarks>
/// A loop of such reads would keep its pool thread forever, and many loops delay heartbeats in two ways. If they hold
/// all threads, no socket completes. If each gets a thread (<c>harmony.min-pool-threads</c>), the node's threads wait
/// for a CPU behind all of them, for some milliseconds each.
/// </remarks>
internal static class TimeSlice
{
    private const int ShortBacklog = 20;

    // 100 µs: behind 100 such callers on two CPUs, other work waits for 5 ms.
    private static readonly long Length = Stopwatch.Frequency / 10_000;

    [ThreadStatic]
    private static long _endsAt;

    /// <summary>Whether the caller may keep its thread. Otherwise it must await <see cref="YieldAsync"/>.</summary>
    public static bool TryContinue()
    {
        if (Stopwatch.GetTimestamp() < _endsAt)
        {
            return true;
        }

        if (Thread.CurrentThread.IsThreadPoolThread && ThreadPool.PendingWorkItemCount > 0)
        {
            return false;
        }

        BeginNext(Length);
        return true;
    }

    /// <summary>Completes behind the work that waits for the pool.</summary>
    public static Task YieldAsync(CancellationToken cancellationToken)
    {
        // Shorter while the pool has a long backlog, which a peer's message must pass several times.
        BeginNext(Math.Clamp(Length * ShortBacklog / (ThreadPool.PendingWorkItemCount + 1), Length / 5, Length));

        // Task.Yield would need the caller's context, and ForceYielding puts the caller first in this thread's queue.
        return Task.Factory.StartNew(
            static () => { }, cancellationToken, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
    }

    // A few callers delay nobody for long, and would only lose their share of the CPUs to other processes.
    private static void BeginNext(long length)
    {
        ThreadPool.GetMaxThreads(out int maximum, out _);
        ThreadPool.GetAvailableThreads(out int available, out _);
        if (maximum - available > 2 * Environment.ProcessorCount)
        {
            Thread.Yield();
        }

        _endsAt = Stopwatch.GetTimestamp() + length;
    }
}
