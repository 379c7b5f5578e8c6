using System.Globalization;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Measures how late RaftActor's timer fires, and logs a delay near the election timeout with its known causes. A late
/// leader sends no heartbeats, and a late follower hears none.
/// </summary>
/// <remarks>Not thread-safe. CPU wait time is that of the creating thread, whichever thread runs a tick.</remarks>
internal sealed class TickMeter
{
    private readonly NodeLog _log;
    private readonly TimeSpan _threshold;
    private readonly string? _schedulerStatistics = FindSchedulerStatistics();
    private TimeSpan _collectorPauses = GC.GetTotalPauseDuration();
    private TimeSpan _runDelay;

    /// <summary>Creates the meter.</summary>
    /// <param name="log">Where the line goes.</param>
    /// <param name="threshold">The delay from which a tick is logged.</param>
    public TickMeter(NodeLog log, TimeSpan threshold)
    {
        _log = log;
        _threshold = threshold;
        _runDelay = ReadRunDelay(TimeSpan.Zero);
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

    // The second number is the time, in nanoseconds, that the thread was runnable but waited for a CPU. Linux only, and
    // not on every kernel.
    private static string? FindSchedulerStatistics() =>
        OperatingSystem.IsLinux() && File.Exists("/proc/thread-self/schedstat")
            ? $"/proc/{new DirectoryInfo("/proc/thread-self").LinkTarget}/schedstat"
            : null;

    private TimeSpan ReadRunDelay(TimeSpan last)
    {
        if (_schedulerStatistics is null)
        {
            return TimeSpan.Zero;
        }

        try
        {
            string[] numbers = File.ReadAllText(_schedulerStatistics).Split(' ');
            return TimeSpan.FromMicroseconds(long.Parse(numbers[1], CultureInfo.InvariantCulture) / 1000);
        }
        catch (IOException)
        {
            // The process is out of file descriptors for now. The node continues without this figure.
            return last;
        }
    }
}
