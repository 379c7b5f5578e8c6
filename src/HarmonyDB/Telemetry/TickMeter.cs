using System.Globalization;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Measures how late RaftActor's timer rings, and tells of what comes near an election timeout: one line, with what is known of the cause. A leader that is
/// late sends no heartbeats, and a follower that is late hears none.
/// </summary>
/// <remarks>For one thread, the one that it measures: what waits for a processor is counted by thread.</remarks>
internal sealed class TickMeter
{
    // In nanoseconds, the second number: how long the thread could run and waited for a processor. Linux only, and not with every kernel.
    private const string SchedulerStatistics = "/proc/thread-self/schedstat";
    private static readonly bool HasSchedulerStatistics = OperatingSystem.IsLinux() && File.Exists(SchedulerStatistics);

    private readonly NodeLog _log;
    private readonly TimeSpan _threshold;
    private TimeSpan _collectorPauses = GC.GetTotalPauseDuration();
    private TimeSpan _runDelay = ReadRunDelay(TimeSpan.Zero);

    /// <summary>Creates it.</summary>
    /// <param name="log">Where the line goes.</param>
    /// <param name="threshold">How late is told.</param>
    public TickMeter(NodeLog log, TimeSpan threshold)
    {
        _log = log;
        _threshold = threshold;
    }

    /// <summary>The timer rang.</summary>
    /// <param name="due">When it should have; both on the monotonic clock.</param>
    /// <param name="now">When it did.</param>
    public void Rang(TimeSpan due, TimeSpan now)
    {
        TimeSpan late = now > due ? now - due : TimeSpan.Zero;
        TimeSpan collectorPauses = GC.GetTotalPauseDuration();
        TimeSpan runDelay = ReadRunDelay(_runDelay);
        _log.Metrics.Ticked(late);
        if (late >= _threshold)
        {
            _log.TimerLate(late.TotalMilliseconds, (collectorPauses - _collectorPauses).TotalMilliseconds, (runDelay - _runDelay).TotalMilliseconds);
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
            // The process has no more file descriptors, for now. The node goes on without knowing this.
            return last;
        }
    }
}
