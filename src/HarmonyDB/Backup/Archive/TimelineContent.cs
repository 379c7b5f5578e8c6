using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>What a timeline holds.</summary>
/// <param name="Reader">Reads it.</param>
/// <param name="Ranges">Its usable bases, oldest first.</param>
/// <param name="Chunks">Its chunks, in order.</param>
/// <param name="NewestBaseIndex">The index of its newest manifest, usable or not; 0 for none.</param>
internal sealed record TimelineContent(
    TimelineReader Reader, IReadOnlyList<BaseRange> Ranges, IReadOnlyList<ListedChunk> Chunks, ulong NewestBaseIndex)
{
    public int Number => Reader.Number;

    /// <summary>The highest number of a chunk; 0 for none.</summary>
    public ulong LastChunk => Chunks is [.., var last] ? last.Number : 0;

    /// <summary>When that chunk was written, by the store's clock.</summary>
    public DateTimeOffset ChangedAt => Chunks is [.., var last] ? last.CreatedAt : default;

    /// <summary>The newest base, if its log reaches the end of the timeline. No manifest can be beyond that.</summary>
    public BaseRange? Complete =>
        Ranges.LastOrDefault(range => range.LastChunk == LastChunk && range.LastIndex > NewestBaseIndex);

    /// <summary>The oldest base of each unbroken part of the log.</summary>
    public IEnumerable<BaseRange> Spans => Ranges.DistinctBy(range => range.LastChunk);

    /// <summary>The newest base from which an index can be restored; null if there is none.</summary>
    public BaseRange? BaseOf(ulong index) =>
        Ranges.LastOrDefault(range => range.Base.Point.Index <= index && index <= range.LastIndex);

    /// <summary>Whether the newest base, and its log through a chunk, show no damage.</summary>
    public bool IsWholeThrough(ulong chunk) =>
        Ranges is [.., var newest] && newest.Base.Index >= NewestBaseIndex && newest.LastChunk >= chunk;
}

/// <summary>A base, and the end of the unbroken log after it.</summary>
internal sealed record BaseRange(
    BaseObject Base, DateTimeOffset CreatedAt, ulong LastChunk, ulong LastIndex, RestorePoint LastPoint)
{
    /// <summary>Whether the base has no parts, but is the state of the timeline's source.</summary>
    public bool IsInherited => Base.Parts == 0;

    /// <summary>Whether it has a restore point. Only an inherited base can lack one.</summary>
    public bool HasPoints => Base.PointChunk > 0;

    /// <summary>Whether the time of the last point is unknown, and so may be later than it says.</summary>
    public bool EndsUndated { get; init; }
}

/// <summary>A chunk in a listing, with its stored size and its time by the store's clock.</summary>
internal readonly record struct ListedChunk(ulong Number, long Bytes, DateTimeOffset CreatedAt);
