namespace HarmonyDB.Client;

/// <summary>The database as its users see it. The same in every node of a cluster; a request may be given to any of them.</summary>
/// <remarks>
/// Writes through a node itself are requests of that node's session: when a leader falls, or is silent, they are given to the next one until their deadline, are carried out once, and get
/// their first answer. Safe for use from any thread. Memory passed in is copied before a method returns its task. Every failure is a
/// <see cref="HarmonyException"/>, whose <see cref="HarmonyException.MayHaveHappened"/> says whether a write may have taken effect.
/// A cancellation token gives up waiting: a write that was on its way may happen all the same. <c>HarmonyDb</c> is a node in this process; a client of nodes
/// elsewhere has the same methods. Besides what each method names, any may fail with a <see cref="NodeStoppedException"/>, a <see cref="TooManyRequestsException"/> (nothing happened; again in a
/// moment), and for writes with a <see cref="DiskSpaceException"/> or <see cref="CorruptClusterException"/>; nothing happened then, either. A cancelled write may or may not have happened.
/// <para>
/// After an <see cref="OutcomeUnknownException"/> a new call is a new request, and may be the second to happen. What the node itself repeats within the deadline of one call is carried out
/// once: so the safe way to retry is to let it, with a longer <see cref="WithTimeout"/>. Without a session, as over the network, nothing is repeated that may have happened. Safe there, too, is a
/// transaction that first compares the revision of a key that it changes (<see cref="TxnCompare.ModRevision"/>): sent again after it happened, it finds another one.
/// </para>
/// </remarks>
public interface IHarmonyDb
{
    /// <summary>Stores a value under a key.</summary>
    /// <returns>After the write is committed by a quorum, flushed there, and applied on the leader: it survives the loss of a minority.</returns>
    /// <exception cref="InvalidRequestException">The key is empty, or key or value is over its limit.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="LeaseException">The lease it names is not there; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">A leader had it, and there was no answer before the deadline: it may or may not have happened.</exception>
    Task<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key, or all keys of a range.</summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <inheritdoc cref="PutAsync" path="/exception"/>
    Task<DeleteRangeResult> DeleteRangeAsync(DeleteRangeRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Compares keys, and does one thing or another, in one step. Linearizable, also when it writes nothing, unless all it can do are reads with another <see cref="RangeRequest.Consistency"/>.
    /// </summary>
    /// <returns>After all it wrote is committed by a quorum, flushed there, and applied on the leader.</returns>
    /// <exception cref="InvalidRequestException">A key is empty or too long, a key would be written twice, or there are too many operations. Nothing happened.</exception>
    /// <exception cref="CompactedRevisionException">It reads at a revision that is compacted. Nothing happened.</exception>
    /// <exception cref="FutureRevisionException">It reads at a revision that is still to come. Nothing happened.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader that had it fell, or did not answer in time: it may or may not have happened. Or it happened and its answer is too large to be held, or to travel from the leader.
    /// </exception>
    Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lets the history before a revision go: reads at older revisions and watches from them are refused from then on. The newest version of a key is never lost.
    /// </summary>
    /// <returns>After it is committed, and with <see cref="CompactRequest.Physical"/> after all of it is taken out of the store.</returns>
    /// <exception cref="CompactedRevisionException">That revision, or a later one, was compacted before.</exception>
    /// <exception cref="FutureRevisionException">That revision is still to come.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The leader that had it fell, or did not answer in time: it may or may not have happened. Or it happened, and the wait for <see cref="CompactRequest.Physical"/> failed: the rest is
    /// done by later writes. The message of a node in this process says so; over the network, ask again: <see cref="CompactedRevisionException"/> says that it happened.
    /// </exception>
    Task<CompactResult> CompactAsync(CompactRequest request, CancellationToken cancellationToken = default);

    /// <summary>Reads a key, or the keys of a range. Linearizable unless <see cref="RangeRequest.Consistency"/> says otherwise.</summary>
    /// <exception cref="CompactedRevisionException">It asks for a revision that is compacted.</exception>
    /// <exception cref="FutureRevisionException">It asks for a revision that is still to come, or that this node has not applied yet.</exception>
    /// <exception cref="InvalidRequestException">The request contradicts itself.</exception>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    /// <exception cref="TooManyRequestsException">Too many requests or reads are under way on this node.</exception>
    Task<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a key where it lies: on the caller's thread, without a copy and, when nothing has to be waited for, without an allocation. Nothing has to be for a
    /// serializable read, nor on a leader with a lease (<c>harmony.raft.lease-reads</c>). A database that is not in this process reads with a copy.
    /// </summary>
    /// <typeparam name="TState">What is handed through to the reader.</typeparam>
    /// <typeparam name="TResult">What it makes of the key.</typeparam>
    /// <param name="key">The key; at least 1 byte. Unchanged until the read is done.</param>
    /// <param name="state">Handed through to the reader.</param>
    /// <param name="read">Makes something of the key. Runs on the caller's thread, or on one of the pool if there was something to wait for.</param>
    /// <param name="consistency">What the read may be.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    ValueTask<TResult> ReadAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the keys of a range where they lie, in key order and all as they were at one revision, until the reader has enough: as <see cref="ReadAsync"/> does it with one key, on the
    /// caller's thread, without a copy, and without an allocation for a key.
    /// </summary>
    /// <remarks>
    /// The store keeps the pages of that revision until the last key is read, so that it grows if this takes long: <see cref="ScanPagesAsync"/> is for long work. After an exception,
    /// what the reader was given is no answer. A database that is not in this process reads with copies, a page in memory at a time.
    /// </remarks>
    /// <typeparam name="TState">What is handed through to the reader.</typeparam>
    /// <param name="key">The first key of the range; at least 1 byte. Unchanged until the read is done.</param>
    /// <param name="rangeEnd">As in <see cref="DeleteRangeRequest"/>; <see cref="RangeEnd"/> makes it of a prefix. Unchanged until the read is done.</param>
    /// <param name="state">Handed through to the reader, the same each time.</param>
    /// <param name="read">Gets each key, and says whether it wants the next one. Runs where that of <see cref="ReadAsync"/> does.</param>
    /// <param name="consistency">What the read may be.</param>
    /// <param name="cancellationToken">Gives up waiting, and ends the read between two keys.</param>
    /// <returns>The revision that was read: a watch from the next one on misses nothing.</returns>
    /// <exception cref="InvalidRequestException">The key is empty.</exception>
    /// <exception cref="CompactedRevisionException">Only where pages are read: the revision was compacted meanwhile. Begin again.</exception>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline, or the node found its state wrong and makes it anew.</exception>
    /// <exception cref="TooManyRequestsException">Too many requests or reads are under way on this node.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    ValueTask<long> ReadRangeAsync<TState>(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> rangeEnd,
        TState state,
        KeyReader<TState, bool> read,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <summary>Reads a range of any size, page by page, all of it as it was at one revision. One page is in memory at a time.</summary>
    /// <param name="request">What to read. What is wrong with it is an exception when the first page is asked for.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    /// <exception cref="CompactedRevisionException">Its revision is compacted, or became so meanwhile: begin again.</exception>
    /// <exception cref="FutureRevisionException">It asks for a revision that is still to come, or that the node has not applied yet.</exception>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    IAsyncEnumerable<ScanPage> ScanPagesAsync(ScanRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// The same database with another deadline for each request, instead of <c>harmony.limits.request-timeout</c>; watches have none. Cheap, and nothing to dispose.
    /// </summary>
    /// <param name="timeout">How long a request may take: over 0, at most a day. What is not answered by then fails, as each method says.</param>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is out of its range.</exception>
    IHarmonyDb WithTimeout(TimeSpan timeout);

    /// <summary>
    /// Creates a lease: keys that are put with its id are deleted when it ends. It ends when it is revoked, or when its time to live has passed since it was granted or
    /// last renewed: never before, whichever leaders fall, and for each failover later by
    /// <c>harmony.leases.checkpoint-interval</c> and the failover at most.
    /// </summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <exception cref="LeaseException">A lease with this id exists, or the time to live is too long.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">It may or may not have been created; it ends by itself if nobody renews it.</exception>
    Task<LeaseResult> GrantLeaseAsync(GrantLeaseRequest request, CancellationToken cancellationToken = default);

    /// <summary>Ends a lease, and deletes every key attached to it, in one revision.</summary>
    /// <inheritdoc cref="PutAsync" path="/returns"/>
    /// <exception cref="LeaseException">There is no such lease.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The leader that had it fell, or did not answer in time: it may or may not have happened.</exception>
    Task<RevokeLeaseResult> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>Gives a lease its whole time to live again.</summary>
    /// <returns>After a leader has proved since the call that it leads, and every later one will know of it.</returns>
    /// <exception cref="LeaseException">There is no such lease, any more.</exception>
    /// <exception cref="RequestTimeoutException">No leader could confirm it before the deadline. It may have been renewed: asking again does no harm.</exception>
    Task<LeaseResult> KeepAliveAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>What is left of a lease, as its leader counts.</summary>
    /// <exception cref="LeaseException">There is no such lease.</exception>
    /// <exception cref="RequestTimeoutException">No leader could confirm it before the deadline.</exception>
    Task<TimeToLiveResult> TimeToLiveAsync(TimeToLiveRequest request, CancellationToken cancellationToken = default);

    /// <summary>All leases there are. Linearizable.</summary>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    Task<LeasesResult> LeasesAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches a key or a range. The first response says that the watch is created and from where on; then come the events, each once, in order, none left out, those
    /// of one revision together. It ends only when it is cancelled, or by an exception.
    /// </summary>
    /// <remarks>
    /// It tells what this node has applied, so it goes on across changes of the leader. A reader that is slow holds nobody back and takes a bounded amount of memory: it
    /// reads the history at its own pace. To resume on another node, watch there from <see cref="WatchResponse.ResumeFrom"/> of the last response.
    /// <para>
    /// It begins when it is enumerated, and each enumeration is a watch of its own. What happens after the first response is told; to miss nothing before that, give a
    /// <see cref="WatchRequest.StartRevision"/>.
    /// </para>
    /// </remarks>
    /// <param name="request">What to watch.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="InvalidRequestException">The key is empty, or the start revision negative.</exception>
    /// <exception cref="CompactedRevisionException">The next events are compacted. Read the keys anew and watch from that read's revision plus 1.</exception>
    /// <exception cref="RequestTimeoutException">The node found its state wrong and makes it anew. Resume, there or elsewhere.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    IAsyncEnumerable<WatchResponse> WatchAsync(WatchRequest request, CancellationToken cancellationToken = default);

    /// <summary>What this node knows of itself and of its cluster. Never waits for other nodes.</summary>
    /// <exception cref="RequestTimeoutException">The node found its state wrong, and its data folder is closed for the moment, to be opened again.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    Task<NodeStatus> StatusAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// The alarms of all members. A member whose disk is full, or whose state is not that of the others, raises one of itself, and takes it back; such a one forbids the others
    /// nothing.
    /// </summary>
    /// <exception cref="RequestTimeoutException">Leadership could not be confirmed before the deadline.</exception>
    Task<AlarmsResult> AlarmsAsync(CancellationToken cancellationToken = default);

    /// <summary>Raises an alarm by request: until it is taken back all members refuse what its kind forbids.</summary>
    /// <param name="alarm">What, and of which member. It is not looked at whether it is so, nor whether there is such a member.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <returns>The alarm.</returns>
    /// <exception cref="InvalidRequestException">There is no such kind of alarm.</exception>
    /// <exception cref="TooManyRequestsException">There are 256 alarms already.</exception>
    /// <exception cref="RequestTimeoutException">No leader was found before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The leader that had it fell, or did not answer in time: it may or may not have happened. Asking again does no harm.</exception>
    Task<AlarmsResult> RaiseAlarmAsync(Alarm alarm, CancellationToken cancellationToken = default);

    /// <summary>Takes an alarm back, whoever raised it. What a member says of itself it says again after a moment, if it is still so.</summary>
    /// <param name="alarm">Which.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <returns>The alarm; none if it was not there.</returns>
    /// <inheritdoc cref="RaiseAlarmAsync" path="/exception"/>
    Task<AlarmsResult> DisarmAsync(Alarm alarm, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds a member, first as a learner. A node with a blank data folder, <c>harmony.cluster.join = on</c> and this raft address then becomes it.
    /// </summary>
    /// <returns>After the change is committed.</returns>
    /// <exception cref="MembershipException">The change is refused; the reason says why, and nothing happened.</exception>
    /// <exception cref="RequestTimeoutException">No leader took it before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The leader that had it fell, or did not answer in time: it may or may not have happened.</exception>
    Task<MemberChangeResult> AddMemberAsync(AddMemberRequest request, CancellationToken cancellationToken = default);

    /// <summary>Makes a learner that has caught up a voter.</summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> PromoteMemberAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>
    /// A learner that has caught up takes a member's place: it gets its vote as the other is removed for good, in one change (joint consensus, Raft paper, section 6). To add a voter
    /// and remove one after it needs a larger quorum in between.
    /// </summary>
    /// <param name="memberId">The member that leaves.</param>
    /// <param name="successorId">The learner.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> ReplaceMemberAsync(ulong memberId, ulong successorId, CancellationToken cancellationToken = default);

    /// <summary>Removes a member for good: its id is never given again, and its node stops when it learns of it.</summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> RemoveMemberAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>Changes where a member's peers reach it. Learner or voter, it stays what it is.</summary>
    /// <inheritdoc cref="AddMemberAsync" path="/returns"/>
    /// <inheritdoc cref="AddMemberAsync" path="/exception"/>
    Task<MemberChangeResult> UpdateMemberAsync(ulong memberId, string raftAddress, CancellationToken cancellationToken = default);

    /// <summary>Hands leadership over. Only the leader itself can be asked.</summary>
    /// <param name="memberId">The voter that is to lead; 0 for whichever takes over soonest.</param>
    /// <param name="cancellationToken">Gives up waiting.</param>
    /// <returns>After the other leads.</returns>
    /// <exception cref="MembershipException">This node does not lead, the target cannot, or it did not take over in time.</exception>
    Task MoveLeaderAsync(ulong memberId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Everything that this node has applied, part by part, as one consistent state: what <c>harmony snapshot restore</c> makes a new cluster of. It ends with the SHA-256 of all
    /// before it, so that what broke off or was damaged later is refused.
    /// </summary>
    /// <remarks>
    /// The parts are made as they are read, at most a few hundred KiB ahead. While it lasts the store keeps the pages of that state; a reader that takes nothing for
    /// <c>harmony.snapshot.pin-timeout</c> is given up. The state is this node's, which may lag behind its leader's.
    /// </remarks>
    /// <param name="cancellationToken">Ends it; what came by then is no snapshot.</param>
    /// <exception cref="TooManyRequestsException">Too many snapshots or hashes are under way on this node.</exception>
    /// <exception cref="NodeTimeoutException">Nothing was taken for too long: what came by then is no snapshot.</exception>
    /// <exception cref="RequestTimeoutException">The node found its state wrong and makes it anew: what came by then is no snapshot.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped: what came by then is no snapshot.</exception>
    IAsyncEnumerable<SnapshotPart> SnapshotAsync(CancellationToken cancellationToken = default);

    /// <summary>The hash of all that is replicated, keys and leases, as this node has it. It is kept up with each write, so asking costs nothing.</summary>
    /// <exception cref="RequestTimeoutException">The node found its state wrong and makes it anew.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    Task<StateHashResult> HashAsync(CancellationToken cancellationToken = default);

    /// <summary>The hash of what this node can read at a revision: keys and events. It reads all of them.</summary>
    /// <param name="revision">The revision; 0 for the newest that this node has applied.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="CompactedRevisionException">That revision is compacted.</exception>
    /// <exception cref="FutureRevisionException">That revision is still to come, or this node has not applied it yet.</exception>
    /// <exception cref="TooManyRequestsException">Too many snapshots or hashes are under way on this node.</exception>
    /// <exception cref="RequestTimeoutException">The node found its state wrong and makes it anew.</exception>
    /// <exception cref="NodeStoppedException">The node stops or has stopped.</exception>
    Task<KeyspaceHashResult> HashKeyspaceAsync(long revision, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes this node's store file shorter: moves pages from its end to free places, and gives the end back to the file system. The node goes on serving; what it applies waits
    /// for one small step at a time. The space inside the file is used again without it.
    /// </summary>
    /// <returns>When the file is as short as it gets, or as readers that are under way allow.</returns>
    /// <exception cref="DiskSpaceException">The disk is full: even moving pages takes some space.</exception>
    /// <exception cref="NodeTimeoutException">The disk did not answer within a minute.</exception>
    /// <exception cref="RequestTimeoutException">The node found its state wrong and makes it anew.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped.</exception>
    Task<DefragmentResult> DefragmentAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Raises the cluster version to the newest that all members support, even if <c>harmony.cluster.auto-upgrade</c>
    /// is off. Afterwards no member can go back to an older release. Calling it again does no harm.
    /// </summary>
    /// <param name="cancellationToken">Gives up waiting; the version may rise all the same.</param>
    /// <returns>The cluster version, once the change is committed.</returns>
    /// <exception cref="ClusterVersionException">A member is too old, or is down. Nothing happened.</exception>
    /// <exception cref="RequestTimeoutException">No leader took it before the deadline; nothing happened.</exception>
    /// <exception cref="OutcomeUnknownException">The leader failed meanwhile: the version may have risen.</exception>
    /// <exception cref="NotSupportedException">This implementation does not offer it.</exception>
    Task<int> FinalizeUpgradeAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} cannot finalize an upgrade.");

    /// <summary>The event streams of a journal, with this instance's timeout for each request.</summary>
    /// <param name="journal">At most 64 bytes of UTF-8. A database holds up to 1,024 journals.</param>
    /// <exception cref="InvalidRequestException">The name is too long, or is not valid Unicode.</exception>
    /// <exception cref="NotSupportedException">This implementation does not offer them.</exception>
    IEventStreams Streams(string journal = "") =>
        throw new NotSupportedException($"{GetType().Name} has no event streams.");
}
