using HarmonyDB.Replication;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Times disk operations and logs stalls: one line when the threshold is passed, and one with the duration when the
/// operation ends. So a disk that never recovers is logged too.
/// </summary>
/// <remarks>For one thread; the first line comes from another.</remarks>
internal sealed class DiskStallMeter : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NodeLog _log;
    private readonly DiskPart _part;
    private readonly TimeSpan _threshold;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private string? _running;
    private long _began;
    private long _stepBegan;
    private bool _isTimed;

    /// <summary>Creates a meter for one component.</summary>
    /// <param name="log">Where the lines go.</param>
    /// <param name="part">The component that is written or flushed. Only the log delays acknowledgements.</param>
    /// <param name="threshold">What takes longer is a stall.</param>
    /// <param name="time">Source of timestamps.</param>
    public DiskStallMeter(NodeLog log, DiskPart part, TimeSpan threshold, TimeProvider time)
    {
        _log = log;
        _part = part;
        _threshold = threshold;
        _time = time;
        _timer = time.CreateTimer(_ => LogOngoingStall(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Times an operation that may stall.</summary>
    /// <param name="what">The operation's name, for the log.</param>
    /// <param name="work">The operation. Its exceptions propagate.</param>
    public void Time(string what, Action work) => Measure(what, work);

    /// <summary>The same for a flush, whose duration is a metric of its own.</summary>
    public void TimeFlush(string what, Action flush) => _log.Metrics.Flushed(Measure(what, flush));

    /// <summary>Pauses the timed operation to leave the disk to others. The pause is not counted.</summary>
    public void Rest(TimeSpan duration)
    {
        string? what = _running;
        long rested = _time.GetTimestamp();
        EndStep(rested);
        Watch(null, _began);
        Thread.Sleep(duration);
        _stepBegan = _time.GetTimestamp();
        Watch(what, _began + _stepBegan - rested);
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private TimeSpan Measure(string what, Action work)
    {
        Watch(what, _stepBegan = _time.GetTimestamp());
        try
        {
            work();
        }
        finally
        {
            Watch(null, _began);
        }

        long ended = _time.GetTimestamp();
        EndStep(ended);
        TimeSpan took = _time.GetElapsedTime(_began, ended);
        if (took >= _threshold)
        {
            _log.Metrics.Stalled(_part, took);
            _log.DiskStalled(what, took.TotalSeconds, _part == DiskPart.Log ?
                "A leader whose disk stalls transfers leadership." : "The log was not compacted meanwhile.");
        }

        return took;
    }

    private void EndStep(long now)
    {
        if (_part == DiskPart.Store)
        {
            _log.Metrics.StoreFlushed(_time.GetElapsedTime(_stepBegan, now));
        }
    }

    private void Watch(string? what, long began)
    {
        lock (_gate)
        {
            _running = what;
            _began = began;
            if (what is not null && !_isTimed)
            {
                // One timer serves all operations that start before it fires. Setting it for each flush would wake the
                // timer thread each time.
                _isTimed = true;
                _timer.Change(_threshold, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void LogOngoingStall()
    {
        lock (_gate)
        {
            // The operation that it was set for may have ended.
            _isTimed = false;
            if (_running is null)
            {
                return;
            }

            TimeSpan missing = _threshold - _time.GetElapsedTime(_began);
            if (missing > TimeSpan.Zero)
            {
                _isTimed = true;
                _timer.Change(missing + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
                return;
            }

            _log.DiskStalls(
                _running, _threshold.TotalSeconds, _part == DiskPart.Log ? "Nothing is acknowledged meanwhile." :
                    "The log is not compacted meanwhile.");
        }
    }
}
