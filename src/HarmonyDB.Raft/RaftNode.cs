using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Roles;

namespace HarmonyDB.Raft;

/// <summary>
/// One member of a Raft cluster (Raft paper, section 5): a deterministic state machine without clock, threads or I/O.
/// The host feeds it events (<see cref="Step"/>, <see cref="Tick"/>, <see cref="Propose"/>, <see cref="Persisted"/> …)
/// and executes its decisions (<see cref="TakeReady"/>). Not thread-safe. After an
/// <see cref="InvariantViolationException"/> it must not be used.
/// </summary>
public sealed partial class RaftNode
{
    private const ulong MaximumSkippedTerms = 1_000_000;

    private readonly ConfigurationHistory _configurations;
    private readonly Membership _membership;
    private readonly ApplyQueue _applyQueue;
    private readonly Dictionary<DropReason, long> _dropped = [];
    private RoleBehavior _behavior;
    private HardState _emittedHardState;
    private (Role Role, Term Term, MemberId Leader) _emittedRole;
    private ulong _readyNumber;
    private SnapshotMetadata? _snapshot;
    private bool _removalEmitted;
    private MemberId _leader;

    /// <summary>Starts a member from what is on its disk. It starts as a follower without a leader.</summary>
    /// <param name="options">Its settings.</param>
    /// <param name="restore">What is on its disk.</param>
    /// <param name="random">Its own source of randomness, not shared with other members.</param>
    /// <param name="now">The time on the monotonic clock that <see cref="Tick"/> will use.</param>
    /// <exception cref="ArgumentException">The settings cannot work.</exception>
    /// <exception cref="InvariantViolationException">
    /// The disk contradicts itself, for example lost entries that were committed (R41, R58).
    /// </exception>
    public RaftNode(RaftOptions options, RaftRestore restore, IRandomSource random, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(restore);
        ArgumentNullException.ThrowIfNull(random);
        options.Validate();
        Options = options;
        Log = new RaftLog(restore, options.MaximumTailBytes);
        Now = now;
        Term = restore.HardState.Term;
        Vote = restore.HardState.Vote;
        Random = random;
        MayReuseTerm = restore.MayBeOldCopy;
        _configurations = new ConfigurationHistory(restore);
        _configurations.AppliedTo(restore.Applied);
        _membership = new Membership(this, _configurations);
        _membership.CommittedTo(Log.Commit);
        _applyQueue = new ApplyQueue(options, Log, restore.Applied);
        _emittedHardState = restore.HardState;
        Numbers = new RequestNumbers(random);
        Ballot = new Ballot(this);
        Pace = new ElectionPace(this);
        _behavior = new Follower(this);
        _behavior.Enter();
        _emittedRole = CurrentRole;
    }

    /// <summary>This member.</summary>
    public MemberId Id => Options.Id;

    /// <summary>Whether <see cref="TakeReady"/> would return anything.</summary>
    public bool HasReady =>
        _behavior.HasWork || !Outbox.IsEmpty || Log.EmittedIndex < Log.LastIndex
            || CurrentHardState != _emittedHardState
        || _applyQueue.HasEntries || _applyQueue.NeedsRead || CurrentRole != _emittedRole || _snapshot is not null
            || IsRemoved != _removalEmitted;

    internal RaftOptions Options { get; }

    internal IRandomSource Random { get; }

    internal RaftLog Log { get; }

    internal RequestNumbers Numbers { get; }

    internal Outbox Outbox { get; } = new();

    internal Ballot Ballot { get; }

    internal ElectionPace Pace { get; }

    internal TimeSpan Now { get; private set; }

    internal MemberId Vote { get; private set; }

    /// <summary>Whether the next term may have had a leader that this member, or a voter, has forgotten.</summary>
    internal bool MayReuseTerm { get; set; }

    internal TimeSpan DiskStallsAt =>
        Log.Durability.FlushingSince is { } since ? since + (2 * Options.ElectionTimeoutMaximum) : TimeSpan.MaxValue;

    internal bool IsOnlyVoter =>
        Configuration.Voters.Length == 1 && !Configuration.IsJoint && Configuration.IsVoter(Id);

    internal bool HasUnappliedConfiguration => !CannotApply && _configurations.HasBetween(Applied, Commit);

    internal IEnumerable<Configuration> ConfigurationsSinceCommit => _configurations.Since(Commit);

    internal bool MayBeNeededToWin => _membership.MayBeNeededToWin;

    // The commit index is saved only as far as this disk holds the entries: written along with them, it could survive a
    // torn write that they do not.
    private HardState CurrentHardState =>
        new(Term, Vote, LogIndex.Max(_emittedHardState.Commit, LogIndex.Min(Log.Commit, Log.DurableIndex)));

    private bool IsAuthoritative => Options.CheckQuorum && _behavior.LeadsWithQuorum;

    private (Role Role, Term Term, MemberId Leader) CurrentRole => (Role, Term, Leader);

    /// <summary>
    /// Handles a message from a peer, dated at the last <see cref="SetTime"/> or <see cref="Tick"/>. It never throws
    /// for what a peer sends: a misaddressed or invalid message is dropped and counted in
    /// <see cref="DroppedMessages"/>, and a late or duplicate one has no effect.
    /// </summary>
    public void Step(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (message.To != Id || !MessageRules.IsWellFormed(message))
        {
            Drop(message.To != Id ? DropReason.Misaddressed : DropReason.Malformed);
            return;
        }
        if (message is RequestPreVote or RequestVote)
        {
            _membership.NotifyIfRemoved(message.From);
        }
        switch (message)
        {
            case MemberRemoved removed when _membership.Learned(removed):
                BecomeFollower();
                return;
            case RequestPreVote preVote when Ballot.Answer(preVote, IsAuthoritative || _behavior.Precedes(preVote)):
                _behavior.Yield();
                return;
            case MemberRemoved or RequestPreVote:
                return;
            case RequestPreVoteResponse:
                // The response carries the voter's term, which need not be the term that this member campaigns for.
                _behavior.Step(message);
                return;
            case RequestVote { IsLeadershipTransfer: false }
                when message.Term > Term && (Ballot.IsWithheld || IsAuthoritative):
                // Do not even adopt the term: a member that cannot hear the leader, or was removed, must not depose it
                // (R36).
                Drop(DropReason.LeaderAlive);
                return;
        }
        if (message.Term < Term)
        {
            OutdatedTerm.Answer(message, this);
            return;
        }
        if (message.Term > Term)
        {
            AdoptTerm(message.Term);
        }
        _behavior.Step(message);
    }

    /// <summary>
    /// Sets the current time without checking deadlines. Call it before each event: messages are dated by it, and an
    /// older time would shorten the promise that backs a leader lease (R22). Deadlines are left to <see cref="Tick"/>,
    /// because queued messages may still move them.
    /// </summary>
    /// <param name="now">The time on a monotonic clock, read after the event came.</param>
    /// <exception cref="ArgumentOutOfRangeException">Time went backwards.</exception>
    public void SetTime(TimeSpan now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(now, Now);
        Now = now;
    }

    /// <summary>Sets the current time, and does what is due by <see cref="NextDeadline"/>.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="isLate">
    /// Whether the tick is late because the host could not run. Timeouts are then extended by two heartbeat intervals.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">Time went backwards.</exception>
    public void Tick(TimeSpan now, bool isLate = false)
    {
        SetTime(now);
        _behavior.Tick(isLate);
    }

    /// <summary>
    /// Reports that the host knows by other means that the leader runs and reaches a quorum. For one more election
    /// timeout, a follower does not campaign and a leader does not step down for silence or a slow disk.
    /// </summary>
    /// <remarks>It extends no lease and confirms no read, so a wrong report only delays a failover.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void KeepLeader() => _behavior.KeepLeader();

    /// <summary>
    /// Campaigns without waiting for the election timeout, if this follower is the only voter of an applied
    /// configuration. It leads once its vote is durable.
    /// </summary>
    /// <returns>Whether it campaigns. If not, nothing has changed.</returns>
    public bool TryCampaignAlone()
    {
        // A leader that removed itself may hold a lease until that change is committed, but no longer (R15, R22).
        if (Role != Role.Follower || !IsOnlyVoter || Commit < ConfigurationIndex || !Ballot.CanCampaign)
        {
            return false;
        }
        Campaign(isLeadershipTransfer: false);
        return true;
    }

    /// <summary>Proposes a command to be appended to the log.</summary>
    /// <param name="payload">The command; kept by reference, so it must not be changed afterwards.</param>
    /// <returns>
    /// Whether it was appended, and where. Accepted is not committed: that shows in
    /// <see cref="Ready.CommittedEntries"/>.
    /// </returns>
    public ProposeResult Propose(ReadOnlyMemory<byte> payload) => _behavior.Propose(payload);

    /// <summary>
    /// Lets a follower commit the entry that was just proposed, as soon as it and the leader have flushed it. That
    /// saves a round trip if the follower's client waits for it. Call it once, after an accepted proposal. It has no
    /// effect unless the two are a quorum of a committed configuration, and all voters keep up.
    /// </summary>
    /// <remarks>
    /// Until the leader learns of the commit it has no lease, and a follower may get the entry as its read index. A
    /// host must therefore repeat a read whose index is not applied within two heartbeat intervals.
    /// </remarks>
    /// <param name="follower">The member that forwarded the command.</param>
    public void DelegateCommit(MemberId follower) => (_behavior as Leader)?.DelegateCommit(follower);

    /// <summary>
    /// Proposes another configuration: to add learners, promote, demote, remove or replace members, several at once, or
    /// to change what the payload says of them. A leader goes there in one step or through a joint configuration, which
    /// it leaves by itself once that is committed (Raft paper, section 6; etcd's automatic transition). The change is
    /// complete when the configuration is not joint and <see cref="ConfigurationIndex"/> is committed.
    /// </summary>
    /// <param name="payload">
    /// The encoded form of the whole configuration to reach, not joint. Kept by reference, so it must not be changed
    /// afterwards.
    /// </param>
    /// <returns>
    /// Whether it was appended, and where; only one change can be in progress, and new voters must be learners that
    /// have caught up.
    /// </returns>
    /// <exception cref="FormatException">The payload is not a configuration.</exception>
    public ProposeResult ProposeConfiguration(ReadOnlyMemory<byte> payload) =>
        _behavior.ProposeConfiguration(Configuration.Decode(Options.ConfigurationCodec, payload));

    /// <summary>
    /// Asks for an index that a linearizable read must have applied (Raft dissertation, section 6.4). A leader asks its
    /// peers, a follower its leader; concurrent requests share one round.
    /// </summary>
    /// <param name="requestId">
    /// Identifies the request in <see cref="Ready.ReadStates"/> or <see cref="Ready.ReadFailures"/>, where each
    /// accepted request appears once.
    /// </param>
    public ReadIndexStatus ReadIndex(ulong requestId) => _behavior.ReadIndex(requestId, mayUseLease: false);

    /// <summary>
    /// Requests a read index at a known time, so that a leader with <see cref="RaftOptions.LeaseReads"/> can serve it
    /// at once (Raft dissertation, section 6.4.1). Without a lease it asks a quorum.
    /// </summary>
    /// <param name="requestId">Identifies the request.</param>
    /// <param name="now">
    /// The time on the monotonic clock, read after the request arrived: with an older one the response could be stale
    /// (R22).
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">Time went backwards.</exception>
    public ReadIndexStatus ReadIndex(ulong requestId, TimeSpan now)
    {
        SetTime(now);
        return _behavior.ReadIndex(requestId, mayUseLease: Options.LeaseReads);
    }

    /// <summary>
    /// Transfers leadership to another voter (Raft dissertation, section 3.10). It is brought up to date first;
    /// meanwhile proposals are rejected with <see cref="ProposeStatus.TransferInProgress"/>. Asking again for the same
    /// target changes nothing.
    /// </summary>
    /// <param name="target">The voter that is to lead.</param>
    public TransferResult TransferLeadership(MemberId target) => _behavior.TransferLeadership(target);

    /// <summary>
    /// Transfers leadership to the voter with the most complete log among those heard recently, as before a graceful
    /// stop; <see cref="TransferStatus.NotReady"/> when there is none.
    /// </summary>
    public TransferResult TransferLeadership() => _behavior.TransferLeadership(null);

    /// <summary>Returns everything decided since the last call. Execute it as <see cref="Ready"/> describes.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasReady"/> is false.</exception>
    public Ready TakeReady()
    {
        if (!HasReady)
        {
            throw new InvalidOperationException("Nothing is ready.");
        }
        _behavior.PrepareReady();
        if (_applyQueue.NeedsRead)
        {
            Outbox.Read(_applyQueue.Read(Numbers.NextLogRead()));
        }
        var hardState = CurrentHardState;
        var hardStateChanged = hardState != _emittedHardState;
        var voteChanged = hardState.Term != _emittedHardState.Term || hardState.Vote != _emittedHardState.Vote;
        var entries = Log.TakeUnwritten();
        var snapshot = _snapshot;
        _snapshot = null;
        var mustFlush = voteChanged || entries.Count > 0 || snapshot is not null;
        _readyNumber++;
        if (hardStateChanged || entries.Count > 0 || snapshot is not null)
        {
            Log.Durability.Taken(_readyNumber, Log.LastIndex, hardState, mustFlush ? Now : null);
        }
        var ready = new Ready
        {
            Number = _readyNumber,
            HardState = hardStateChanged ? hardState : null,
            Snapshot = snapshot,
            Entries = entries,
            MustFlush = mustFlush,
            Messages = Outbox.TakeMessages(),
            MessagesAfterFlush = Outbox.TakeMessagesAfterFlush(),
            CommittedEntries = _applyQueue.Take(),
            LogReads = Outbox.TakeLogReads(),
            SnapshotsToSend = Outbox.TakeSnapshotRequests(),
            WasRemoved = IsRemoved != _removalEmitted,
            ReadStates = Outbox.TakeReadStates(),
            ReadFailures = Outbox.TakeReadFailures(),
            RoleChanged = CurrentRole != _emittedRole,
        };
        _emittedHardState = hardState;
        _emittedRole = CurrentRole;
        _removalEmitted = IsRemoved;
        return ready;
    }

    /// <summary>
    /// Reports that everything of the Readys up to this number is durable. A number reported before has no effect.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">No Ready with this number was taken.</exception>
    public void Persisted(ulong readyNumber)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(readyNumber, _readyNumber);
        if (readyNumber > Log.Durability.Number)
        {
            Log.Persisted(readyNumber, Now);
            Pace.Persisted();
            _behavior.Persisted();
        }
    }

    /// <summary>
    /// Reports that the state machine has applied the entries up to this index, or installed the snapshot that reaches
    /// it.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The index was not returned for applying yet, or is below one reported earlier.
    /// </exception>
    public void AppliedTo(LogIndex index)
    {
        _applyQueue.AppliedTo(index);
        _configurations.AppliedTo(index);
        // Entries that are released early are cheap for the GC. One message's worth is kept, for a peer that is
        // slightly behind when this member is elected.
        Log.Release(LogIndex.Min(index, _behavior.PeersHaveThrough), Options.MaximumAppendBytes);
        _behavior.Applied();
    }

    /// <summary>
    /// Reports that entries up to this index are gone from the log (Raft paper, section 7): a durable snapshot, or the
    /// state machine itself, includes them. A peer that still needs one of them will get a snapshot, so a host keeps a
    /// tail of what is applied. An index reported before has no effect.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is not applied yet.</exception>
    public void CompactedTo(LogIndex index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(index, Applied);
        Log.CompactTo(index);
    }

    /// <summary>
    /// Describes a snapshot at an applied index: the term of the last entry, and the configuration in force there,
    /// which may be older than <see cref="Configuration"/> (R7). False when the log or the configuration no longer
    /// reaches back to that index.
    /// </summary>
    /// <param name="index">
    /// The last entry that the snapshot includes; at most <see cref="Applied"/> and usually just that.
    /// </param>
    /// <param name="snapshot">The metadata, or null.</param>
    public bool TryDescribeSnapshot(LogIndex index, [NotNullWhen(true)] out SnapshotMetadata? snapshot)
    {
        snapshot = index <= Applied ? _configurations.Describe(index, Log) : null;
        return snapshot is not null;
    }

    /// <summary>
    /// Reports that the peer's host has all of a snapshot (etcd's ReportSnapshot): replication continues after it.
    /// Without effect when the peer does not wait for one.
    /// </summary>
    /// <param name="peer">The peer of the <see cref="SnapshotRequest"/>.</param>
    /// <param name="index">The index that the snapshot reaches.</param>
    public void SnapshotSent(MemberId peer, LogIndex index) => _behavior.SnapshotSent(peer, index);

    /// <summary>
    /// Reports that a snapshot did not reach a peer that waits for one (etcd's ReportSnapshot). It is requested again
    /// when the peer next responds.
    /// </summary>
    /// <param name="peer">The peer of the <see cref="SnapshotRequest"/>.</param>
    public void SnapshotFailed(MemberId peer) => _behavior.SnapshotFailed(peer);

    /// <summary>
    /// Replaces a peer's request of <see cref="Ready.LogReads"/> by one of <see cref="Ready.SnapshotsToSend"/>, for
    /// all that is applied. A host calls it when a snapshot costs less than the entries. If the snapshot fails, the
    /// entries are requested again.
    /// </summary>
    /// <param name="request">The request, before <see cref="EntriesRead"/> has responded to it.</param>
    /// <returns>
    /// False if nothing changed: the request is obsolete, its entries are not applied, or the peer can get no snapshot.
    /// </returns>
    public bool TryPreferSnapshot(LogRead request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return _behavior.TryPreferSnapshot(request);
    }

    /// <summary>
    /// Responds to a request of <see cref="Ready.LogReads"/>. One that is no longer of interest is ignored.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="entries">
    /// Contiguous entries from its first index on; may be empty only for a peer's request, when they cannot be read
    /// now.
    /// </param>
    /// <exception cref="InvariantViolationException">
    /// The entries are not those of this member's log, or committed ones are missing.
    /// </exception>
    public void EntriesRead(LogRead request, IReadOnlyList<Entry> entries)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(entries);
        if (request.Peer.IsNone)
        {
            _applyQueue.EntriesRead(request, entries);
            return;
        }
        _behavior.EntriesRead(request, entries);
    }

    internal bool TryCampaign()
    {
        // A member also withholds its vote from itself while a leader may rely on that promise.
        if (!Ballot.CanCampaign || Ballot.IsWithheld)
        {
            return false;
        }
        if (!Options.PreVote)
        {
            Campaign(isLeadershipTransfer: false);
            return true;
        }
        Leader = MemberId.None;
        Become(new PreCandidate(this));
        return true;
    }

    internal void Campaign(bool isLeadershipTransfer)
    {
        Invariant.Check(_membership.MayBeNeededToWin, $"Member {Id} is not a voter and cannot campaign.");
        var previous = Term;
        Term = MayReuseTerm ? new Term(Term.Next.Value + (Random.NextUInt64() % MaximumSkippedTerms)) : Term.Next;
        MayReuseTerm = false;
        Vote = Id;
        Pace.TermBegan(previous);
        Leader = MemberId.None;
        Become(new Candidate(this, isLeadershipTransfer));
    }

    internal void Lead()
    {
        Invariant.Check(Role == Role.Candidate, $"Only a candidate can win; {Id} is {Role}.");
        Leader = Id;
        Become(new Leader(this));
    }

    internal void Follow(MemberId leader, RaftMessage message)
    {
        BecomeFollower(Term, leader);
        _behavior.Step(message);
    }

    internal void BecomeFollower() => BecomeFollower(Term, MemberId.None);

    internal void AdoptTerm(Term term) => BecomeFollower(term, MemberId.None);

    internal void CastVote(MemberId candidate)
    {
        Invariant.Check(
            Vote.IsNone || Vote == candidate, $"Vote for {candidate} in term {Term}, after one for {Vote}.");
        if (Vote.IsNone)
        {
            Vote = candidate;
            Pace.Voted();
        }
    }

    internal void Append(Entry entry, Configuration? configuration)
    {
        Log.Append(entry);
        if (configuration is not null)
        {
            _configurations.Append(entry.Index, configuration);
        }
    }

    internal void TruncateFrom(LogIndex index)
    {
        Invariant.Check(Role != Role.Leader, $"A leader never truncates its log; asked to from {index}.");
        Log.TruncateFrom(index);
        _configurations.TruncateFrom(index);
    }

    internal void CommitTo(LogIndex index)
    {
        Log.CommitTo(index);
        _membership.CommittedTo(Log.Commit);
    }

    internal void Install(SnapshotMetadata snapshot)
    {
        Log.Replace(snapshot.Index, snapshot.Term);
        _configurations.Replace(snapshot.ConfigurationIndex, snapshot.Configuration);
        _applyQueue.Replaced(snapshot.Index);
        _snapshot = snapshot;
        _membership.CommittedTo(Log.Commit);
    }

    internal void Drop(DropReason reason) => _dropped[reason] = _dropped.GetValueOrDefault(reason) + 1;

    private void BecomeFollower(Term term, MemberId leader)
    {
        Invariant.Check(term >= Term, $"Term {term} after {Term}.");
        // Stepping down within a term keeps the vote: forgetting it would allow a second one (R25).
        if (term > Term)
        {
            var previous = Term;
            Term = term;
            Vote = MemberId.None;
            Pace.TermBegan(previous);
        }
        Leader = leader;
        Become(new Follower(this));
    }

    private void Become(RoleBehavior behavior)
    {
        _behavior.Leave();
        _behavior = behavior;
        _behavior.Enter();
    }
}
