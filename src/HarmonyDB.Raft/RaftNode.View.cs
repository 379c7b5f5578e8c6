using HarmonyDB.Raft.Roles;

namespace HarmonyDB.Raft;

// The node's observable state.
public sealed partial class RaftNode
{
    /// <summary>Its current role.</summary>
    public Role Role => _behavior.Role;

    /// <summary>The latest term it has seen. Never decreases.</summary>
    public Term Term { get; private set; }

    /// <summary>The leader of its term, or <see cref="MemberId.None"/> when unknown.</summary>
    public MemberId Leader
    {
        get => _leader;
        internal set
        {
            _leader = value;
            if (!value.IsNone)
            {
                MayReuseTerm = false;
                Pace.LeaderKnown();
            }
        }
    }

    /// <summary>The last index known to be committed. Never decreases.</summary>
    public LogIndex Commit => Log.Commit;

    /// <summary>The last index that the host has reported as applied.</summary>
    public LogIndex Applied => _applyQueue.Applied;

    /// <summary>The last index in the log, durable or not.</summary>
    public LogIndex LastIndex => Log.LastIndex;

    /// <summary>The last index known to be durable in this member's own log.</summary>
    public LogIndex DurableIndex => Log.DurableIndex;

    /// <summary>The first index that the log can read back. What came before it is in snapshots only.</summary>
    public LogIndex FirstIndex => Log.FirstIndex;

    /// <summary>
    /// Each term of the log with the first index known to have it, ascending. The list is live: later calls change it.
    /// </summary>
    public IReadOnlyList<(LogIndex FirstIndex, Term Term)> TermBoundaries => Log.Boundaries;

    /// <summary>
    /// Whether this member has committed an entry of its term, and has heard its leader, or as leader a quorum, within
    /// the minimum election timeout.
    /// </summary>
    public bool HasQuorum =>
        Log.Matches(Commit, Term) && (Role == Role.Leader ? _behavior.LeadsWithQuorum : Ballot.HearsLeader);

    /// <summary>
    /// Whether this member lacks entries that it acknowledged in this term, as after its disk was reverted (R41). It
    /// then ignores that leader, and votes only for a log that has them. Not remembered across a restart.
    /// </summary>
    public bool HasLostEntries => Ballot.LostIn == Term;

    /// <summary>The configuration in force: the newest in the log, committed or not (Raft paper, section 6).</summary>
    public Configuration Configuration => _configurations.Current;

    /// <summary>
    /// The log index of that configuration; zero if it did not come from the log. A change is in flight while this is
    /// beyond <see cref="Commit"/> or the configuration is joint.
    /// </summary>
    public LogIndex ConfigurationIndex => _configurations.CurrentIndex;

    /// <summary>
    /// Whether this member knows that it was removed (R5), from a committed configuration or from another member. It
    /// then never campaigns. Not remembered across a restart.
    /// </summary>
    public bool IsRemoved => _membership.IsRemoved;

    /// <summary>
    /// When the leader lease ends, on the monotonic clock; null unless <see cref="RaftOptions.LeaseReads"/> is on and
    /// this leader has a lease and a commit in its term. Until then, local reads are linearizable once everything up to
    /// <see cref="Commit"/> is applied.
    /// </summary>
    public TimeSpan? LeaseUntil => Options.LeaseReads ? _behavior.LeaseUntil : null;

    /// <summary>When the next <see cref="Tick"/> is due. A late tick is safe, and an early one does nothing.</summary>
    public TimeSpan NextDeadline => _behavior.Deadline;

    /// <summary>How many messages were dropped, by reason; reasons that never occurred are absent.</summary>
    public IReadOnlyDictionary<DropReason, long> DroppedMessages => _dropped;

    /// <summary>
    /// The target of this leader's transfer, from <see cref="TransferLeadership()"/> until it ends; otherwise
    /// <see cref="MemberId.None"/>.
    /// </summary>
    public MemberId TransferTarget => _behavior is Leader leader ? leader.TransferTarget : MemberId.None;

    /// <summary>
    /// Whether a write has been in progress for two of the longest election timeouts: then this member seeks no
    /// leadership, and gives it up if others are faster (R38).
    /// </summary>
    public bool IsDiskStalled => Now >= DiskStallsAt;

    /// <summary>A leader's view of its peers; empty on others.</summary>
    public IReadOnlyList<PeerStatus> Peers => _behavior is Leader leader ? leader.Peers : [];

    /// <summary>
    /// Whether this leader would promote a member now: it is live and not lagging (Raft dissertation, section 4.2.1).
    /// False on non-leaders.
    /// </summary>
    public bool HasCaughtUp(MemberId member) => _behavior is Leader leader && leader.HasCaughtUp(member);

    /// <summary>
    /// Whether the host cannot apply entries. The member may then campaign with an unapplied configuration, since it
    /// may be the only one that can win. Such a host must take its peers' addresses from the log.
    /// </summary>
    internal bool CannotApply { get; set; }

    /// <summary>Whether this member asks its leader for read leases, if the configuration has them.</summary>
    internal bool WantsReadLease { get; set; }

    /// <summary>Its read lease, which may have ended. A host shows it to readers before it sends any message.</summary>
    internal HeldLease? HeldLease => _behavior.HeldLease;

    /// <summary>
    /// Whether a read that has everything up to <see cref="Commit"/> may be given a <see cref="LeaderClaim"/>. A host
    /// shows this to readers before it sends any message.
    /// </summary>
    internal bool MayClaimReads => _behavior is Leader { KnowsAllCommits: true };

    /// <summary>
    /// Whether a read that has everything up to <see cref="Commit"/> is linearizable without any message, because this
    /// leader is a quorum by itself. A host shows this before any message too.
    /// </summary>
    internal bool ReadsAlone => MayClaimReads && Quorum.IsAlone(Configuration, Id);

    /// <summary>Whether it may give a <see cref="Testimony"/>. A host shows this before any message too.</summary>
    internal bool IsWitness => Role == Role.Follower && !Leader.IsNone && Configuration.IsVoter(Id) && !HasLostEntries;

    /// <summary>A leader's record of a member that has had a read lease from it; otherwise null.</summary>
    internal ReadHolder? HolderOf(MemberId member) => (_behavior as Leader)?.Grants.Find(member);
}
