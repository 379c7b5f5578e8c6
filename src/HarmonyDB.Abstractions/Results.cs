namespace HarmonyDB.Client;

/// <summary>The member, revision and term of a response.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="MemberId">The member that responded.</param>
/// <param name="Revision">
/// The cluster-wide revision the result reflects; as in etcd it starts at 1 and each writing request adds 1.
/// </param>
/// <param name="RaftTerm">The member's Raft term.</param>
public readonly record struct ResponseHeader(ulong ClusterId, ulong MemberId, long Revision, ulong RaftTerm);

/// <summary>A version of a key. The meaning of each number is etcd's.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value; empty when only keys were asked for.</param>
/// <param name="CreateRevision">Revision at which the key came into being.</param>
/// <param name="ModRevision">Revision of its last change.</param>
/// <param name="Version">Number of changes since it came into being; 1 for a new key.</param>
/// <param name="Lease">The lease it is attached to, 0 for none.</param>
public sealed record KeyValue(
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Value,
    long CreateRevision,
    long ModRevision,
    long Version,
    long Lease);

/// <summary>The result of one operation of a transaction. Its type matches the request's.</summary>
/// <param name="Header">
/// Where and when. In a transaction the reads, and the deletes that found nothing, before its first write have the
/// revision before it.
/// </param>
public abstract record TxnOperationResult(ResponseHeader Header);

/// <summary>The result of a transaction.</summary>
/// <param name="Header">Where and when; a transaction that wrote nothing spends no revision.</param>
/// <param name="Succeeded">Whether all comparisons held.</param>
/// <param name="Results">The results of the executed branch's operations, in order.</param>
public sealed record TxnResult(ResponseHeader Header, bool Succeeded, IReadOnlyList<TxnOperationResult> Results)
    : TxnOperationResult(Header);

/// <summary>The result of a put.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Previous">The previous version, if it was requested and existed.</param>
public sealed record PutResult(ResponseHeader Header, KeyValue? Previous) : TxnOperationResult(Header);

/// <summary>The result of a delete.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Deleted">Number of keys deleted; when 0, no revision was spent.</param>
/// <param name="Previous">The deleted keys, if they were requested.</param>
public sealed record DeleteRangeResult(ResponseHeader Header, long Deleted, IReadOnlyList<KeyValue> Previous)
    : TxnOperationResult(Header);

/// <summary>The result of a read.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="KeyValues">The keys found, in the order asked for, at most the limit.</param>
/// <param name="More">Whether the limit cut the result short.</param>
/// <param name="Count">
/// Number of keys in the range, whatever the limit and the filters; see <see cref="RangeRequest.WithoutCount"/>.
/// </param>
public sealed record RangeResult(ResponseHeader Header, IReadOnlyList<KeyValue> KeyValues, bool More, long Count)
    : TxnOperationResult(Header)
{
    /// <summary>If <see cref="Ahead"/> is empty, and <see cref="PartSizer"/> asked for less: that many bytes.</summary>
    internal long CutToBytes { get; init; }

    /// <summary>For <see cref="PageForm.Packed"/>: the keys, in chunks, in place of <see cref="KeyValues"/>.</summary>
    internal IReadOnlyList<byte[]>? Packed { get; init; }

    /// <summary>
    /// The first of the request's <see cref="ReadAhead.Keys"/>, and after all of them the first targets of its
    /// <see cref="ReadAhead.Link"/>; null for one that does not exist.
    /// </summary>
    internal IReadOnlyList<KeyValue?> Ahead { get => field ?? []; init => field = value.Count > 0 ? value : null; }
}

/// <summary>The result of a compaction.</summary>
/// <param name="Header">Where and when. A compaction spends no revision.</param>
public sealed record CompactResult(ResponseHeader Header);

/// <summary>A lease that was granted or renewed.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Id">The lease.</param>
/// <param name="TimeToLive">The remaining lifetime. To be safe, count it from when the request was sent.</param>
public sealed record LeaseResult(ResponseHeader Header, long Id, TimeSpan TimeToLive);

/// <summary>The result of a revocation.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Deleted">Number of keys that went with the lease; when 0, no revision was spent.</param>
public sealed record RevokeLeaseResult(ResponseHeader Header, long Deleted);

/// <summary>A lease's remaining time.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Id">The lease.</param>
/// <param name="Remaining">The remaining lifetime. A failover may extend it, but never shortens it.</param>
/// <param name="Granted">The granted time to live.</param>
/// <param name="Keys">The keys attached to it, in key order, if asked for.</param>
public sealed record TimeToLiveResult(
    ResponseHeader Header, long Id, TimeSpan Remaining, TimeSpan Granted, IReadOnlyList<ReadOnlyMemory<byte>> Keys);

/// <summary>All leases.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Ids">Their ids, in order.</param>
public sealed record LeasesResult(ResponseHeader Header, IReadOnlyList<long> Ids);

/// <summary>A part of a snapshot, in order.</summary>
/// <param name="Header">Where and when it was begun; the revision is that of the state in it.</param>
/// <param name="Data">The bytes. Yours to keep.</param>
/// <param name="RemainingBytes">
/// About how many are still to come, at least 1 before the last part, whose number is 0.
/// </param>
public sealed record SnapshotPart(ResponseHeader Header, ReadOnlyMemory<byte> Data, long RemainingBytes);

/// <summary>A hash of one node's replicated state.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Hash">The hash: the same on every member that has applied as much.</param>
/// <param name="AppliedIndex">
/// The last log entry that it reflects. Only hashes of the same index can be compared.
/// </param>
public sealed record StateHashResult(ResponseHeader Header, ulong Hash, ulong AppliedIndex);

/// <summary>A hash of what can be read at a revision, on one node.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="Hash">The hash: the same on every member for the same two revisions.</param>
/// <param name="Revision">The revision it is of.</param>
/// <param name="CompactedRevision">The last compaction; the events before it are not in the hash.</param>
public sealed record KeyspaceHashResult(ResponseHeader Header, ulong Hash, long Revision, long CompactedRevision);

/// <summary>The result of defragmenting a store's file.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="MovedPages">Pages that changed their place.</param>
/// <param name="StoreBytes">Length of the file now, in bytes.</param>
public sealed record DefragmentResult(ResponseHeader Header, long MovedPages, long StoreBytes)
{
    /// <summary>Why compacted data or free space may remain in the file, and what to do; null for neither.</summary>
    public string? Warning { get; init; }
}

/// <summary>A member of the cluster, as the replicated configuration has it.</summary>
/// <param name="Id">Assigned by the cluster, never used twice.</param>
/// <param name="Name">The node's configured name.</param>
/// <param name="RaftAddress">Where its peers reach it: <c>host:port</c> of its remoting.</param>
/// <param name="ClientUrls">Where clients reach it.</param>
/// <param name="IsLearner">Whether it receives the log without a vote.</param>
public sealed record Member(ulong Id, string Name, string RaftAddress, IReadOnlyList<string> ClientUrls, bool IsLearner)
{
    /// <summary>
    /// <c>http</c> or <c>https</c> if it was added or updated with such a URL; otherwise null. etcd's member list shows
    /// it. It does not change how peers connect.
    /// </summary>
    public string? PeerUrlScheme { get; init; }

    /// <summary>
    /// Its zone (<c>harmony.cluster.zone</c>); null if it has none, or if the responding node has not learned it.
    /// </summary>
    public string? Zone { get; init; }
}

/// <summary>A change of the members that was made.</summary>
/// <param name="Header">Where and when.</param>
/// <param name="MemberId">The member it is about.</param>
/// <param name="Members">The members after it.</param>
public sealed record MemberChangeResult(ResponseHeader Header, ulong MemberId, IReadOnlyList<Member> Members);

/// <summary>What a node knows of itself.</summary>
public sealed record NodeStatus
{
    /// <summary>The cluster, member, applied revision and term. Cluster and member are 0 before bootstrap.</summary>
    public required ResponseHeader Header { get; init; }

    /// <summary>The node's configured name.</summary>
    public required string Name { get; init; }

    /// <summary><c>Blank</c>, <c>Follower</c>, <c>Candidate</c> or <c>Leader</c>.</summary>
    public required string Role { get; init; }

    /// <summary>The leader's member id, 0 when none is known.</summary>
    public required ulong Leader { get; init; }

    /// <summary>Index of the last log entry.</summary>
    public required ulong RaftIndex { get; init; }

    /// <summary>Index of the last entry known to be committed.</summary>
    public required ulong CommitIndex { get; init; }

    /// <summary>Index of the last entry applied to the store.</summary>
    public required ulong AppliedIndex { get; init; }

    /// <summary>
    /// Whether the node's disk is full. It then rejects writes and transfers leadership until there is space.
    /// </summary>
    /// <remarks>Over the network, a NOSPACE alarm that was raised for this node by request looks the same.</remarks>
    public bool IsDiskFull { get; init; }

    /// <summary>The alarms of all members, as far as this node has applied them, and its own.</summary>
    public IReadOnlyList<Alarm> Alarms { get; init; } = [];

    /// <summary>
    /// What is damaged in this node's store and the next step, as text for an operator; null if no damage is known.
    /// </summary>
    public string? Damage { get; init; }

    /// <summary>How many nodes' mirrors this member feeds now.</summary>
    public int MirrorFeeds { get; init; }

    /// <summary>The bytes that it has sent to mirrors since it started.</summary>
    public long MirrorBytesSent { get; init; }

    /// <summary>Length of the store's file, in bytes.</summary>
    public required long StoreBytes { get; init; }

    /// <summary>The part of it that holds live pages, in bytes.</summary>
    public required long StoreBytesInUse { get; init; }

    /// <summary>
    /// The replicated cluster version, as far as this node has applied the log; 0 if it does not say.
    /// </summary>
    public int ClusterVersion { get; init; }

    /// <summary>The newest cluster version that this node supports; 0 if it does not say.</summary>
    public int SupportedClusterVersion { get; init; }

    /// <summary>The members of the cluster; empty before bootstrap.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    /// <summary>
    /// The leader's report on each member, itself included. It is renewed twice a second and sent to the followers.
    /// Empty while this node knows no leader or has no report from it.
    /// </summary>
    public IReadOnlyList<MemberProgress> MemberProgress { get; init; } = [];
}
