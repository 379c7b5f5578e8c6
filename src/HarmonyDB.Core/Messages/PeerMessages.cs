using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Messages;

/// <summary>A message between nodes. The set is closed: <c>PeerSerializer</c> knows each of them.</summary>
internal interface IPeerMessage;

/// <summary>A Raft message and the cluster it belongs to.</summary>
internal sealed record PeerFrame(ulong ClusterId, RaftMessage Message) : IPeerMessage
{
    /// <summary>The sender's history; null once the logs are known to match.</summary>
    public HistoryReport? History { get; init; }

    /// <summary>On a response to the leader: the snapshot that the sender is receiving, if any.</summary>
    public Client.SnapshotProgress? IncomingSnapshot { get; init; }

    /// <summary>The newest cluster version that the sender supports.</summary>
    public int SupportedVersion { get; init; } = ClusterVersion.Newest;

    /// <summary>The leader's report on all members, on one heartbeat in a while; otherwise null.</summary>
    public IReadOnlyList<Client.MemberProgress>? Progress { get; init; }

    /// <summary>On a heartbeat's response: the sender's reads, if it has <c>lease-reads = everywhere</c>.</summary>
    public Client.ReadLeaseStatus? ReadLease { get; init; }

    /// <summary>Set while the sender's disk is full.</summary>
    public FullDiskReport? FullDisk { get; init; }

    /// <summary>
    /// On a heartbeat: the receiver may delete its files and rejoin if its log ends at or before this entry, which a
    /// majority holds without it. Zero if it may not.
    /// </summary>
    public LogIndex MayEvictThrough { get; init; }

    /// <summary>The sender's store, with a heartbeat or its response.</summary>
    public StoreHealth Store { get; init; }

    /// <summary>Whether the sender asks for a permit to delete its damaged or quarantined files.</summary>
    public bool NeedsRoom { get; init; }

    /// <summary>On a heartbeat's response: the sender's applied index; zero if it does not report it.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>On a heartbeat: whether authentication is enabled; null if the leader does not report it.</summary>
    public bool? IsAuthEnabled { get; init; }

    /// <summary>On AppendEntries: where a batch that the receiver forwarded is in the leader's log.</summary>
    public BatchReceipt? Receipt { get; init; }
}

/// <summary>The report that a member with a full disk sends to its leader.</summary>
/// <param name="Applied">The last entry that it has applied.</param>
/// <param name="RoomBytes">The bytes that its store can still grow by, including the remaining reserve.</param>
/// <param name="MaxSnapshotBytes">
/// The largest state that it could receive without its files; 0 if it keeps them.
/// </param>
internal sealed record FullDiskReport(LogIndex Applied, long RoomBytes, long MaxSnapshotBytes);

/// <summary>A node's identity, sent to a listed peer.</summary>
internal sealed record Hello(NodeIdentity Sender, IReadOnlyList<string> Listed) : IPeerMessage
{
    /// <summary>The sender's report for the census of its Akka.Cluster; null in other Hello messages.</summary>
    public NodeReport? Report { get; init; }

    /// <summary>The sender's history; null if it is uninitialized.</summary>
    public HistoryReport? History { get; init; }
}

/// <summary>
/// The response to a <see cref="Hello"/>: the responder's identity, and whether it admits the sender.
/// </summary>
internal sealed record HelloResponse(NodeIdentity Sender, ClusterConfiguration? Configuration, string Refusal)
    : IPeerMessage
{
    /// <summary>
    /// The configuration's log index. At 1 it is the cluster's initial configuration, and the Hello's sender is a
    /// founder.
    /// </summary>
    public LogIndex ConfigurationIndex { get; init; } = new(1);

    /// <summary>The settings that should be equal on all members; null if the sender does not report them.</summary>
    public ElectionSettings? Settings { get; init; }

    /// <summary>
    /// The birth id from the Hello; empty in an unsolicited response. Another directory may be at that address when the
    /// response arrives (R9).
    /// </summary>
    public Guid GreetedBirthId { get; init; }

    /// <summary>
    /// The member id from the Hello; 0 if the directory was uninitialized. It may have become a member when the
    /// response arrives.
    /// </summary>
    public ulong GreetedMemberId { get; init; }

    /// <summary>
    /// The leader's remoting address, sent by a non-leader to a node that only the leader can admit; otherwise empty.
    /// </summary>
    public string LeaderAddress { get; init; } = "";

    /// <summary>
    /// The cluster version, if the rejection is that the other node does not support it; otherwise 0.
    /// </summary>
    public int RequiredVersion { get; init; }

    /// <inheritdoc cref="Hello.History"/>
    public HistoryReport? History { get; init; }
}

/// <summary>A follower's request to commit its forwarded batch itself.</summary>
/// <param name="Follower">The follower.</param>
/// <param name="Number">Identifies the batch there, also across restarts.</param>
internal sealed record BatchTicket(MemberId Follower, ulong Number);

/// <summary>The leader's response to a <see cref="BatchTicket"/>.</summary>
/// <param name="Ticket">Its number.</param>
/// <param name="Index">The batch's entry, which has the term of the frame.</param>
internal sealed record BatchReceipt(ulong Ticket, LogIndex Index);

/// <summary>The outcome of a batch of commands.</summary>
internal enum BatchOutcome
{
    /// <summary>Committed and applied; the results are included.</summary>
    Applied,

    /// <summary>Not accepted. Nothing happened, and it may be sent to another leader.</summary>
    NotTaken,

    /// <summary>Accepted, but leadership was then lost. It may or may not be committed.</summary>
    Unknown,

    /// <summary>Rejected because the leader has too many uncommitted or unapplied entries.</summary>
    Overloaded,

    /// <summary>Rejected because the leader's disk is full.</summary>
    DiskFull,

    /// <summary>
    /// Rejected because the leader's limits, version or damaged store forbid one of its commands, or their total size.
    /// Each command may be retried alone.
    /// </summary>
    Invalid,
}

/// <summary>
/// A chunk of a snapshot, from a leader to a member that needs entries that the leader's log no longer holds.
/// </summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="From">The leader.</param>
/// <param name="To">The member.</param>
/// <param name="Term">The leader's term when its core asked for the snapshot.</param>
/// <param name="TransferId">Identifies the leader's transfer attempt.</param>
/// <param name="Snapshot">What the snapshot holds.</param>
/// <param name="Offset">The data's offset in the stream.</param>
/// <param name="Data">The data; empty only at the end of the stream.</param>
/// <param name="Checksum">
/// CRC32C over offset and data. TCP's checksum would miss a flipped bit every few gigabytes.
/// </param>
/// <param name="IsLast">Whether this is the last chunk.</param>
internal sealed record SnapshotChunk(
    ulong ClusterId, MemberId From, MemberId To, Term Term, ulong TransferId, SnapshotMetadata Snapshot, long Offset,
    ReadOnlyMemory<byte> Data, uint Checksum, bool IsLast) : IPeerMessage
{
    /// <summary>An estimate of the stream's length.</summary>
    public long TotalBytes { get; init; }

    /// <summary>Whether the receiver has asked for it. Any member may send that, and it replaces no log.</summary>
    public bool IsRepair => Term == Term.Zero;
}

/// <summary>The response to a <see cref="SnapshotChunk"/>.</summary>
internal sealed record SnapshotAck(
    ulong ClusterId, MemberId From, MemberId To, ulong TransferId, long ReceivedBytes, SnapshotStatus Status)
    : IPeerMessage
{
    /// <summary>How many unacknowledged bytes the receiver accepts.</summary>
    public int WindowBytes { get; init; }

    /// <summary>Whether the sender must go back to <see cref="ReceivedBytes"/>.</summary>
    public bool IsGap { get; init; }

    /// <summary>Whether the receiver has restarted, and does not know yet how much it has.</summary>
    public bool IsVerifying { get; init; }

    /// <summary>If set, this asks for a snapshot of at least that entry.</summary>
    public LogIndex RepairFrom { get; init; }
}

/// <summary>The state of a snapshot's receiver.</summary>
internal enum SnapshotStatus
{
    /// <summary>It waits for more, or is checking what it has.</summary>
    Receiving,

    /// <summary>It has verified the whole snapshot and passed it to its Raft core.</summary>
    Complete,

    /// <summary>It cannot use this transfer; the sender restarts it.</summary>
    Failed,
}
