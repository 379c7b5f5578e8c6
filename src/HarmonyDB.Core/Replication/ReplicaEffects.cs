using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// An action that the host must execute, in the given order. The host reports back through an event of
/// <see cref="Replica"/>.
/// </summary>
internal abstract record ReplicaEffect;

/// <summary>
/// Append to the log: hard state and entries in one write. Report <see cref="Replica.Appended"/> with the number when
/// it and all before it are durable; without <paramref name="MustFlush"/> it is enough that all before it are.
/// </summary>
internal sealed record AppendEffect(ulong Number, HardState? HardState, IReadOnlyList<Entry> Entries, bool MustFlush)
    : ReplicaEffect;

/// <summary>Send a message to a peer, at most once. Whatever it asserts is durable already.</summary>
internal sealed record SendEffect(string Address, IPeerMessage Message) : ReplicaEffect;

/// <summary>Apply committed entries, in order. Report <see cref="Replica.Applied"/>.</summary>
internal sealed record ApplyEffect(IReadOnlyList<Entry> Entries) : ReplicaEffect
{
    /// <summary>Whether this node has batches in flight. If not, no caller needs the results.</summary>
    public bool AreResultsAwaited { get; init; }
}

/// <summary>Read a range of the log. Report <see cref="Replica.LogRangeRead"/>.</summary>
internal sealed record ReadLogEffect(LogRead Request) : ReplicaEffect
{
    /// <summary>
    /// This member's applied index. The entries up to it count in the <see cref="CatchUpCost"/>, since a snapshot would
    /// replace them.
    /// </summary>
    public LogIndex Applied { get; init; }
}

/// <summary>
/// Delete whole log segments below this index, oldest first, while at least <paramref name="RetainBytes"/> remain.
/// After each, report <see cref="Replica.LogTruncated"/> with the new first index.
/// </summary>
internal sealed record TruncateLogEffect(LogIndex FirstIndexToKeep, long RetainBytes) : ReplicaEffect
{
    /// <summary>
    /// The first index that an active follower still needs. Segments from here on are deleted only while
    /// <see cref="FollowersRetainBytes"/> remain. At most <see cref="FirstIndexToKeep"/>.
    /// </summary>
    public LogIndex FollowersNeedFrom { get; init; } = FirstIndexToKeep;

    /// <summary>The total size up to which the log is kept for followers, in bytes.</summary>
    public long FollowersRetainBytes { get; init; }

    /// <summary>Whether entries that the archive lacks are kept, up to its bound. A full disk overrides that.</summary>
    public bool KeepsUnarchived { get; init; }

    /// <summary>
    /// Which of the two retention sizes are only upper bounds, which the host lowers to suit the store and the volume.
    /// </summary>
    public AutoRetention Auto { get; init; }

    /// <summary>
    /// Whether a corrupt store could be rebuilt only from this member's own log, because the other voters are no
    /// majority.
    /// </summary>
    public bool IsOnlyWayToRepair { get; init; }
}

/// <summary>
/// Replace the whole log with a snapshot: durably reset it to start after this entry. Report
/// <see cref="Replica.Appended"/> with the number, as for an append. From then on the node starts from the staged
/// snapshot, even after a crash (R45, R46, R48).
/// </summary>
internal sealed record InstallSnapshotEffect(ulong Number, HardState? HardState, LogIndex Index, Term Term)
    : ReplicaEffect;

/// <summary>
/// Replace the store with the staged snapshot, and open it. Report <see cref="Replica.StoreSwapped"/>.
/// </summary>
internal sealed record SwapStoreEffect(LogIndex Index, Term Term) : ReplicaEffect;

/// <summary>Pin the newest state of the store for reading. Report <see cref="Replica.SnapshotOpened"/>.</summary>
internal sealed record OpenSnapshotEffect(ulong TransferId) : ReplicaEffect;

/// <summary>
/// Read this many chunks of a pinned state's stream, or up to its end. Report <see cref="Replica.SnapshotRead"/> for
/// each.
/// </summary>
internal sealed record ReadSnapshotEffect(ulong TransferId, int Chunks) : ReplicaEffect;

/// <summary>Release a pinned state.</summary>
internal sealed record CloseSnapshotEffect(ulong TransferId) : ReplicaEffect
{
    /// <summary>
    /// Whether the receiver rejected the snapshot after all of it was read. This member's store may then be corrupt,
    /// and should be scanned.
    /// </summary>
    public bool WasRejected { get; init; }
}

/// <summary>
/// Stage a chunk of an incoming snapshot. At offset 0, first discard what is staged. Report
/// <see cref="Replica.SnapshotWritten"/>, or a problem to <see cref="Replica.SnapshotChecked"/>.
/// </summary>
internal sealed record WriteSnapshotEffect(long Offset, ReadOnlyMemory<byte> Data) : ReplicaEffect
{
    /// <summary>The transfer, if its sender can continue it after this node has restarted.</summary>
    public SnapshotTransfer? Resumable { get; init; }

    /// <summary>An estimate of the whole stream's length; 0 if it is not known.</summary>
    public long TotalBytes { get; init; }
}

/// <summary>
/// Verify what was staged of a snapshot before this node started. Report as for <see cref="WriteSnapshotEffect"/>.
/// </summary>
internal sealed record ResumeSnapshotEffect(SnapshotTransfer Transfer) : ReplicaEffect;

/// <summary>
/// Verify the staged snapshot and build a durable store from it, without installing it. Report
/// <see cref="Replica.SnapshotChecked"/>.
/// </summary>
internal sealed record CheckSnapshotEffect(LogIndex Index, Term Term) : ReplicaEffect;

/// <summary>Discard the staged snapshot, which will not be installed. Reports nothing.</summary>
internal sealed record DiscardSnapshotEffect : ReplicaEffect;

/// <summary>Report the outcome of a membership change or leadership transfer to its caller.</summary>
internal sealed record CompleteChangeEffect(
    ulong ChangeId, ChangeOutcome Outcome, MemberId Member, ClusterConfiguration? Configuration) : ReplicaEffect;

/// <summary>Report the outcome of a batch to the client side.</summary>
internal sealed record CompleteBatchEffect(ulong BatchId, BatchOutcome Outcome, IReadOnlyList<CommandResult> Results)
    : ReplicaEffect
{
    /// <summary>When it passed each stage. Set only for an applied batch.</summary>
    public BatchTimes Times { get; init; }
}

/// <summary>This follower has applied a batch that it forwarded.</summary>
/// <param name="Ticket">The number of the batch's <see cref="BatchTicket"/>.</param>
/// <param name="Results">The results of its commands.</param>
internal sealed record CompleteForwardedEffect(ulong Ticket, IReadOnlyList<CommandResult> Results) : ReplicaEffect;

/// <summary>When a batch of this leader passed each stage, on the monotonic clock.</summary>
/// <param name="Proposed">When it was proposed to Raft.</param>
/// <param name="Durable">When it became durable in this node's log.</param>
/// <param name="Committed">When it became durable on a quorum, which may be earlier.</param>
internal readonly record struct BatchTimes(TimeSpan Proposed, TimeSpan Durable, TimeSpan Committed);

/// <summary>
/// Report to the client side whether the reads that arrived before this request started may proceed on this node.
/// </summary>
internal sealed record CompleteReadEffect(ulong RequestId, bool Confirmed) : ReplicaEffect
{
    /// <summary>
    /// For a confirmed read: when the read index became known, on the monotonic clock. The remaining time was spent
    /// applying.
    /// </summary>
    public TimeSpan IndexKnownAt { get; init; }
}

/// <summary>
/// Write the identity file, to record that the directory belongs to this member or that the member was removed. Report
/// <see cref="Replica.IdentitySaved"/> when it is durable.
/// </summary>
internal sealed record SaveIdentityEffect(NodeIdentity Identity, bool IsRemoved = false) : ReplicaEffect;

/// <summary>Log a message for the operator.</summary>
internal record NoticeEffect(NoticeKind Kind, bool IsWarning, string Text) : ReplicaEffect;

/// <summary>What a notice is about.</summary>
internal enum NoticeKind
{
    /// <summary>This member's role and its leader: a <see cref="RoleNotice"/>.</summary>
    Role,

    /// <summary>The cluster and its members.</summary>
    Membership,

    /// <summary>A member is down, or is back.</summary>
    Contact,

    /// <summary>A snapshot transfer.</summary>
    Snapshot,

    /// <summary>The disk is full, or has space again.</summary>
    DiskSpace,

    /// <summary>A peer's messages are rejected.</summary>
    Refusal,

    /// <summary>The leader has proposed a change that follows from Akka.Cluster.</summary>
    Suggestion,

    /// <summary>A node has another database, or another history of this one.</summary>
    Conflict,

    /// <summary>The leader transfers leadership, since it must still replay its log.</summary>
    Replay,

    /// <summary>A file is damaged, or is being repaired.</summary>
    Repair,
}

/// <summary>Stop the node: it cannot take part.</summary>
internal sealed record StopEffect(string Reason) : ReplicaEffect
{
    /// <summary>The cluster whose quorum refuses the data directory, which must record that; otherwise 0.</summary>
    public ulong RefusedBy { get; init; }
}

/// <summary>Reopen the data directory, quarantine its files, and rejoin under a new id.</summary>
internal sealed record RejoinEffect(string Reason) : ReplicaEffect;

/// <summary>Reopen the data directory for a step of a repair. The vote and the id stay.</summary>
internal sealed record StoreRepairEffect(string Reason) : ReplicaEffect
{
    /// <summary>The staged snapshot that replaces the store. Without one, a complete log rebuilds it.</summary>
    public SnapshotMetadata? Replacement { get; init; }

    /// <summary>Whether the quarantine and a damaged store are deleted, as the leader has permitted.</summary>
    public bool MakesRoom { get; init; }

    /// <summary>
    /// If not zero, the committed entries up to this index are deleted too. A majority of members with intact stores
    /// has them.
    /// </summary>
    public LogIndex DropsLogThrough { get; init; }
}

/// <summary>
/// Write the store's newest state into both meta pages, with a new space map. Report
/// <see cref="Replica.StoreCheckpointed"/>.
/// </summary>
internal sealed record RewriteMetadataEffect : ReplicaEffect;

/// <summary>Measure the space. Report <see cref="Replica.DiskMeasured"/>.</summary>
internal sealed record MeasureDiskEffect : ReplicaEffect;

/// <summary>Delete the store and the log, and rejoin under a new id.</summary>
internal sealed record EvictEffect(string Reason) : ReplicaEffect;

/// <summary>The results of applying one entry.</summary>
internal sealed record AppliedEntry(LogIndex Index, Term Term, IReadOnlyList<CommandResult> Results)
{
    /// <summary>Its lease changes, in order.</summary>
    public IReadOnlyList<LeaseChange> LeaseChanges { get; init; } = [];

    /// <summary>Its state hash reports, in order.</summary>
    public IReadOnlyList<StateHashReport> HashReports { get; init; } = [];
}
