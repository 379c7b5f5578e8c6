namespace HarmonyDB.Client;

/// <summary>The state of one version of a projection.</summary>
/// <param name="Name">The projection.</param>
/// <param name="Version">Its version.</param>
public sealed record ProjectionStatus(string Name, int Version)
{
    /// <summary>What it is doing.</summary>
    public ProjectionState State { get; init; }

    /// <summary>The address of the node that runs it; null if no node does.</summary>
    public string? Owner { get; init; }

    /// <summary>The journal position of the last event that it has handled or parked; 0 for none.</summary>
    public long Position { get; init; }

    /// <summary>The age of the oldest event that it has yet to handle, by this machine's clock; zero if none.</summary>
    public TimeSpan Lag { get; init; }

    /// <summary>The error that it is retrying; null if there is none.</summary>
    public ProjectionFailure? Failure { get; init; }

    /// <summary>The number of parked events.</summary>
    public long Parked { get; init; }

    /// <summary>
    /// The number of deleted events that the journal keeps until it has handled them. Dropping it frees their space.
    /// </summary>
    public long HeldEvents { get; init; }

    /// <summary>The size of the <see cref="HeldEvents"/> with their tags, without indexes.</summary>
    public long HeldBytes { get; init; }

    /// <summary>
    /// The position of the newest event that it has missed, since that was deleted before this version began; null for
    /// none. The events of a purged stream do not count.
    /// </summary>
    public long? MissedPosition { get; init; }

    /// <summary>
    /// The position of an external projection after the last restore of the database; null if there was none. Its
    /// target may hold later events that the journal has lost.
    /// </summary>
    public long? RestoredPosition { get; init; }

    /// <summary>
    /// The number of events that were repaired after it had handled them, so that it keeps their old effect. For an
    /// external projection, all repaired events that it selects count. It stays until the version is dropped, or until
    /// <see cref="ProjectionCatalog.DismissRepairsAsync"/>. Repairs before cluster version 9 do not count.
    /// </summary>
    public long RepairedEvents { get; init; }

    /// <summary>The lowest position among the <see cref="RepairedEvents"/>; null if there are none.</summary>
    public long? RepairedPosition { get; init; }

    /// <summary>The revision of the last of those repairs; 0 for none.</summary>
    internal long RepairedRevision { get; init; }
}

/// <summary>What a projection is doing. If several states apply, it has the last of them.</summary>
public enum ProjectionState
{
    /// <summary>It has caught up once, and handles new events.</summary>
    Running,

    /// <summary>It has not yet reached the end of the journal for the first time.</summary>
    CatchingUp,

    /// <summary>No node runs it.</summary>
    Stopped,

    /// <summary>It is retrying after an error.</summary>
    Failing,

    /// <summary>It was paused.</summary>
    Paused,

    /// <summary>Its data is being deleted.</summary>
    Dropping,
}

/// <summary>An error of a projection: one that is being retried, or that of a parked event.</summary>
/// <param name="Error">The types and messages of the exception and its causes, cut to 1,000 characters.</param>
/// <param name="Attempts">How many attempts have failed, without those during an outage of the database.</param>
/// <param name="Time">When the last attempt failed.</param>
public sealed record ProjectionFailure(string Error, int Attempts, DateTimeOffset Time)
{
    /// <summary>The event's journal position; 0 if the error is not an event's.</summary>
    public long Position { get; init; }

    /// <summary>The event's persistence id; null if the error is not an event's.</summary>
    public string? PersistenceId { get; init; }

    /// <summary>The event's sequence number.</summary>
    public long SequenceNumber { get; init; }

    /// <summary>Names the event and the error.</summary>
    public override string ToString() => PersistenceId is null
        ? Error
        : $"event {SequenceNumber} of \"{PersistenceId}\" (offset {Position}): {Error}";
}
