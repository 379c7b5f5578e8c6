using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Messages;

/// <summary>
/// A message that travels between nodes. The set is closed: <see cref="PeerSerializer"/> knows each of them.
/// </summary>
internal interface IPeerMessage;

/// <summary>A Raft message and the cluster it belongs to.</summary>
internal sealed record PeerFrame(ulong ClusterId, RaftMessage Message) : IPeerMessage
{
    /// <summary>On a response to the leader: the snapshot that the sender is receiving, if any.</summary>
    public Client.SnapshotProgress? IncomingSnapshot { get; init; }

    /// <summary>The newest cluster version that the sender supports.</summary>
    public int SupportedVersion { get; init; } = ClusterVersion.Newest;

    /// <summary>The leader's report on all members, on one heartbeat in a while; otherwise null.</summary>
    public IReadOnlyList<Client.MemberProgress>? Progress { get; init; }

    /// <summary>Set while the sender's disk is full.</summary>
    public FullDiskReport? FullDisk { get; init; }

    /// <summary>
    /// On a heartbeat: the receiver may delete its files and rejoin if its log ends at or before this entry, which a
    /// majority holds without it. Zero if it may not.
    /// </summary>
    public LogIndex MayEvictThrough { get; init; }

    /// <summary>On a heartbeat: whether authentication is enabled; null if the leader does not say.</summary>
    public bool? IsAuthEnabled { get; init; }
}

/// <summary>What a member with a full disk tells its leader.</summary>
/// <param name="Applied">The last entry that it has applied.</param>
/// <param name="RoomBytes">What its store can still take, with the rest of the reserve.</param>
/// <param name="MaxSnapshotBytes">
/// The largest state that it could receive without its files; 0 if it keeps them.
/// </param>
internal sealed record FullDiskReport(LogIndex Applied, long RoomBytes, long MaxSnapshotBytes);

/// <summary>Who a node is, told to a listed peer.</summary>
internal sealed record Hello(NodeIdentity Sender, IReadOnlyList<string> Listed) : IPeerMessage
{
    /// <summary>The sender's report for the census of its Akka.Cluster; null in other Hello messages.</summary>
    public NodeReport? Report { get; init; }
}

/// <summary>Answer to a <see cref="Hello"/>: who the other is, and what follows from it.</summary>
internal sealed record HelloResponse(NodeIdentity Sender, ClusterConfiguration? Configuration, string Refusal)
    : IPeerMessage
{
    /// <summary>
    /// Where the configuration stands in the log: at 1 it is the one that the cluster was born with, and the greeter
    /// helps to found it.
    /// </summary>
    public LogIndex ConfigurationIndex { get; init; } = new(1);

    /// <summary>What all members should have alike; null from one that does not say.</summary>
    public ElectionSettings? Settings { get; init; }

    /// <summary>
    /// Birth id of the folder that greeted; none in an answer that nobody asked for. By the time it is read, another
    /// folder may be there (R9).
    /// </summary>
    public Guid GreetedBirthId { get; init; }

    /// <summary>
    /// The member that the folder said it was; 0 if it was blank. By the time it is read, it may have become one.
    /// </summary>
    public ulong GreetedMemberId { get; init; }

    /// <summary>
    /// Where the leader's remoting listens, for a greeter that only the leader can take in, by one that does not lead;
    /// empty otherwise.
    /// </summary>
    public string LeaderAddress { get; init; } = "";

    /// <summary>The cluster version, if the refusal is that the other node does not support it; otherwise 0.</summary>
    public int RequiredVersion { get; init; }
}

/// <summary>
/// Commands on their way to the leader; <see cref="Payload"/> is a serialized <see cref="CommandBatch"/>.
/// </summary>
internal sealed record ForwardedBatch(ulong ClusterId, ulong BatchId, ReadOnlyMemory<byte> Payload) : IPeerMessage
{
    /// <summary>The batch that the leader must have taken before; 0 for none.</summary>
    public ulong After { get; init; }
}

/// <summary>What became of a <see cref="ForwardedBatch"/>.</summary>
internal sealed record ForwardedBatchAnswer(ulong BatchId, BatchOutcome Outcome, IReadOnlyList<CommandResult> Results)
    : IPeerMessage;

/// <summary>What became of a batch of commands.</summary>
internal enum BatchOutcome
{
    /// <summary>Committed and applied; the results are there.</summary>
    Applied,

    /// <summary>Not taken: nothing happened, and it may be handed to another leader.</summary>
    NotTaken,

    /// <summary>Taken, and then leadership was lost: it may still be committed, or not.</summary>
    Unknown,

    /// <summary>Not taken because the leader holds too much that is not committed, or not applied, yet.</summary>
    Overloaded,

    /// <summary>Not taken because the leader's disk is full.</summary>
    DiskFull,

    /// <summary>
    /// Not taken because the leader's limits, or its version, forbid one of its commands, or so many bytes at once:
    /// each may be handed over alone.
    /// </summary>
    Invalid,
}

/// <summary>What holders of leases ask, on its way to the leader.</summary>
internal sealed record LeaseQuestions(ulong ClusterId, IReadOnlyList<LeaseQuestion> Questions) : IPeerMessage
{
    /// <summary>Most questions in one message: some 25 KiB of them, which the smallest frame takes.</summary>
    public const int Maximum = 1024;
}

/// <summary>One of them.</summary>
/// <param name="Id">Its number at the node that asks.</param>
/// <param name="Lease">The lease.</param>
/// <param name="Renews">Whether it is to have all of its time again, or only to be looked at.</param>
internal readonly record struct LeaseQuestion(ulong Id, long Lease, bool Renews);

/// <summary>Answers to <see cref="LeaseQuestions"/>.</summary>
internal sealed record LeaseAnswers(IReadOnlyList<LeaseAnswer> Answers) : IPeerMessage
{
    /// <summary>Most answers in one message: some 40 KiB of them, which the smallest frame takes.</summary>
    public const int Maximum = 1024;
}

/// <summary>One of them.</summary>
/// <param name="Id">The number of the question.</param>
/// <param name="Outcome">What came of it.</param>
/// <param name="TimeToLive">Seconds that the lease was granted.</param>
/// <param name="Remaining">What is left of them, to the millisecond.</param>
internal readonly record struct LeaseAnswer(ulong Id, LeaseOutcome Outcome, long TimeToLive, TimeSpan Remaining);

/// <summary>What came of a question about a lease.</summary>
internal enum LeaseOutcome
{
    /// <summary>Who was asked does not lead, or does not know yet that it does.</summary>
    NotLeader,

    /// <summary>There it is; renewed, if that was asked.</summary>
    Found,

    /// <summary>There is no such lease, or it ends at this moment.</summary>
    NotFound,

    /// <summary>Too many questions wait already.</summary>
    Overloaded,
}

/// <summary>
/// A part of a snapshot on its way from a leader to a member that lacks what the leader's log no longer holds.
/// </summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="From">The leader.</param>
/// <param name="To">The member.</param>
/// <param name="Term">The leader's term when its core asked for the snapshot.</param>
/// <param name="TransferId">Which try of the leader this is.</param>
/// <param name="Snapshot">What the snapshot holds.</param>
/// <param name="Offset">Where in the stream the data lies.</param>
/// <param name="Data">The data; empty only at the end of the stream.</param>
/// <param name="Checksum">
/// CRC32C over offset and data: TCP's own would let one flipped bit in some gigabytes pass.
/// </param>
/// <param name="IsLast">Whether the stream ends behind it.</param>
internal sealed record SnapshotChunk(
    ulong ClusterId, MemberId From, MemberId To, Term Term, ulong TransferId, SnapshotMetadata Snapshot, long Offset,
    ReadOnlyMemory<byte> Data, uint Checksum, bool IsLast) : IPeerMessage
{
    /// <summary>An estimate of the stream's length; 0 from release 0.2.0 and earlier.</summary>
    public long TotalBytes { get; init; }

    /// <summary>Whether the sender continues in later terms, and after the receiver's restart.</summary>
    public bool IsResumable => TotalBytes > 0;
}

/// <summary>The response to a <see cref="SnapshotChunk"/>.</summary>
internal sealed record SnapshotAnswer(
    ulong ClusterId, MemberId From, MemberId To, ulong TransferId, long ReceivedBytes, SnapshotStatus Status)
    : IPeerMessage
{
    /// <summary>How many unacknowledged bytes the receiver accepts; 0 from release 0.2.0 and earlier.</summary>
    public int WindowBytes { get; init; }

    /// <summary>Whether the sender must go back to <see cref="ReceivedBytes"/>.</summary>
    public bool IsGap { get; init; }

    /// <summary>Whether the receiver has restarted, and does not know yet how much it has.</summary>
    public bool IsVerifying { get; init; }
}

/// <summary>How the receiver of a snapshot stands.</summary>
internal enum SnapshotStatus
{
    /// <summary>It waits for more, or is checking what it has.</summary>
    Receiving,

    /// <summary>It has all, checked, and its Raft core has been told.</summary>
    Complete,

    /// <summary>It cannot use this transfer; the sender begins anew.</summary>
    Failed,
}

/// <summary>A change of the members on its way to the leader.</summary>
internal sealed record ForwardedChange(ulong ClusterId, ulong ChangeId, MemberChange Change) : IPeerMessage;

/// <summary>What became of a <see cref="ForwardedChange"/>; with the members after it when it was made.</summary>
internal sealed record ForwardedChangeAnswer(
    ulong ChangeId, ChangeOutcome Outcome, MemberId Member, ClusterConfiguration? Configuration) : IPeerMessage;
