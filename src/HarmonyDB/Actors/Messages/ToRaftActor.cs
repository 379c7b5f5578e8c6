using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>From LogActor: every append up to this number is durable.</summary>
internal sealed record LogAppended(ulong Number) : ILocalMessage;

/// <summary>From LogActor: the entries of a range.</summary>
internal sealed record LogRangeRead(LogRead Request, IReadOnlyList<Entry> Entries, CatchUpCost? Cost = null)
    : ILocalMessage;

/// <summary>From LogActor: the identity file is durable.</summary>
internal sealed record IdentitySaved(NodeIdentity Identity) : ILocalMessage;

/// <summary>From StorageActor: these entries are applied and visible to readers.</summary>
internal sealed record EntriesApplied(IReadOnlyList<AppliedEntry> Entries, bool IsAuthEnabled = false) : ILocalMessage;

/// <summary>
/// From StorageActor: a checkpoint is durable, and the older of the two checkpoints has this applied index.
/// </summary>
internal sealed record StoreCheckpointed(LogIndex OlderDurable, bool IsLogReleased = false) : ILocalMessage;

/// <summary>From LogActor: segments are deleted, and this is the first entry now.</summary>
internal sealed record LogTruncated(LogIndex FirstIndex) : ILocalMessage;

/// <summary>From SnapshotActor: the store's state at this index is pinned; 0 when it could not be.</summary>
internal sealed record SnapshotOpened(ulong TransferId, LogIndex Index, long TotalBytes) : ILocalMessage;

/// <summary>From SnapshotActor: the next chunk of a pinned state.</summary>
internal sealed record SnapshotRead(ulong TransferId, ReadOnlyMemory<byte> Data, bool IsEnd) : ILocalMessage;

/// <summary>From SnapshotActor: a pinned state has a corrupt page.</summary>
internal sealed record SnapshotReadFailed(ulong TransferId) : ILocalMessage;

/// <summary>From LogActor: a segment that ends at this entry is damaged.</summary>
internal sealed record LogDamaged(LogIndex Through) : ILocalMessage;

/// <summary>To RaftActor and StorageActor: damage of the store is confirmed, or with null is gone.</summary>
internal sealed record StoreDamageChanged(StoreDamage? Damage) : ILocalMessage;

/// <summary>From SnapshotActor: this many bytes of a snapshot are staged.</summary>
internal sealed record SnapshotWritten(long Bytes) : ILocalMessage;

/// <summary>From SnapshotActor: the snapshot is staged as a store, or is unusable for the given reason.</summary>
internal sealed record SnapshotChecked(string? Problem, SnapshotRoom Room = SnapshotRoom.Enough) : ILocalMessage;

/// <summary>From StorageActor: the snapshot has replaced the store.</summary>
internal sealed class StoreSwapped : ILocalMessage
{
    /// <summary>The one instance.</summary>
    public static readonly StoreSwapped Instance = new();

    private StoreSwapped()
    {
    }
}

/// <summary>From LogActor and StorageActor: the disk is full for the log or the store, or has space again.</summary>
internal sealed record DiskSpaceChanged(DiskPart Part, bool IsFull) : ILocalMessage;

/// <summary>From LogActor: the node's space.</summary>
internal sealed record DiskMeasured(DiskMeasure Disk) : ILocalMessage;

/// <summary>From ClusterMembershipActor: Akka.Cluster's view of the nodes.</summary>
internal sealed record ClusterSeen(ClusterView View) : ILocalMessage;

/// <summary>
/// From MembershipActor to RaftActor: change the members. The response is a <see cref="CompleteChangeEffect"/>.
/// </summary>
internal sealed record ProposeChange(ulong ChangeId, MemberChange Change) : ILocalMessage;

/// <summary>To RaftActor: transfer leadership. MembershipActor gets a <see cref="CompleteChangeEffect"/>.</summary>
internal sealed record ProposeTransfer(ulong ChangeId, MemberId Target) : ILocalMessage;

/// <summary>
/// From ClientActor to RaftActor: propose this batch. The response is a <see cref="CompleteBatchEffect"/>.
/// </summary>
internal sealed record ProposeBatch(ulong BatchId, ReadOnlyMemory<byte> Payload) : ILocalMessage
{
    /// <summary>The term in which the node must lead to accept it; none for any term.</summary>
    public Term OnlyIn { get; init; }

    /// <summary>Its position among its node's batches; null if the order does not matter.</summary>
    public BatchPlace? Place { get; init; }
}

/// <summary>
/// From ClientActor to RaftActor: request a read index. The response is a <see cref="CompleteReadEffect"/>.
/// </summary>
internal sealed record AskReadIndex(ulong RequestId) : ILocalMessage;

/// <summary>The archive is empty, so a database may be bootstrapped now.</summary>
internal sealed record PermitBootstrap : ILocalMessage;
