namespace HarmonyDB.Client;

/// <summary>Streams with the calls that <see cref="JournalRepairs"/> builds on. Thread-safe.</summary>
internal interface IRepairableStreams : IEventStreams
{
    /// <summary>Commits one repair of some events, all or none.</summary>
    Task<RepairStepResult> RepairAsync(RepairStep step, CancellationToken cancellationToken);

    /// <summary>Stores the record of another journal's repair, unless its number has been reached.</summary>
    Task ImportRepairAsync(RepairRecord record, CancellationToken cancellationToken);

    /// <summary>Lists the records above a number, in ascending order.</summary>
    IAsyncEnumerable<RepairRecord> ListRepairsAsync(long after, CancellationToken cancellationToken);
}

/// <summary>One command of a repair.</summary>
/// <param name="Kind">What it does.</param>
/// <param name="Changes">Its events, in ascending order. Only a rewrite may have none.</param>
/// <param name="Options">Its terms.</param>
internal sealed record RepairStep(RepairKind Kind, IReadOnlyList<EventChange> Changes, RepairOptions Options)
{
    /// <summary>The stream of a single repair, which the log then names; empty for a rewrite.</summary>
    public string Stream { get; init; } = "";

    /// <inheritdoc cref="RepairRecord.Rewrite"/>
    public string Rewrite { get; init; } = "";

    /// <inheritdoc cref="RepairRecord.RewriteThrough"/>
    public long RewriteThrough { get; init; }
}

/// <summary>An event as its operator saw it.</summary>
/// <param name="Position">Its position.</param>
/// <param name="Hash">Its <see cref="RepairRules.HashOf(StoredEvent)"/>.</param>
/// <param name="Replacement">Its new content; null unless it is replaced.</param>
internal sealed record EventChange(long Position, string Hash, EventReplacement? Replacement = null);

/// <summary>The result of a <see cref="RepairStep"/>.</summary>
/// <param name="Outcome">How it has ended.</param>
/// <param name="DeletedSnapshots">The number of deleted snapshots.</param>
/// <param name="RejectedPosition">The event that it was rejected for; 0 if it was not.</param>
/// <param name="JournalPosition">The journal's position afterwards.</param>
internal readonly record struct RepairStepResult(
    RepairOutcome Outcome, long DeletedSnapshots, long RejectedPosition, long JournalPosition);
