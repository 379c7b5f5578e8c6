namespace HarmonyDB.Client;

/// <summary>Stores a value under a key.</summary>
/// <param name="Key">1 byte to <c>harmony.limits.max-key-bytes</c>.</param>
/// <param name="Value">0 bytes to <c>harmony.limits.max-request-bytes</c>, key included.</param>
public sealed record PutRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value) : TxnOperation
{
    /// <summary>Whether the result includes the previous value.</summary>
    public bool PreviousKeyValue { get; init; }

    /// <summary>
    /// The lease to attach the key to, which deletes it when it ends; 0 for none. Whatever the key was attached to
    /// before, it is not any more.
    /// </summary>
    public long Lease { get; init; }

    /// <summary>
    /// Keeps the value that the key has; <c>Value</c> must be empty. Rejected if there is no such key.
    /// </summary>
    public bool IgnoreValue { get; init; }

    /// <summary>Keeps the lease that the key has; <c>Lease</c> must be 0. Rejected if there is no such key.</summary>
    public bool IgnoreLease { get; init; }

    /// <summary>
    /// Promises that the memory of <c>Key</c> and <c>Value</c> is never modified again, even after the call completes,
    /// so an in-process node need not copy it. Breaking the promise may store the modified bytes.
    /// </summary>
    public bool IsImmutable { get; init; }
}

/// <summary>Deletes a key or a range.</summary>
/// <param name="Key">The key, or the first key of the range.</param>
/// <param name="RangeEnd">
/// As in etcd: empty for the single key; the exclusive end of the range; or a single zero byte for "to the last key".
/// </param>
public sealed record DeleteRangeRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd = default)
    : TxnOperation
{
    /// <summary>Whether the result includes the deleted keys and values.</summary>
    public bool PreviousKeyValues { get; init; }
}

/// <summary>Reads a key or a range.</summary>
/// <param name="Key">The key, or the first key of the range.</param>
/// <param name="RangeEnd">As in <see cref="DeleteRangeRequest"/>.</param>
public sealed record RangeRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd = default) : TxnOperation
{
    /// <summary>Most keys to return; 0 for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>
    /// The read's consistency level. A transaction that writes ignores it; one that only reads is as strict as its
    /// strictest read.
    /// </summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>
    /// Reads what this node has applied, without asking the leader: fast, works without a quorum, may be stale. The
    /// short form of <see cref="ReadConsistency.Serializable"/> for <see cref="Consistency"/>.
    /// </summary>
    public bool Serializable
    {
        get => Consistency == ReadConsistency.Serializable;
        init =>
            Consistency = value ? ReadConsistency.Serializable
                : Consistency == ReadConsistency.Serializable ? ReadConsistency.Linearizable
                : Consistency;
    }

    /// <summary>
    /// Reads the keys as they were at this revision; 0 for the newest. It must not be compacted, and not be beyond the
    /// newest revision that the node has applied when it reads.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>
    /// Leaves out keys last changed before this revision; 0 for none. As in etcd the count is of all keys of the range
    /// nevertheless.
    /// </summary>
    public long MinModRevision { get; init; }

    /// <summary>Leaves out keys last changed after this revision; 0 for none.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Leaves out keys created before this revision; 0 for none.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Leaves out keys created after this revision; 0 for none.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>
    /// The order of the result. <see cref="RangeSortOrder.None"/> is ascending, but with a limit it is only the first
    /// keys of the range, in key order, that are sorted by another target, as in etcd.
    /// </summary>
    public RangeSortOrder SortOrder { get; init; }

    /// <summary>The field to sort by. Ties are in key order.</summary>
    public RangeSortTarget SortTarget { get; init; }

    /// <summary>Leaves values out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Returns only the count.</summary>
    public bool CountOnly { get; init; }

    /// <summary>
    /// Stops reading at the limit; <see cref="RangeResult.Count"/> is then the number of keys returned. Applies only to
    /// reads in key order without filters. Other reads, and transactions, still count all keys.
    /// </summary>
    public bool WithoutCount { get; init; }

    /// <summary>Whether it reads one key, and its caller does not look at the response's header.</summary>
    internal bool HidesRevision { get; init; }

    /// <summary>What else its caller will probably read; null for nothing. Transactions ignore it.</summary>
    internal ReadAhead? Ahead { get; init; }

    /// <summary>
    /// The budget that the result's memory is charged to, or null. Only an in-process node charges it, and not for the
    /// reads of a transaction that writes.
    /// </summary>
    internal AnswerShare? Share { get; init; }
}

/// <summary>The order of a read's result.</summary>
public enum RangeSortOrder
{
    /// <summary>The default order: ascending.</summary>
    None,

    /// <summary>From the smallest.</summary>
    Ascend,

    /// <summary>From the largest.</summary>
    Descend,
}

/// <summary>What a read's result is sorted by.</summary>
public enum RangeSortTarget
{
    /// <summary>The key.</summary>
    Key,

    /// <summary>The number of changes since the key came into being.</summary>
    Version,

    /// <summary>The revision at which the key came into being.</summary>
    Create,

    /// <summary>The revision of its last change.</summary>
    Mod,

    /// <summary>The value.</summary>
    Value,
}

/// <summary>Lets the history before a revision go.</summary>
/// <param name="Revision">
/// The oldest revision that can still be read afterwards: above that of any compaction before, at most the newest.
/// </param>
public sealed record CompactRequest(long Revision)
{
    /// <summary>
    /// Whether to wait until the compacted data is removed from the store. Otherwise later writes remove it gradually.
    /// </summary>
    /// <remarks>
    /// If the entries of a dropped collection or index are still being deleted, it waits for that, and throws
    /// <see cref="InvalidRequestException"/>: the revision is too old to erase them.
    /// </remarks>
    public bool Physical { get; init; }
}

/// <summary>Creates a lease.</summary>
/// <param name="TimeToLive">
/// How long it lives unless it is renewed, in whole seconds, rounded up; at least 1.5 election timeouts, which shorter
/// ones are raised to, and at most 9,000,000,000 s.
/// </param>
public sealed record GrantLeaseRequest(TimeSpan TimeToLive)
{
    /// <summary>Its id; 0 for one that the node chooses at random.</summary>
    public long Id { get; init; }
}

/// <summary>Requests a lease's remaining time.</summary>
/// <param name="Id">The lease.</param>
public sealed record TimeToLiveRequest(long Id)
{
    /// <summary>Whether the result names the keys attached to it.</summary>
    public bool Keys { get; init; }

    /// <summary>
    /// The budget share that these keys are charged to; null for none. Only a node in this process charges it.
    /// </summary>
    internal AnswerShare? Share { get; init; }
}

/// <summary>
/// Gives a lease its whole time to live again: <see cref="IHarmonyDb.KeepAliveAsync"/> as a message to a
/// <c>HarmonyDbActor</c>.
/// </summary>
/// <param name="Id">The lease.</param>
public sealed record KeepAliveRequest(long Id);

/// <summary>
/// Ends a lease, and deletes every key attached to it: <see cref="IHarmonyDb.RevokeLeaseAsync"/> as a message to a
/// <c>HarmonyDbActor</c>.
/// </summary>
/// <param name="Id">The lease.</param>
public sealed record RevokeLeaseRequest(long Id);

/// <summary>Adds a member.</summary>
/// <param name="RaftAddress">
/// <c>host:port</c> at which its remoting will listen, written exactly as its own configuration has it. A leading
/// <c>http://</c> or <c>https://</c> becomes <see cref="Member.PeerUrlScheme"/>.
/// </param>
public sealed record AddMemberRequest(string RaftAddress)
{
    /// <summary>
    /// Whether it stays a learner until it is promoted explicitly; otherwise the leader promotes it once it has caught
    /// up.
    /// </summary>
    public bool IsLearner { get; init; }
}
