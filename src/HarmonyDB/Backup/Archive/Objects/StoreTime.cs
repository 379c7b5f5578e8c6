namespace HarmonyDB.Archive;

/// <summary>A reading of the store's clock, which the monotonic clock carries forward.</summary>
/// <param name="At">The time that the store gave a new object.</param>
/// <param name="SentAt">The timestamp before that request.</param>
/// <param name="RespondedAt">The timestamp after it.</param>
internal sealed record StoreTime(DateTimeOffset At, long SentAt, long RespondedAt)
{
    // S3 and Azure round down to seconds.
    private static readonly TimeSpan Resolution = TimeSpan.FromSeconds(1);

    public TimeSpan Age => TimeProvider.System.GetElapsedTime(RespondedAt);

    /// <summary>How long the request took, which adds to the reading's error.</summary>
    public TimeSpan RoundTrip => TimeProvider.System.GetElapsedTime(SentAt, RespondedAt);

    /// <summary>The earliest time that the store's clock can have now.</summary>
    public DateTimeOffset Now => At + Age;

    /// <summary>By how much a clock was certainly ahead of the store's; negative if it was behind.</summary>
    /// <param name="time">What that clock said.</param>
    /// <param name="timestamp">When it said so.</param>
    public TimeSpan SkewOf(DateTimeOffset time, long timestamp)
    {
        DateTimeOffset earliest = At + TimeProvider.System.GetElapsedTime(RespondedAt, timestamp);
        DateTimeOffset latest = earliest + RoundTrip + Resolution;
        return TimeSpan.FromTicks(time.UtcTicks - Math.Clamp(time.UtcTicks, earliest.UtcTicks, latest.UtcTicks));
    }
}
