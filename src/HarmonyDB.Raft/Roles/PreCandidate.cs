using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Asks whether it would win an election before it leaves its term for one (Raft dissertation, section 9.6). It knows
/// no leader, or it would refuse the very votes that the next one needs (R30).
/// </summary>
internal sealed class PreCandidate(RaftNode node) : RoleBehavior(node)
{
    private readonly Votes _votes = new(node);
    private readonly ElectionTimer _electionTimer = new(node);
    private TimeSpan _askedAt;

    /// <inheritdoc/>
    public override Role Role => Role.PreCandidate;

    /// <inheritdoc/>
    public override TimeSpan Deadline => _electionTimer.Deadline;

    /// <inheritdoc/>
    public override void Enter()
    {
        _electionTimer.Restart();
        _askedAt = Node.Now;
        foreach (var voter in OtherVoters)
        {
            Node.Outbox.Send(
                new RequestPreVote(Node.Id, voter, Node.Term, Node.Term.Next, Log.LastIndex, Log.LastTerm));
        }
        // Its own answer asserts nothing, so unlike a vote it counts at once.
        Count(Node.Id, true);
    }

    // Two that ask each other at once would both be encouraged, and both then vote for themselves. Where the logs do
    // not decide, the lower id goes first; but not for longer than an answer may take, or one that nobody else hears
    // could stop one that could win.
    /// <inheritdoc/>
    public override bool Precedes(RequestPreVote message) =>
        message.CandidateTerm == Node.Term.Next
        && message.LastLogIndex == Log.LastIndex
        && message.LastLogTerm == Log.LastTerm
        && Node.Id.Value < message.From.Value
        && Node.Now < _askedAt + Node.Options.HeartbeatInterval;

    /// <inheritdoc/>
    public override void Yield() => Node.BecomeFollower();

    /// <inheritdoc/>
    public override void Tick(bool isLate)
    {
        if (_electionTimer.HasElapsed(isLate) && !Node.TryStandForElection())
        {
            Node.BecomeFollower();
        }
    }

    /// <inheritdoc/>
    public override void Step(RaftMessage message)
    {
        switch (message)
        {
            case RequestPreVoteResponse response when response.CandidateTerm == Node.Term.Next:
                OnResponse(response);
                break;
            case RequestVote vote when Node.Ballot.Answer(vote):
                Node.BecomeFollower();
                break;
            case AppendEntries or Heartbeat or InstallSnapshot:
                Node.Follow(message.From, message);
                break;
            case ReadIndexRequest request:
                RefuseRead(request);
                break;
        }
    }

    /// <inheritdoc/>
    public override ReadIndexStatus ReadIndex(ulong requestId, bool mayUseLease) => ReadIndexStatus.NoLeader;

    private void OnResponse(RequestPreVoteResponse message)
    {
        if (!message.VoteGranted && message.Term > Node.Term)
        {
            // Nobody grants a vote in a term that is over. From the current one the next try may succeed (R33).
            Node.AdoptTerm(message.Term);
            return;
        }
        Count(message.From, message.VoteGranted);
    }

    private void Count(MemberId voter, bool granted)
    {
        switch (_votes.Record(voter, granted))
        {
            case VoteOutcome.Won:
                Node.Campaign(isLeadershipTransfer: false);
                break;
            case VoteOutcome.Lost:
                Node.BecomeFollower();
                break;
        }
    }
}
