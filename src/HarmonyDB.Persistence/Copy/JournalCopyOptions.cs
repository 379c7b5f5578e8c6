using Akka.Persistence.Query;

namespace HarmonyDB.Persistence;

/// <summary>What a <see cref="JournalCopy"/> reads, and where it writes.</summary>
/// <param name="Queries">
/// The source's read journal. It must support <see cref="ICurrentPersistenceIdsQuery"/>, and either
/// <see cref="ICurrentAllEventsQuery"/> or <see cref="ICurrentEventsByPersistenceIdQuery"/>.
/// </param>
/// <param name="JournalPluginId">The path of the source's journal. It must have no event adapters.</param>
public sealed record JournalCopyOptions(IReadJournal Queries, string JournalPluginId)
{
    /// <summary>The path of the source's snapshot store. Default: no snapshots are copied.</summary>
    public string? SnapshotPluginId { get; init; }

    /// <summary>The path of the HarmonyDB journal. Nothing else may write to it until the copy is complete.</summary>
    public string TargetJournalPluginId { get; init; } = HarmonyPersistence.JournalId;

    /// <summary>The path of the HarmonyDB snapshot store.</summary>
    public string TargetSnapshotPluginId { get; init; } = HarmonyPersistence.SnapshotStoreId;

    /// <summary>
    /// Ids that the read journal does not list. Many plugins, Akka.Persistence.Sql among them, omit an id that has no
    /// events, although it has a snapshot. Ids that are listed may be repeated here. For that plugin, the package
    /// HarmonyDB.Persistence.Sql finds them itself.
    /// </summary>
    public IEnumerable<string> AdditionalPersistenceIds { get; init; } = [];

    /// <summary>
    /// Selects the persistence ids to copy and compare, as for a move to another database. Their events keep their
    /// offsets. It is called concurrently, and must select the same in all runs. Default: null, for all.
    /// </summary>
    public Func<string, bool>? Include { get; init; }

    /// <summary>
    /// Whether events keep their offsets, if the source's are of type <see cref="Sequence"/> and from 1 to 2^62. Turn
    /// it off for a source whose events share offsets. It must be the same in all runs.
    /// </summary>
    public bool KeepOffsets { get; init; } = true;

    /// <summary>
    /// Whether payloads keep their stored bytes, where the source's plugins allow that. The plugins then also run in a
    /// second, local ActorSystem during a run. Off, payloads are serialized again with this system's bindings. It must
    /// be the same in all runs. Default: true.
    /// </summary>
    public bool KeepBytes { get; init; } = true;

    /// <summary>
    /// Whether a run ends by reading all events again, and comparing them with the source. Numbers and snapshots are
    /// always compared. Default: true.
    /// </summary>
    public bool VerifyEvents { get; init; } = true;

    /// <summary>How long the source's journal or snapshot store may take for one request. Default: 2 minutes.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(2);
}

/// <summary>What one run of a <see cref="JournalCopy"/> has done so far.</summary>
/// <param name="Events">The events that it has stored.</param>
/// <param name="Snapshots">The snapshots that it has stored.</param>
/// <param name="PersistenceIds">The ids that it has compared with the source, each counted once.</param>
/// <param name="IdsBehind">Those of them that got new events during the run. Run it again unless this is 0.</param>
/// <param name="OffsetsKept">Whether offsets that were saved from the source's queries are valid in HarmonyDB.</param>
public sealed record JournalCopyProgress(
    long Events, long Snapshots, long PersistenceIds, long IdsBehind, bool OffsetsKept)
{
    /// <summary>The stored events and snapshots that were serialized again, instead of keeping their bytes.</summary>
    public long Reserialized { get; init; }
}
