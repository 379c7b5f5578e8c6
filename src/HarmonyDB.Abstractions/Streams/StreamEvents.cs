namespace HarmonyDB.Client;

/// <summary>An event to append to a stream.</summary>
/// <param name="SequenceNumber">Its number in the stream, from 1. Numbers ascend, and may have gaps.</param>
/// <param name="Data">Its content, which the database does not interpret.</param>
public sealed record StreamEvent(long SequenceNumber, ReadOnlyMemory<byte> Data)
{
    /// <summary>Stored as given. By convention it is in UTC ticks.</summary>
    public long Timestamp { get; init; }

    /// <summary>The tags under which queries find it.</summary>
    public IReadOnlyCollection<string> Tags { get; init; } = [];
}

/// <summary>An event as it was stored.</summary>
/// <param name="Stream">Its stream.</param>
/// <param name="Position">
/// Its position among all events of the journal, from 1. It is the same on every node, and never changes.
/// </param>
/// <param name="SequenceNumber">Its number in the stream.</param>
/// <param name="Timestamp">As it was given.</param>
/// <param name="Tags">All its tags.</param>
/// <param name="Data">Its content. It shares one array with its page, which is not reused.</param>
public sealed record StoredEvent(
    string Stream, long Position, long SequenceNumber, long Timestamp, IReadOnlyList<string> Tags,
    ReadOnlyMemory<byte> Data)
{
    /// <summary>
    /// Whether a repair has hidden it. Only a query with <see cref="EventQuery.IncludeSkipped"/> returns such an event.
    /// An import keeps the mark.
    /// </summary>
    public bool IsSkipped { get; init; }
}

/// <summary>An atomic append to one stream.</summary>
/// <param name="Stream">The stream, which is created if it does not exist.</param>
/// <param name="Events">The events, in ascending order. May be empty if both numbers are given.</param>
public sealed record AppendRequest(string Stream, IReadOnlyList<StreamEvent> Events)
{
    /// <summary>
    /// The first number that the append uses; null for the first event's. It must be above the stream's highest. A
    /// writer that skips numbers includes them here, or it could miss that another writer has used them.
    /// </summary>
    public long? FirstSequenceNumber { get; init; }

    /// <summary>The stream's highest number afterwards; null for the last event's.</summary>
    public long? LastSequenceNumber { get; init; }

    /// <summary>
    /// If set, the append succeeds only on a stream at exactly this version. That also fences a writer whose events
    /// were lost by a restore or a purge.
    /// </summary>
    public StreamVersion? ExpectedVersion { get; init; }

    /// <summary>Only in a commit: whether the sequence numbers count from the stream's highest.</summary>
    internal bool IsRelative { get; init; }
}

/// <summary>
/// Identifies the history of a stream. After an append with events it is that append's
/// <see cref="AppendResult.HighestSequenceNumber"/> and <see cref="AppendResult.Position"/>. An append without events
/// changes only the number. Deletes and snapshots change neither. A repair moves the position to one without an event.
/// </summary>
/// <param name="HighestSequenceNumber">The stream's highest number; 0 if it does not exist.</param>
/// <param name="Position">
/// The position of its newest event, deleted or not; 0 if it has had none since cluster version 3. Null compares only
/// the number.
/// </param>
public readonly record struct StreamVersion(long HighestSequenceNumber, long? Position);

/// <summary>The positions of a journal that one restore or recovery skipped.</summary>
/// <param name="KeptThrough">The last position that the restored journal had. Later events are lost.</param>
/// <param name="ResumedAfter">Events that were appended after the restore have positions above this one.</param>
public sealed record PositionLoss(long KeptThrough, long ResumedAfter);

/// <summary>The result of an append.</summary>
/// <param name="Succeeded">False if the stream had used the first number already. Nothing was written then.</param>
/// <param name="HighestSequenceNumber">The stream's highest number now.</param>
/// <param name="Position">The position of the journal's last event now.</param>
public readonly record struct AppendResult(bool Succeeded, long HighestSequenceNumber, long Position);

/// <summary>Events to store at given positions.</summary>
/// <param name="ExpectedPosition">The position that the journal must be at.</param>
/// <param name="Events">The events. Their positions ascend from above the expected one, and may have gaps.</param>
public sealed record EventImport(long ExpectedPosition, IReadOnlyList<StoredEvent> Events)
{
    /// <summary>The journal's position afterwards; null for the last event's.</summary>
    public long? LastPosition { get; init; }

    /// <summary>
    /// Later appends get positions above this one, while later imports may still use those up to it. Set it if readers
    /// may have saved positions beyond the imported events. At most 2^62; 0 for none.
    /// </summary>
    public long ReservedThrough { get; init; }
}

/// <summary>The result of an import.</summary>
/// <param name="Succeeded">False if nothing was written.</param>
/// <param name="Position">The journal's position now.</param>
public readonly record struct EventImportResult(bool Succeeded, long Position);

/// <summary>Selects events. Without a stream or a tag it selects all of the journal's.</summary>
public sealed record EventQuery
{
    /// <summary>Selects one stream. The bounds are then sequence numbers; otherwise they are positions.</summary>
    public string? Stream { get; init; }

    /// <summary>Selects the events with a tag. Not together with <see cref="Stream"/>.</summary>
    public string? Tag { get; init; }

    /// <summary>The lower bound, exclusive.</summary>
    public long After { get; init; }

    /// <summary>The upper bound, inclusive.</summary>
    public long Through { get; init; } = long.MaxValue;

    /// <summary>If set, starts with the last so many events that exist when the query begins.</summary>
    public long? Last { get; init; }

    /// <summary>The most events to read.</summary>
    public long Limit { get; init; } = long.MaxValue;

    /// <summary>
    /// Whether to wait for new events. Otherwise the query ends with the last that existed when it began.
    /// </summary>
    public bool Follow { get; init; }

    /// <summary>Whether to return the events that <see cref="JournalRepairs"/> has skipped, too.</summary>
    public bool IncludeSkipped { get; init; }

    /// <summary>Whether to return the deleted events that a projection has yet to handle, too.</summary>
    internal bool IncludeHeld { get; init; }

    /// <summary>
    /// Gets the position of an event that was deleted before the query reached it, no later than the page that passes
    /// that position. Only a node calls it, and not for the query of one stream.
    /// </summary>
    internal Action<long>? OnMissed { get; init; }

    /// <summary>Limits <see cref="OnMissed"/> to this rule's prefix, if the journal has noted its deletes.</summary>
    internal string MissedByRule { get; init; } = "";

    /// <summary>The state in which a stream or a tag is read. A guarded read defaults to its first page's.</summary>
    internal JournalPoint? AsOf { get; init; }

    /// <summary>Called before the query ends if a delete or a repair may have changed that state's events.</summary>
    internal Action? OnAltered { get; init; }

    /// <summary>Whether it follows a linearizable read of keys, which may save a member a barrier.</summary>
    internal bool FollowsReadOfKeys { get; init; }
}

/// <summary>The state of a stream.</summary>
/// <param name="Name">Its name.</param>
/// <param name="HighestSequenceNumber">The highest number that it has used. Only a purge lowers it.</param>
/// <param name="DeletedThrough">The events up to this number are deleted.</param>
public sealed record StreamInfo(string Name, long HighestSequenceNumber, long DeletedThrough);

/// <summary>Selects a part of the list of streams.</summary>
public sealed record StreamListQuery
{
    /// <summary>The <see cref="StreamListPage.Cursor"/> to continue after; 0 for the beginning.</summary>
    public long After { get; init; }

    /// <summary>The most streams to list.</summary>
    public long Limit { get; init; } = long.MaxValue;

    /// <summary>Whether to wait for new streams at the end.</summary>
    public bool Follow { get; init; }
}

/// <summary>A part of the list of streams.</summary>
/// <param name="Streams">The streams, in the order of their creation.</param>
/// <param name="Cursor">Where this page ends. It is valid on every node, and does not expire.</param>
public sealed record StreamListPage(IReadOnlyList<StreamInfo> Streams, long Cursor);

/// <summary>The counters of a journal. What is deleted counts until its space is free.</summary>
/// <param name="Position">The position of the last appended event, or where a restore or a repair moved it.</param>
/// <param name="Streams">The number of streams.</param>
/// <param name="Events">The number of events.</param>
/// <param name="EventBytes">Their size with tags, without indexes.</param>
/// <param name="Snapshots">The number of snapshots.</param>
/// <param name="SnapshotBytes">Their size.</param>
/// <param name="Pending">Large writes that are in progress, and deletes whose space is not free yet.</param>
public sealed record JournalStatistics(
    long Position, long Streams, long Events, long EventBytes, long Snapshots, long SnapshotBytes, long Pending)
{
    private readonly IReadOnlyList<ProjectionHold>? _holds;

    /// <summary>The deleted events that it keeps for projections. They are not <see cref="Pending"/>.</summary>
    internal IReadOnlyList<ProjectionHold> Holds
    {
        get => _holds ?? [];

        // Equal counters without holds are then equal records.
        init => _holds = value.Count == 0 ? null : value;
    }
}
