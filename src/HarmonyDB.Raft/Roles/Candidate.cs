using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>Campaigns in a new term (Raft paper, section 5.2).</summary>
internal sealed class Candidate(RaftNode node, bool isLeadershipTransfer) : RoleBehavior(node)
{
    private readonly Votes _votes = new(node);
    private TimeSpan _electionTimeout;
    private readonly ElectionTimer _electionTimer = new(node);
    private bool _isVoteDurable;

    /// <inheritdoc/>
    public override Role Role => Role.Candidate;

    /// <inheritdoc/>
    public override TimeSpan Deadline => _electionTimer.Deadline;

    /// <inheritdoc/>
    public override void Enter()
    {
        _electionTimeout = Node.Options.DrawElectionTimeout(Node.Random);
        _electionTimer.Restart(_electionTimeout);
        foreach (var voter in OtherVoters)
        {
            Node.Outbox.SendAfterFlush(new RequestVote(Node.Id, voter, Node.Term, Log.LastIndex, Log.LastTerm)
            {
                IsLeadershipTransfer = isLeadershipTransfer,
            });
        }
    }

    /// <inheritdoc/>
    public override void Tick(bool isLate)
    {
        if (!_electionTimer.HasElapsed(isLate))
        {
            return;
        }
        if (Node.Pace.AwaitsVotes)
        {
            _electionTimer.Restart(_electionTimeout);
        }
        else if (!Node.TryCampaign())
        {
            Node.BecomeFollower();
        }
    }

    /// <inheritdoc/>
    public override void Step(RaftMessage message)
    {
        switch (message)
        {
            case RequestVote vote:
                Node.Ballot.Answer(vote);
                break;
            case RequestVoteResponse response:
                Count(response.From, response.VoteGranted);
                break;
            case AppendEntries or Heartbeat or InstallSnapshot:
                // Another member won this term.
                Node.Follow(message.From, message);
                break;
            case ReadIndexRequest request:
                RefuseRead(request);
                break;
        }
    }

    /// <inheritdoc/>
    public override ReadIndexStatus ReadIndex(ulong requestId, bool mayUseLease) => ReadIndexStatus.NoLeader;

    /// <inheritdoc/>
    public override void Persisted()
    {
        // Its own vote counts like any other: only once it is durable (R24).
        var durable = Log.Durability.HardState;
        if (!_isVoteDurable && durable.Term == Node.Term && durable.Vote == Node.Id)
        {
            _isVoteDurable = true;
            _electionTimer.Restart(_electionTimeout + Node.Pace.Allowance);
            Count(Node.Id, true);
        }
    }

    private void Count(MemberId voter, bool granted)
    {
        switch (_votes.Record(voter, granted))
        {
            case VoteOutcome.Won:
                Node.Lead();
                break;
            case VoteOutcome.Lost:
                Node.BecomeFollower();
                break;
        }
    }
}
