namespace HarmonyDB.Client;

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

    /// <summary>Whether it records that its rewrite is finished.</summary>
    public bool Finishes { get; init; }
}

/// <summary>An event as its operator saw it.</summary>
/// <param name="Position">Its position.</param>
/// <param name="Hash">Its <see cref="EventRepairRules.HashOf(StoredEvent)"/>.</param>
/// <param name="Replacement">Its new content; null unless it is replaced.</param>
internal sealed record EventChange(long Position, string Hash, EventReplacement? Replacement = null);

/// <summary>The result of a <see cref="RepairStep"/>.</summary>
/// <param name="Outcome">How it has ended.</param>
/// <param name="DeletedSnapshots">The number of deleted snapshots.</param>
/// <param name="RejectedPosition">The event that it was rejected for; 0 if it was not.</param>
/// <param name="JournalPosition">The journal's position afterwards.</param>
internal readonly record struct RepairStepResult(
    RepairOutcome Outcome, long DeletedSnapshots, long RejectedPosition, long JournalPosition);
