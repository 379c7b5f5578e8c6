using System.Globalization;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Measures how late RaftActor's timer fires, and logs a delay near the election timeout with its known causes. A late
/// leader sends no heartbeats, and a late follower hears none.
/// </summary>
/// <remarks>Use it only on the thread that it measures, since CPU wait time is counted by thread.</remarks>
internal sealed class TickMeter
{
    // The second number is the time, in nanoseconds, that the thread was runnable but waited for a CPU. Linux only, and
    // not on every kernel.
    private const string SchedulerStatistics = "/proc/thread-self/schedstat";
    private static readonly bool HasSchedulerStatistics = OperatingSystem.IsLinux() && File.Exists(SchedulerStatistics);

    private readonly NodeLog _log;
    private readonly TimeSpan _threshold;
    private TimeSpan _collectorPauses = GC.GetTotalPauseDuration();
    private TimeSpan _runDelay = ReadRunDelay(TimeSpan.Zero);

    /// <summary>Creates the meter.</summary>
    /// <param name="log">Where the line goes.</param>
    /// <param name="threshold">The delay from which a tick is logged.</param>
    public TickMeter(NodeLog log, TimeSpan threshold)
    {
        _log = log;
        _threshold = threshold;
    }

    /// <summary>The timer fired.</summary>
    /// <param name="due">When it was due. Both times are on the monotonic clock.</param>
    /// <param name="now">When it did.</param>
    public void RecordTick(TimeSpan due, TimeSpan now)
    {
        TimeSpan late = now > due ? now - due : TimeSpan.Zero;
        TimeSpan collectorPauses = GC.GetTotalPauseDuration();
        TimeSpan runDelay = ReadRunDelay(_runDelay);
        _log.Metrics.Ticked(late);
        if (late >= _threshold)
        {
            _log.TimerLate(
                late.TotalMilliseconds,
                (collectorPauses - _collectorPauses).TotalMilliseconds,
                (runDelay - _runDelay).TotalMilliseconds);
        }

        _collectorPauses = collectorPauses;
        _runDelay = runDelay;
    }

    private static TimeSpan ReadRunDelay(TimeSpan last)
    {
        if (!HasSchedulerStatistics)
        {
            return TimeSpan.Zero;
        }

        try
        {
            string[] numbers = File.ReadAllText(SchedulerStatistics).Split(' ');
            return TimeSpan.FromMicroseconds(long.Parse(numbers[1], CultureInfo.InvariantCulture) / 1000);
        }
        catch (IOException)
        {
            // The process is out of file descriptors for now. The node continues without this figure.
            return last;
        }
    }
}
