namespace HarmonyDB.Housekeeping;

/// <summary>
/// Samples a monotonic number over a sliding time span. Pure; the span and the interval bound its memory.
/// </summary>
internal sealed class Timeline
{
    private readonly Queue<(TimeSpan Time, long Value)> _samples = new();
    private readonly TimeSpan _span;
    private readonly TimeSpan _interval;
    private TimeSpan? _last;
    private long? _before;

    /// <summary>Starts with no samples.</summary>
    /// <param name="span">How far back it is queried.</param>
    /// <param name="interval">The minimum time between two samples.</param>
    public Timeline(TimeSpan span, TimeSpan interval)
    {
        _span = span;
        _interval = interval;
    }

    /// <summary>Records the current value.</summary>
    public void Observe(TimeSpan now, long value)
    {
        SpanAgo(now);
        if (_last is { } last && now - last < _interval)
        {
            return;
        }

        _last = now;
        _samples.Enqueue((now, value));
    }

    /// <summary>The newest value that was recorded at least one span ago; null if there is none yet.</summary>
    public long? SpanAgo(TimeSpan now)
    {
        while (_samples.TryPeek(out var oldest) && now - oldest.Time >= _span)
        {
            _before = _samples.Dequeue().Value;
        }

        return _before;
    }
}
