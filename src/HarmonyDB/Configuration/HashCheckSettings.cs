namespace HarmonyDB.Configuration;

/// <summary><c>harmony.hash-check</c>: how often members compare their states, and read their stores through.</summary>
public sealed record HashCheckSettings
{
    /// <summary>Whether they do.</summary>
    public required bool Enabled { get; init; }

    /// <summary>Time between two comparisons, at the least.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>Time between two readings of the whole store.</summary>
    public required TimeSpan ScanInterval { get; init; }

    internal static HashCheckSettings From(SettingsReader reader) => new()
    {
        Enabled = reader.Switch("harmony.hash-check.enabled"),
        Interval = reader.Duration("harmony.hash-check.interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(24)),
        ScanInterval = reader.Duration(
            "harmony.hash-check.scan-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
    };
}
