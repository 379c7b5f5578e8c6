using System.Globalization;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>The timestamps of events and snapshots. By convention they are UTC ticks.</summary>
internal static class Timestamps
{
    /// <summary>The timestamp as UTC; null if it is not a time.</summary>
    public static DateTime? ToTime(long timestamp) =>
        timestamp > 0 && timestamp <= DateTime.MaxValue.Ticks ? new DateTime(timestamp, DateTimeKind.Utc) : null;

    /// <summary>The time in ISO 8601, or else the number.</summary>
    public static string ForLine(long timestamp) =>
        ToTime(timestamp)?.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture) ?? $"{timestamp}";
}
