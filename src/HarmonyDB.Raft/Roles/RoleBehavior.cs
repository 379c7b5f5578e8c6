using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// What a member does while it has a role. <see cref="RaftNode"/> holds one at a time and gives it only well-formed
/// messages of the current term; a change of role or term makes a new one.
/// </summary>
internal abstract class RoleBehavior(RaftNode node)
{
    /// <summary>The role.</summary>
    public abstract Role Role { get; }

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public abstract TimeSpan Deadline { get; }

    /// <summary>Whether <see cref="PrepareReady"/> has something to do.</summary>
    public virtual bool HasWork => false;

    /// <summary>
    /// Whether this member leads with a quorum, and so may ignore vote requests (Raft dissertation, section 4.2.3).
    /// </summary>
    public virtual bool LeadsWithQuorum => false;

    /// <summary>The last index that this member need not send to any peer.</summary>
    public virtual LogIndex PeersHaveThrough => Log.LastIndex;

    /// <summary>The member that has the role.</summary>
    protected RaftNode Node { get; } = node;

    /// <summary>The member's log.</summary>
    protected RaftLog Log => Node.Log;

    /// <summary>The members that this one asks for votes.</summary>
    protected IEnumerable<MemberId> OtherVoters =>
        Node.Configuration.Members.Where(member => member != Node.Id && Node.Configuration.IsVoter(member));

    /// <summary>Begins the role.</summary>
    public abstract void Enter();

    /// <summary>Ends the role: reads that wait fail.</summary>
    public virtual void Leave()
    {
    }

    /// <summary>Time passed.</summary>
    /// <param name="isLate">
    /// Whether the tick is late because the host could not run. A role that is about to time out then waits a little
    /// longer.
    /// </param>
    public abstract void Tick(bool isLate);

    /// <inheritdoc cref="RaftNode.KeepLeader"/>
    public virtual void KeepLeader()
    {
    }

    /// <summary>
    /// Whether this member campaigns in the same election and has priority over the sender. When two pre-vote requests
    /// cross, one member must have it.
    /// </summary>
    public virtual bool Precedes(RequestPreVote message) => false;

    /// <summary>A pre-vote was granted to another member.</summary>
    public virtual void Yield()
    {
    }

    /// <summary>A message of the current term.</summary>
    public abstract void Step(RaftMessage message);

    /// <summary>A command to be appended.</summary>
    public virtual ProposeResult Propose(ReadOnlyMemory<byte> payload) =>
        new(ProposeStatus.NotLeader, LogIndex.Zero, Node.Term, Node.Leader);

    /// <summary>A configuration to be reached.</summary>
    public virtual ProposeResult ProposeConfiguration(Configuration target) =>
        new(ProposeStatus.NotLeader, LogIndex.Zero, Node.Term, Node.Leader);

    /// <summary>When the lease for local reads ends; null if there is none.</summary>
    public virtual TimeSpan? LeaseUntil => null;

    /// <inheritdoc cref="RaftNode.HeldLease"/>
    public virtual HeldLease? HeldLease => null;

    /// <summary>Requests a read index.</summary>
    /// <param name="requestId">Identifies the request.</param>
    /// <param name="mayUseLease">Whether the time is current enough to respond from a lease.</param>
    public abstract ReadIndexStatus ReadIndex(ulong requestId, bool mayUseLease);

    /// <summary>Transfers leadership to the given member or, if that is null, to the best candidate.</summary>
    public virtual TransferResult TransferLeadership(MemberId? target) => new(TransferStatus.NotLeader, MemberId.None);

    /// <summary>The durable index or hard state has advanced.</summary>
    public virtual void Persisted()
    {
    }

    /// <summary>The applied index has advanced.</summary>
    public virtual void Applied()
    {
    }

    /// <summary>Entries for a peer were read back.</summary>
    public virtual void EntriesRead(LogRead request, IReadOnlyList<Entry> entries)
    {
    }

    /// <summary>A peer's host has all of a snapshot.</summary>
    public virtual void SnapshotSent(MemberId peer, LogIndex index)
    {
    }

    /// <summary>The host would rather send a snapshot than these entries.</summary>
    public virtual bool TryPreferSnapshot(LogRead request) => false;

    /// <summary>A peer did not get a snapshot.</summary>
    public virtual void SnapshotFailed(MemberId peer)
    {
    }

    /// <summary>
    /// The host is about to take a Ready, so the output since the last one can be coalesced into few messages.
    /// </summary>
    public virtual void PrepareReady()
    {
    }

    /// <summary>Rejects a forwarded read: this member does not lead.</summary>
    protected void RefuseRead(ReadIndexRequest message) =>
        Node.Outbox.Send(
            new ReadIndexResponse(Node.Id, message.From, Node.Term, message.RequestId, LogIndex.Zero, true));
}
