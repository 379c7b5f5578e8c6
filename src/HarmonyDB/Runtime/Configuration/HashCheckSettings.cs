namespace HarmonyDB.Configuration;

/// <summary><c>harmony.hash-check</c>: how often members compare their states, and scan their stores.</summary>
internal sealed record HashCheckSettings
{
    /// <summary>Whether they do.</summary>
    public required bool Enabled { get; init; }

    /// <summary>The minimum time between two comparisons.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The time between two scans of the whole store.</summary>
    public required TimeSpan ScanInterval { get; init; }

    /// <summary>The hash of a store with more bytes in use than this is not recomputed periodically.</summary>
    public long ScanMaxBytes { get; init; } = long.MaxValue;

    /// <summary>A store with more bytes in use than this is not scrubbed.</summary>
    internal long ScrubMaxBytes { get; init; } = long.MaxValue;

    internal static HashCheckSettings From(SettingsReader reader)
    {
        long? maxBytes = reader.BytesOrAuto("harmony.hash-check.scan-max-bytes", 1, long.MaxValue);
        return new HashCheckSettings
        {
            Enabled = reader.Switch("harmony.hash-check.enabled"),
            Interval = reader.Duration("harmony.hash-check.interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(24)),
            ScanInterval = reader.Duration(
                "harmony.hash-check.scan-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            ScanMaxBytes = maxBytes ?? (4L << 30),
            ScrubMaxBytes = maxBytes ?? long.MaxValue,
        };
    }
}
