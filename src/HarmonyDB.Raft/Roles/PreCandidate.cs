using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Asks whether it would win an election before it increments its term (Raft dissertation, section 9.6). It forgets its
/// leader, or it would reject the votes that the next leader needs (R30).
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
        // Its own pre-vote asserts nothing about the disk, so unlike a vote it counts at once.
        Count(Node.Id, true);
    }

    // Two pre-candidates that ask each other at once would both succeed, and then split the vote. If their logs are
    // equal, the lower id has priority. The priority lasts only as long as a response may take, or a member that no
    // other can hear could block one that could win.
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
        if (_electionTimer.HasElapsed(isLate) && !Node.TryCampaign())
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
            // No member grants a vote in an old term. The next attempt may succeed from the current one (R33).
            Node.AdoptTerm(message.Term);
            return;
        }
        Node.MayReuseTerm |= message.MayBeOldCopy;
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
