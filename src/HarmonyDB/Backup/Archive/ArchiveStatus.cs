using System.Globalization;

namespace HarmonyDB.Archive;

/// <summary>What an archive holds, from its listings. Only a restore reads and verifies every object.</summary>
/// <param name="Timelines">Its timelines, oldest first; none if it is empty.</param>
/// <param name="Problems">What makes it unhealthy, and the objects that were found missing or damaged.</param>
public sealed record ArchiveStatus(IReadOnlyList<ArchiveTimeline> Timelines, IReadOnlyList<string> Problems)
{
    /// <summary>
    /// Whether the newest state can be restored from the newest base, has a time, and has no rival in a fork. Damage
    /// before that base is still among the problems.
    /// </summary>
    public bool IsHealthy { get; init; }

    /// <summary>When log entries were last uploaded, by the store's clock; null if never.</summary>
    public DateTimeOffset? UploadedAt { get; init; }
}

/// <summary>One unbroken history of one cluster. A takeover, a gap or a fork begins the next.</summary>
/// <param name="Number">Its number, from 1.</param>
/// <param name="ClusterId">The cluster that writes it.</param>
/// <param name="State"><c>current</c>, <c>forked</c>, <c>ended</c> or <c>rejected</c>.</param>
/// <param name="Origin">Why it began: <c>first</c>, <c>gap</c>, <c>fork</c> or <c>takeover</c>.</param>
/// <param name="Ranges">What can be restored, oldest first; none until it has a base.</param>
/// <param name="Marks">The named marks in those ranges, oldest first.</param>
public sealed record ArchiveTimeline(
    int Number,
    ulong ClusterId,
    string State,
    string Origin,
    IReadOnlyList<ArchiveRange> Ranges,
    IReadOnlyList<ArchiveMark> Marks);

/// <summary>The times and log indexes that can be restored, inclusive. Times are by the leader's clock.</summary>
/// <param name="From">The earliest time.</param>
/// <param name="To">The latest time.</param>
/// <param name="FirstIndex">The lowest index.</param>
/// <param name="LastIndex">The highest index.</param>
public sealed record ArchiveRange(DateTimeOffset From, DateTimeOffset To, ulong FirstIndex, ulong LastIndex)
{
    /// <summary>The range for a message, with times in UTC.</summary>
    public override string ToString() => $"{Format(From)} to {Format(To)} (index {FirstIndex} to {LastIndex})";

    internal static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}

/// <summary>A named position in the log.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Index">Its log index.</param>
/// <param name="Time">About when it was set.</param>
public sealed record ArchiveMark(string Name, ulong Index, DateTimeOffset Time);
