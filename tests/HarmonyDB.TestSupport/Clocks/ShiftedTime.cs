namespace HarmonyDB.Testing;

/// <summary>The system's clocks, which a test can step. A step fires no timer.</summary>
public sealed class ShiftedTime(TimeSpan wallClockAhead = default) : TimeProvider
{
    private long _aheadTicks = wallClockAhead.Ticks;
    private long _skipped;

    /// <summary>Sets the wall clock back.</summary>
    public void StepBack(TimeSpan step) => Interlocked.Add(ref _aheadTicks, -step.Ticks);

    /// <summary>Advances the monotonic clock, as a paused process sees it.</summary>
    public void Skip(TimeSpan time) => Interlocked.Add(ref _skipped, (long)(time.TotalSeconds * TimestampFrequency));

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks));

    public override long GetTimestamp() => base.GetTimestamp() + Volatile.Read(ref _skipped);
}
