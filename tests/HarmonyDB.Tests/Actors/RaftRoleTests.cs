using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>One scenario for each transition between the behaviours of <c>RaftActor</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class RaftRoleTests : RaftScenario
{
    private static readonly HardState Fresh = new(new Term(1), MemberId.None, new LogIndex(1));

    [Fact]
    public void BlankToFollower_AfterTheBootstrapHandshake()
    {
        Start();
        Raft.Tell(new PeerFrame(ClusterId, new Heartbeat(Two, Self, new Term(9), default, 1)));
        AssertRejectsReads();
        AssertRejectsLeaderWork();

        Assert.True(PeerTwo.ExpectMsg<Hello>().Sender.IsBlank);
        foreach (int member in (int[])[2, 3])
        {
            var founder = new NodeIdentity($"n{member}", $"127.0.0.1:40{4 + member}3", [], BirthId(member), 0, 0);
            Raft.Tell(new HelloResponse(founder, null, ""));
        }

        AwaitCondition(() => View.Role == Role.Follower);
        Assert.Equal(new Term(1), View.Term);
        Raft.Tell(new PeerFrame(View.Identity.ClusterId, new Heartbeat(Two, Self, new Term(2), default, 7)));
        Assert.Equal(7ul, Expect<HeartbeatResponse>(PeerTwo).Round);
    }

    [Fact]
    public void FollowerToCandidate_OnAnElectionTimeout_StopsForwardingReads()
    {
        Given(Fresh);
        Start();
        From(new Heartbeat(Two, Self, new Term(2), default, 1));
        Raft.Tell(new AskReadIndex(1));
        Expect<ReadIndexRequest>(PeerTwo);
        AssertRejectsLeaderWork();

        Elapse();

        Assert.Equal(Role.Candidate, View.Role);
        AssertRejectsReads();
        AssertRejectsLeaderWork();
    }

    [Fact]
    public void CandidateToFollower_OnALeadersHeartbeat_RecordsALostCampaign()
    {
        Given(Fresh);
        Start();
        Elapse();
        Term term = Expect<RequestVote>(PeerTwo).Term;
        using MeterListener listener = ListenToCampaigns(out ConcurrentQueue<object?> outcomes);

        From(new Heartbeat(Three, Self, term.Next, default, 1));
        Raft.Tell(new AskReadIndex(1));

        Expect<ReadIndexRequest>(PeerThree);
        Assert.Contains("lost", outcomes);
    }

    [Fact]
    public void CandidateToLeader_OnAMajority_RecordsAWonCampaignAndTakesProposals()
    {
        Given(Fresh);
        Start();
        using MeterListener listener = ListenToCampaigns(out ConcurrentQueue<object?> outcomes);

        AcknowledgeFirst(Elect());
        Raft.Tell(new ProposeBatch(1, Batch("k", "v")));
        Raft.Tell(new PrepareTransfer(new ProposeTransfer(2, Two)));

        Expect<AppendEntries>(PeerTwo, append => append.Entries.Any(entry => entry.Kind == EntryKind.Command));
        Leases.FishForMessage(message => message is PrepareTransfer);
        Assert.Contains("won", outcomes);
    }

    [Fact]
    public void LeaderToFollower_OnAHigherTerm_SendsTheHeldCommitNoticeAndRejectsLeaderWork()
    {
        CommitNoticeDelay = TimeSpan.FromHours(1);
        Given(Fresh);
        Start();
        Term term = Elect();
        AcknowledgeFirst(term);
        Raft.Tell(new ProposeBatch(1, Batch("k", "v")) { Place = new BatchPlace(Client, 1, 0) { IsOwn = true } });
        Expect<AppendEntries>(PeerTwo, append => append.Entries.Any(entry => entry.Index.Value == 3));
        From(new AppendEntriesResponse(Two, Self, term, true, new LogIndex(3), default, default));
        Client.FishForMessage(message => message is CompleteBatchEffect { Outcome: BatchOutcome.Applied });

        From(new Heartbeat(Three, Self, term.Next, default, 1));

        Expect<AppendEntries>(PeerTwo, append => append.IsNotice && append.LeaderCommit.Value == 3);
        AssertRejectsLeaderWork();
    }

    private static MeterListener ListenToCampaigns(out ConcurrentQueue<object?> outcomes)
    {
        ConcurrentQueue<object?> recorded = outcomes = new();
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Name == "harmonydb.raft.campaign.duration")
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((_, _, tags, _) => recorded.Enqueue(tags[0].Value));
        listener.Start();
        return listener;
    }

    private void AssertRejectsReads()
    {
        Raft.Tell(new AskReadIndex(90));
        Client.FishForMessage(message => message is CompleteReadEffect { RequestId: 90, Confirmed: false });
    }

    private void AssertRejectsLeaderWork()
    {
        Raft.Tell(new ProposeBatch(91, Batch("k", "v")));
        Raft.Tell(new ProposeChange(92, new RemoveMember(Three)));
        Raft.Tell(new PrepareTransfer(new ProposeTransfer(93, Two)));

        Client.FishForMessage(
            message => message is CompleteBatchEffect { BatchId: 91, Outcome: BatchOutcome.NotTaken });
        Members.FishForMessage(
            message => message is CompleteChangeEffect { ChangeId: 92, Outcome: ChangeOutcome.NotTaken });
        Members.FishForMessage(
            message => message is CompleteChangeEffect { ChangeId: 93, Outcome: ChangeOutcome.NotTaken });
    }
}
