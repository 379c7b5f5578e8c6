namespace HarmonyDB.Client;

/// <summary>
/// The database as its users see it. The same in every node of a cluster; a request may be given to any of them.
/// </summary>
/// <remarks>
/// Writes through a node belong to that node's session. When a leader fails or is silent, they are retried with the
/// next one until their deadline, are applied once, and get their first result. Thread-safe. Memory that is passed in
/// is copied before a method returns its task. Every failure is a <see cref="HarmonyException"/>, whose
/// <see cref="HarmonyException.MayHaveHappened"/> says whether a write may have taken effect. A cancellation token only
/// ends the wait: a cancelled write may or may not have happened. <c>HarmonyDb</c> is a node in this process; a client
/// of remote nodes has the same methods. Besides the exceptions that it names, any method may fail with a
/// <see cref="NodeStoppedException"/> or a <see cref="TooManyRequestsException"/> (nothing happened; retry shortly). A
/// write may also fail with a <see cref="DiskSpaceException"/> or a <see cref="CorruptClusterException"/>; nothing
/// happened then either.
/// <para>After an <see cref="OutcomeUnknownException"/>, a new call is a new request and may apply the write a second
/// time. The node's own retries within one call's deadline are applied once, so the safe way to retry is a longer
/// <see cref="WithTimeout"/>. Without a session, as over the network, a write that may have happened is never retried.
/// A transaction that first compares the revision of a key that it changes (<see cref="TxnCompare.ModRevision"/>) is
/// safe to retry there too: if it has been applied, the comparison fails.</para>
/// </remarks>
public interface IHarmonyDb
{
    /// <summary>Stores a value under a key.</summary>
    /// <returns>
    /// After the write is committed by a quorum, flushed there, and applied on the leader or on the member that took
    /// it. It survives the loss of a minority, and every later linearizable read sees it.
    /// </returns>
    /// <exception cref="InvalidRequestException">The key is empty, or key or value is over its limit.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="LeaseException">The lease does not exist; nothing was written.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// A leader received it and did not respond before the deadline: it may or may not have been applied.
    /// </exception>
    Task<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key, or all keys of a range.</summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    Task<DeleteRangeResult> DeleteRangeAsync(DeleteRangeRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Compares keys, and does one thing or another, in one step. Linearizable, also when it writes nothing, unless all
    /// it can do are reads with another <see cref="RangeRequest.Consistency"/>.
    /// </summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <exception cref="InvalidRequestException">
    /// A key is empty or too long, a key would be written twice, or there are too many operations. Nothing happened.
    /// </exception>
    /// <exception cref="CompactedRevisionException">
    /// It reads at a revision that is compacted. Nothing happened.
    /// </exception>
    /// <exception cref="FutureRevisionException">
    /// It reads at a revision that is still to come. Nothing happened.
    /// </exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader failed or did not respond in time: it may or may not have been applied. Also thrown if it was
    /// applied, but its result is too large to hold or to forward from the leader.
    /// </exception>
    Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Discards the history before a revision. Reads and watches at older revisions are rejected from then on. The
    /// newest version of each key is kept.
    /// </summary>
    /// <returns>
    /// After it is committed, and with <see cref="CompactRequest.Physical"/> after all of it is taken out of the store.
    /// </returns>
    /// <exception cref="CompactedRevisionException">That revision, or a later one, was compacted before.</exception>
    /// <exception cref="FutureRevisionException">That revision is still to come.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader failed or did not respond in time: it may or may not have been applied. Also thrown if it was
    /// applied, but the wait for <see cref="CompactRequest.Physical"/> failed; later writes then free the space. An
    /// in-process node says so in the message. Over the network, retry: <see cref="CompactedRevisionException"/> means
    /// that it was applied.
    /// </exception>
    Task<CompactResult> CompactAsync(CompactRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a key, or the keys of a range. Linearizable unless <see cref="RangeRequest.Consistency"/> says otherwise.
    /// </summary>
    /// <exception cref="CompactedRevisionException">It asks for a revision that is compacted.</exception>
    /// <exception cref="FutureRevisionException">
    /// It asks for a revision that is still to come, or that this node has not applied yet.
    /// </exception>
    /// <exception cref="InvalidRequestException">The request contradicts itself.</exception>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    /// <exception cref="TooManyRequestsException">Too many requests or reads are in progress on this node.</exception>
    Task<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a key in place, on the caller's thread, without copying. It allocates nothing unless it has to wait, which
    /// a serializable read and a lease read on the leader (<c>harmony.raft.lease-reads</c>) do not, and a local read
    /// seldom does. A database in another process reads with a copy.
    /// </summary>
    /// <typeparam name="TState">The state that is passed to the reader.</typeparam>
    /// <typeparam name="TResult">The reader's result.</typeparam>
    /// <param name="key">The key; at least 1 byte. Unchanged until the read is done.</param>
    /// <param name="state">Handed through to the reader.</param>
    /// <param name="read">
    /// Makes something of the key. Runs on the caller's thread, or on one of the pool if there was something to wait
    /// for.
    /// </param>
    /// <param name="consistency">The read's consistency level.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    ValueTask<TResult> ReadAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range in place, in key order and at one revision, until the reader stops. Like <see cref="ReadAsync"/>,
    /// it runs on the caller's thread, without copying or allocating per key.
    /// </summary>
    /// <remarks>
    /// The store pins the pages of that revision until the last key is read, and grows meanwhile; use
    /// <see cref="ScanPagesAsync"/> for long work. After an exception, discard what the reader has received. A database
    /// in another process reads with copies, one page at a time.
    /// </remarks>
    /// <typeparam name="TState">The state that is passed to the reader.</typeparam>
    /// <param name="key">The first key of the range; at least 1 byte. Unchanged until the read is done.</param>
    /// <param name="rangeEnd">
    /// As in <see cref="DeleteRangeRequest"/>; <see cref="RangeEnd"/> computes it for a prefix. It must not change
    /// until the read is done.
    /// </param>
    /// <param name="state">Handed through to the reader, the same each time.</param>
    /// <param name="read">
    /// Gets each key, and says whether it wants the next one. Runs where that of <see cref="ReadAsync"/> does.
    /// </param>
    /// <param name="consistency">The read's consistency level.</param>
    /// <param name="cancellationToken">Cancels the wait, or ends the read between two keys.</param>
    /// <returns>The revision that was read: a watch from the next one on misses nothing.</returns>
    /// <exception cref="InvalidRequestException">The key is empty.</exception>
    /// <exception cref="CompactedRevisionException">
    /// Only where pages are read: the revision was compacted meanwhile. Begin again.
    /// </exception>
    /// <exception cref="RequestTimeoutException">
    /// Leadership could not be confirmed before the deadline, or the node is rebuilding its store.
    /// </exception>
    /// <exception cref="TooManyRequestsException">Too many requests or reads are in progress on this node.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    ValueTask<long> ReadRangeAsync<TState>(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> rangeEnd,
        TState state,
        KeyReader<TState, bool> read,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range of any size, page by page, all of it as it was at one revision. One page is in memory at a time.
    /// </summary>
    /// <param name="request">What to read. An invalid request throws when the first page is requested.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    /// <exception cref="CompactedRevisionException">
    /// Its revision is compacted, or became so meanwhile without <see cref="ScanRequest.ContinueAfterCompaction"/>.
    /// </exception>
    /// <exception cref="FutureRevisionException">
    /// It asks for a revision that is still to come, or that the node has not applied yet.
    /// </exception>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    IAsyncEnumerable<ScanPage> ScanPagesAsync(ScanRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// The same database with another deadline for each request, instead of <c>harmony.limits.request-timeout</c>;
    /// watches have none. Cheap, and nothing to dispose.
    /// </summary>
    /// <param name="timeout">
    /// The timeout of each request: over 0, at most a day. Each method says how it fails on a timeout.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is out of its range.</exception>
    IHarmonyDb WithTimeout(TimeSpan timeout);

    /// <summary>
    /// Creates a lease: keys that are put with its id are deleted when it ends. It ends when it is revoked, or when its
    /// time to live has passed since it was granted or last renewed: never before, whichever leaders fall, and for each
    /// failover later by <c>harmony.leases.checkpoint-interval</c> and the failover at most.
    /// </summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <exception cref="LeaseException">A lease with this id exists, or the time to live is too long.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// It may or may not have been created; it expires unless it is renewed.
    /// </exception>
    Task<LeaseResult> GrantLeaseAsync(GrantLeaseRequest request, CancellationToken cancellationToken = default);

    /// <summary>Ends a lease, and deletes every key attached to it, in one revision.</summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <exception cref="LeaseException">There is no such lease.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader failed or did not respond in time: it may or may not have been applied.
    /// </exception>
    Task<RevokeLeaseResult> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>Gives a lease its whole time to live again.</summary>
    /// <returns>After a leader has proved since the call that it leads, and every later one will know of it.</returns>
    /// <exception cref="LeaseException">There is no such lease, any more.</exception>
    /// <exception cref="RequestTimeoutException">
    /// No leader could confirm it before the deadline. It may have been renewed: asking again does no harm.
    /// </exception>
    Task<LeaseResult> KeepAliveAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>A lease's remaining time, according to the leader.</summary>
    /// <exception cref="LeaseException">There is no such lease.</exception>
    /// <exception cref="RequestTimeoutException">No leader could confirm it before the deadline.</exception>
    Task<TimeToLiveResult> TimeToLiveAsync(TimeToLiveRequest request, CancellationToken cancellationToken = default);

    /// <summary>All leases there are. Linearizable.</summary>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    Task<LeasesResult> LeasesAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches a key or a range. The first response says that the watch is created and from where on; then come the
    /// events, each once, in order, none left out, those of one revision together. It ends only when it is cancelled,
    /// or by an exception.
    /// </summary>
    /// <remarks>
    /// It reports what this node has applied, so it continues across leader changes. A slow reader delays no other and
    /// takes bounded memory: it reads the history at its own pace. To resume on another node, watch there from
    /// <see cref="WatchResponse.ResumeFrom"/> of the last response.
    /// <para>It begins when it is enumerated, and each enumeration is a separate watch. Every change after the first
    /// response is reported. To miss nothing before that, set <see cref="WatchRequest.StartRevision"/>.</para>
    /// </remarks>
    /// <param name="request">What to watch.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="InvalidRequestException">The key is empty, or the start revision negative.</exception>
    /// <exception cref="CompactedRevisionException">
    /// The next events are compacted. Read the keys again and watch from that read's revision plus 1.
    /// </exception>
    /// <exception cref="RequestTimeoutException">
    /// The node has begun to rebuild its store. Resume on this or another node. In an embedded node, a new watch waits
    /// until it can start.
    /// </exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled, or it delays the stop of the host.</exception>
    IAsyncEnumerable<WatchResponse> WatchAsync(WatchRequest request, CancellationToken cancellationToken = default);

    /// <summary>What this node knows of itself and of its cluster. Never waits for other nodes.</summary>
    /// <exception cref="RequestTimeoutException">
    /// The node is reopening its data directory to rebuild its store.
    /// </exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    Task<NodeStatus> StatusAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// The alarms of all members. A member whose disk is full, or whose state has diverged, raises and clears an alarm
    /// itself. Such an alarm does not restrict the other members.
    /// </summary>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    Task<AlarmsResult> AlarmsAsync(CancellationToken cancellationToken = default);

    /// <summary>Raises an alarm. Until it is disarmed, all members reject what its kind forbids.</summary>
    /// <param name="alarm">
    /// The alarm's kind and member. Neither the condition nor the member's existence is checked.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The alarm.</returns>
    /// <exception cref="InvalidRequestException">There is no such kind of alarm.</exception>
    /// <exception cref="TooManyRequestsException">There are 256 alarms already.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader failed or did not respond in time: it may or may not have been applied. It is safe to retry.
    /// </exception>
    Task<AlarmsResult> RaiseAlarmAsync(Alarm alarm, CancellationToken cancellationToken = default);

    /// <summary>
    /// Clears an alarm, however it was raised. A member raises its own alarm again shortly if the cause persists.
    /// </summary>
    /// <param name="alarm">Which.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The alarm, or none if it was not raised.</returns>
    /// <inheritdoc cref="RaiseAlarmAsync" path="/exception"/>
    Task<AlarmsResult> DisarmAsync(Alarm alarm, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds a member, at first as a learner. Then start a node with an empty data directory, <c>harmony.cluster.join =
    /// on</c> and this raft address.
    /// </summary>
    /// <returns>After the change is committed.</returns>
    /// <exception cref="MembershipException">
    /// The change is rejected; the reason says why, and nothing happened.
    /// </exception>
    /// <exception cref="RequestTimeoutException">No leader took it before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader failed or did not respond in time: it may or may not have been applied.
    /// </exception>
    Task<MemberChangeResult> AddMemberAsync(AddMemberRequest request, CancellationToken cancellationToken = default);

    /// <summary>Makes a learner that has caught up a voter.</summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> PromoteMemberAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Promotes a caught-up learner and removes a member in one change (joint consensus, Raft paper, section 6). Doing
    /// it in two changes needs a larger quorum in between.
    /// </summary>
    /// <param name="memberId">The member that leaves.</param>
    /// <param name="successorId">The learner.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> ReplaceMemberAsync(
        ulong memberId, ulong successorId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes a member permanently. Its id is never reused, and its node stops when it learns of the removal.
    /// </summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> RemoveMemberAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>Changes where a member's peers reach it. Learner or voter, it stays what it is.</summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> UpdateMemberAsync(
        ulong memberId, string raftAddress, CancellationToken cancellationToken = default);

    /// <summary>Transfers leadership to another voter. Call it on the leader.</summary>
    /// <param name="memberId">The voter that is to lead; 0 for whichever takes over soonest.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>After the other leads.</returns>
    /// <exception cref="MembershipException">
    /// This node does not lead, the target cannot, or it did not take over in time.
    /// </exception>
    Task MoveLeaderAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams a consistent snapshot of this node's applied state, from which <c>harmony snapshot restore</c> creates a
    /// new cluster. It ends with a SHA-256, so a truncated or corrupt copy is rejected.
    /// </summary>
    /// <remarks>
    /// Chunks are produced on demand, at most a few hundred KiB ahead, while the store pins that state's pages. The
    /// stream fails if it is not read for <c>harmony.snapshot.pin-timeout</c>. It has every acknowledged write, so
    /// it needs a quorum.
    /// </remarks>
    /// <param name="cancellationToken">Ends it; what came by then is no snapshot.</param>
    /// <exception cref="TooManyRequestsException">
    /// Too many snapshots or hashes are in progress on this node.
    /// </exception>
    /// <exception cref="NodeTimeoutException">
    /// Nothing was taken for too long: what came by then is no snapshot.
    /// </exception>
    /// <exception cref="RequestTimeoutException">
    /// The node has no quorum, or is rebuilding its store; discard the chunks received so far.
    /// </exception>
    /// <exception cref="NodeStoppedException">
    /// The node stops or has stopped: what came by then is no snapshot.
    /// </exception>
    IAsyncEnumerable<SnapshotPart> SnapshotAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// The hash of this node's replicated state, including keys and leases. It is updated with each write, so the
    /// request is cheap.
    /// </summary>
    /// <exception cref="RequestTimeoutException">The node is rebuilding its store.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    Task<StateHashResult> HashAsync(CancellationToken cancellationToken = default);

    /// <summary>The hash of what this node can read at a revision: keys and events. It reads all of them.</summary>
    /// <param name="revision">The revision; 0 for the newest. The node waits for it as for a snapshot.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="CompactedRevisionException">That revision is compacted.</exception>
    /// <exception cref="FutureRevisionException">
    /// That revision is still to come, or this node could not catch up with it.
    /// </exception>
    /// <exception cref="TooManyRequestsException">
    /// Too many snapshots or hashes are in progress on this node.
    /// </exception>
    /// <exception cref="RequestTimeoutException">The node is rebuilding its store.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    Task<KeyspaceHashResult> HashKeyspaceAsync(long revision, CancellationToken cancellationToken = default);

    /// <summary>
    /// Shrinks this node's store file by moving pages from its end into free pages and truncating it. The node keeps
    /// serving, and writes wait for one small step at a time. Free pages are reused even without this. It also
    /// erases deleted data from the store, and deletes the log that no live follower and no archive needs.
    /// </summary>
    /// <returns>Completes when the file is as small as possible, or as open readers allow.</returns>
    /// <exception cref="DiskSpaceException">The disk is full: even moving pages takes some space.</exception>
    /// <exception cref="NodeTimeoutException">The disk did not respond within a minute.</exception>
    /// <exception cref="RequestTimeoutException">The node is rebuilding its store.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    Task<DefragmentResult> DefragmentAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Raises the cluster version to the newest that all members support, even if <c>harmony.cluster.auto-upgrade</c>
    /// is off. Afterwards no member can go back to an older release. Calling it again does no harm.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait; the version may still rise.</param>
    /// <returns>The cluster version, once the change is committed.</returns>
    /// <exception cref="ClusterVersionException">A member is too old, or is down. Nothing happened.</exception>
    /// <exception cref="RequestTimeoutException">No leader took it before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The leader failed meanwhile: the version may have risen.</exception>
    /// <exception cref="NotSupportedException">This implementation does not offer it.</exception>
    Task<int> FinalizeUpgradeAsync(CancellationToken cancellationToken = default);

    /// <summary>The event streams of a journal, with this instance's timeout for each request.</summary>
    /// <param name="journal">At most 64 bytes of UTF-8. A database holds up to 1,024 journals.</param>
    /// <exception cref="InvalidRequestException">The name is too long, or is not valid Unicode.</exception>
    /// <exception cref="NotSupportedException">This implementation does not offer them.</exception>
    IEventStreams Streams(string journal = "");
}
