namespace HarmonyDB.Testing;

/// <summary>A clock that every look finds this much later.</summary>
public sealed class SteppingTime(TimeSpan step) : TimeProvider
{
    private long _ticks;

    public TimeSpan Step { get; set; } = step;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Add(ref _ticks, Step.Ticks);
}
