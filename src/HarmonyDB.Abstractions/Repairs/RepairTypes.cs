namespace HarmonyDB.Client;

/// <summary>What a repair does to an event.</summary>
public enum RepairKind
{
    /// <summary>Hides it from recoveries, queries and projections. Its bytes stay.</summary>
    Skip,

    /// <summary>Shows a skipped event again.</summary>
    Unskip,

    /// <summary>Sets its content, and perhaps its tags.</summary>
    Replace,
}

/// <summary>What a repair does with the snapshots that include the event: those from its sequence number on.</summary>
public enum RepairSnapshots
{
    /// <summary>The repair is rejected if there are any.</summary>
    Reject,

    /// <summary>They stay. A recovery from one of them does not see the repair.</summary>
    Keep,

    /// <summary>They are deleted. The repair is rejected if a recovery would then need deleted events.</summary>
    Delete,
}

/// <summary>How a repair has ended. All but <see cref="Done"/> mean that it has changed nothing.</summary>
public enum RepairOutcome
{
    /// <summary>It is durable on a majority. For a dry run: it would succeed.</summary>
    Done,

    /// <summary>The event is already as requested, and no snapshot is to be deleted.</summary>
    NothingToDo,

    /// <summary>The event is no longer the one that was read. Read it again.</summary>
    EventChanged,

    /// <summary>The event has been deleted.</summary>
    EventMissing,

    /// <summary>Snapshots include the event. Set <see cref="RepairOptions.Snapshots"/>.</summary>
    SnapshotsNeedChoice,

    /// <summary>Without its snapshots the stream could not be recovered, since earlier events are deleted.</summary>
    EarlierEventsDeleted,

    /// <summary>More than 4,096 snapshots would be deleted. Delete the newest ones first.</summary>
    TooManySnapshots,
}

/// <summary>The terms of a repair.</summary>
/// <param name="Reason">Why it is made, for its record: 1 to 1,024 bytes of UTF-8.</param>
public sealed record RepairOptions(string Reason)
{
    /// <summary>What to do with snapshots that include the event. Only those of the same journal are seen.</summary>
    public RepairSnapshots Snapshots { get; init; }

    /// <summary>
    /// Declares that a replacement means what the original did, as with a new manifest. Running actors are then not
    /// fenced, and snapshots stay. Projections are concerned only if the tags change. It cannot be combined with
    /// <see cref="RepairSnapshots.Delete"/>.
    /// </summary>
    public bool KeepsMeaning { get; init; }

    /// <summary>
    /// Allows a change of meaning in a stream that a rule covers, and records that. The rule does not run, so correct
    /// its collections afterwards. It needs cluster version 9.
    /// </summary>
    public bool IgnoresRules { get; init; }

    /// <summary>Who makes it, in at most 256 bytes. The default is this process's user and machine.</summary>
    public string Operator
    {
        get => field ?? $"{Environment.UserName}@{Environment.MachineName}";
        init;
    }

    /// <summary>Whether to make all checks, but change and record nothing.</summary>
    public bool IsDryRun { get; init; }
}

/// <summary>An event's new content.</summary>
/// <param name="Data">Its data. With Akka.Persistence, that is an encoded <c>StoredPayload</c>.</param>
public sealed record EventReplacement(ReadOnlyMemory<byte> Data)
{
    /// <summary>Its tags; null to keep them. A reader that has passed the event does not get it again.</summary>
    public IReadOnlyList<string>? Tags { get; init; }
}

/// <summary>The result of a repair. For a rewrite, the counts include earlier calls with its name.</summary>
/// <param name="Outcome">How it has ended.</param>
public sealed record RepairResult(RepairOutcome Outcome)
{
    /// <summary>The number of changed events.</summary>
    public long Events { get; init; }

    /// <summary>The number of deleted snapshots.</summary>
    public long DeletedSnapshots { get; init; }

    /// <summary>The event that a repair was rejected for; null if it was not rejected.</summary>
    public StoredEvent? RejectedEvent { get; init; }

    /// <summary>The position of the last event that a rewrite has dealt with.</summary>
    public long Position { get; init; }

    /// <summary>
    /// The projections that had passed a changed event, and so keep its old effect, and the external ones that select
    /// it. To rebuild one, raise its version. From cluster version 9 on, a repeated or continued call gives the same
    /// list, until those are dropped or dismissed. Null if they could not be read.
    /// </summary>
    public IReadOnlyList<ProjectionStatus>? PassedProjections { get; init; } = [];

    /// <summary>Why the projections could not be read, such as a missing permission; null if they were.</summary>
    public string? ProjectionsError { get; init; }
}

/// <summary>
/// The record of a repair or of a rewrite. It has no payload. Before cluster version 9, each step of a rewrite has one.
/// </summary>
/// <param name="Number">Ascends within a journal, from 1. A rewrite's record gets a new one with each step.</param>
/// <param name="Time">By the clock of the node or the application that proposed it.</param>
/// <param name="Kind">What it did.</param>
/// <param name="Reason">As it was given.</param>
public sealed record RepairRecord(long Number, DateTimeOffset Time, RepairKind Kind, string Reason)
{
    /// <summary>The user whose login the database has verified; empty without one.</summary>
    public string User { get; init; } = "";

    /// <summary>The <see cref="RepairOptions.Operator"/>, which is not verified.</summary>
    public string Operator { get; init; } = "";

    /// <summary>The stream of its first event; empty if that stream has been purged.</summary>
    public string Stream { get; init; } = "";

    /// <summary>The sequence number of its first event.</summary>
    public long SequenceNumber { get; init; }

    /// <summary>The position of its first event.</summary>
    public long Position { get; init; }

    /// <summary>The position of its last event; <see cref="RewriteThrough"/> for a finished rewrite.</summary>
    public long LastPosition { get; init; }

    /// <summary>The number of changed events.</summary>
    public long Events { get; init; }

    /// <summary>The number of deleted snapshots.</summary>
    public long DeletedSnapshots { get; init; }

    /// <summary>The name of its rewrite; empty for a single repair, and if the name was forgotten.</summary>
    public string Rewrite { get; init; } = "";

    /// <summary>The last position that its rewrite covers. The first call with the name sets it.</summary>
    public long RewriteThrough { get; init; }

    /// <summary>Whether it has changed an event that a rule had seen. Like rules, this is not exported.</summary>
    public bool IgnoredRules { get; init; }

    /// <summary>Whether snapshots included its event, and have stayed. False before cluster version 9.</summary>
    internal bool KeptSnapshots { get; init; }
}
