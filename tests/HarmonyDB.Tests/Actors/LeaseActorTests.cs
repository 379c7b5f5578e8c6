using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Configs;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>
/// LeaseActor with probes for the ClientActor of its node and the LeaseActor of another; the clock moves when the test
/// says so.
/// </summary>
public sealed class LeaseActorTests : TestKit
{
    private const ulong ClusterId = 0xC1;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly TestProbe _client;
    private readonly TestProbe _peer;
    private readonly TestProbe _user;
    private readonly IActorRef _leases;
    private List<(long Id, LeaseRecord Record)> _stored = [];
    private bool _isCrowded;
    private bool _wasFoundCorrupt;
    private TimeSpan _now = TimeSpan.FromSeconds(1000);

    public LeaseActorTests()
        : base(TestConfigs.TestSchedulerConfig.WithFallback(TestSettings.ForActors))
    {
        _client = CreateTestProbe("client");
        _peer = CreateTestProbe("peer");
        _user = CreateTestProbe("user");
        _leases = Sys.ActorOf(LeaseActor.Props(
            new LeaseActorSettings(
                new LessorOptions(TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(1)),
                ClientScenario.Settings("").Limits, () => ClusterId, () => _now, _ => _peer.Ref,
                () => _isCrowded ? throw new TooManyReadersException(1) : (new LogIndex(10), _stored))
            {
                WasFoundCorrupt = () => _wasFoundCorrupt,
                MeasureLease = (_, _) => _isCrowded ? throw new TooManyReadersException(1) : default,
            },
            _client.Ref));
    }

    [Fact]
    public void KeepAlive_OnTheLeader_IsAnsweredAfterAProofThatWasBegunAfterIt()
    {
        Lead(1, (7, 60, 0));
        Ask(7, renews: true);
        _client.ExpectMsg<SubmitRead>();
        Ask(8, renews: true);
        Settle();
        Assert.False(_user.HasMessages);

        Confirm();
        Assert.Equal((LeaseOutcome.Found, 60L), Answered());
        _client.ExpectMsg<SubmitRead>();
        Settle();
        Assert.False(_user.HasMessages);
        Confirm();
        Assert.Equal((LeaseOutcome.NotFound, 0L), Answered());
    }

    [Fact]
    public void Expiry_OfLeasesThatCannotBeMeasured_TakesOneAtATime()
    {
        Lead(3, (7, 60, 0), (8, 61, 0));
        _isCrowded = true;
        Pass(70);
        Prove();
        ExpectRevoke(7);
    }

    [Fact]
    public void Expiry_OfALease_IsProposedAfterAProofAndForItsTermOnly()
    {
        Lead(3, (7, 60, 0));
        Pass(60.9);
        Settle();
        Assert.False(_client.HasMessages);
        Pass(0.2);
        _client.ExpectMsg<SubmitRead>();
        Settle();
        Assert.False(_client.HasMessages);
        Confirm();
        Assert.Equal(new Term(3), ExpectRevoke(7).Term);
    }

    [Fact]
    public void Leader_NoReaderOfTheStoreIsFree_CountsLeasesALittleLater()
    {
        _isCrowded = true;
        Lead(3, (7, 60, 0));
        Ask(7, renews: true);
        Settle();
        Assert.False(_user.HasMessages);
        _isCrowded = false;
        Pass(1);
        Prove();
        Assert.Equal((LeaseOutcome.Found, 60L), Answered());
    }

    [Fact]
    public void R52_StateWasFoundWrong_NobodyIsToldOfItsLeasesAndNoneEnds()
    {
        Lead(3, (7, 60, 0));
        Pass(62);
        _leases.Tell(new LeaseQuestions(ClusterId, [new LeaseQuestion(1, 8, false)]), _peer.Ref);
        _wasFoundCorrupt = true;
        Prove();
        Settle();
        Assert.False(_peer.HasMessages || _client.HasMessages);

        // Another node leads when this one stops.
        Follow(4);
        Assert.Equal(LeaseOutcome.NotLeader, Assert.Single(_peer.ExpectMsg<LeaseResponses>().Answers).Outcome);
    }

    [Fact]
    public void R39_DeposedLeader_ExpiresNothing()
    {
        Lead(3, (7, 60, 0));
        Pass(62);
        _client.ExpectMsg<SubmitRead>();

        // It has been stopped for so long that all its leases ran out; meanwhile another was elected, which confirmed
        // the read for it.
        Follow(4);
        Confirm();
        Pass(1000);
        Settle();
        Assert.False(_client.HasMessages);
    }

    [Fact]
    public void R39_LeaderOfAnotherTerm_BeginsAnewWithWhatTheStateSays()
    {
        Lead(3, (7, 60, 0));
        Pass(62);
        _client.ExpectMsg<SubmitRead>();

        // Deposed and elected again while the proof was on its way: another leader may have renewed in between.
        Follow(4);
        _leases.Tell(new LeaderKnown(true, null, new Term(5)));
        Settle();
        Confirm();
        Prove();
        Settle();
        Assert.False(_client.HasMessages);
        Pass(60.9);
        Settle();
        Assert.False(_client.HasMessages);
        Pass(0.2);
        Prove();
        Assert.Equal(new Term(5), ExpectRevoke(7).Term);
    }

    // A full disk rejects a large revocation for as long as it is full, so that is repeated less often.
    [Theory]
    [InlineData((int)BatchOutcome.Overloaded, 1)]
    [InlineData((int)BatchOutcome.DiskFull, 6)]
    public void Proposal_NotTaken_IsProposedAgainAfterAnotherProof(int outcome, int seconds)
    {
        Lead(3, (7, 60, 0));
        Pass(62);
        Prove();
        ProposeInTerm first = ExpectRevoke(7);
        _leases.Tell(new ForwardedBatchResponse(first.BatchId, (BatchOutcome)outcome, []));
        Settle();
        Pass(seconds);
        Prove();
        ProposeInTerm second = ExpectRevoke(7);
        Assert.NotEqual(first.BatchId, second.BatchId);

        Applied(11, new LeaseChange(LeaseChangeKind.Revoked, 7, default));
        _leases.Tell(new ForwardedBatchResponse(second.BatchId, BatchOutcome.Applied, []));
        Pass(1000);
        Settle();
        Assert.False(_client.HasMessages);
    }

    [Fact]
    public void Proof_ThatFailsWhileALeaseIsDue_IsTriedAgainALittleLater()
    {
        var scheduler = (TestScheduler)Sys.Scheduler;
        Lead(3, (7, 60, 0));
        Pass(62);
        _client.ExpectMsg<SubmitRead>();
        _leases.Tell(new ReadResponse(new RequestTimeoutException("No quorum.")), _client.Ref);
        Settle();

        // It is time, but nothing may wake it before.
        _now += TimeSpan.FromMilliseconds(20);
        scheduler.Advance(TimeSpan.FromMilliseconds(19));
        Settle();
        Assert.False(_client.HasMessages);
        scheduler.Advance(TimeSpan.FromMilliseconds(1));
        Prove();
        ExpectRevoke(7);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Expiry_NothingWasHeardOfItOrAnAlarmForbadeIt_IsProposedAgain(bool isForbidden)
    {
        Lead(3, (7, 60, 0));
        Pass(62);
        Prove();
        ulong batchId = ExpectRevoke(7).BatchId;
        _leases.Tell(isForbidden
            ? new ForwardedBatchResponse(
                batchId, BatchOutcome.Applied, [new CommandResult { Refusal = CommandRefusal.Corrupt }])
            : new ForwardedBatchResponse(batchId, BatchOutcome.Unknown, []));
        Pass(4);
        Settle();
        Assert.False(_client.HasMessages);
        Pass(2);
        Prove();
        ExpectRevoke(7);
    }

    [Fact]
    public void KeepAlive_OfACheckpointedLease_IsAnsweredOnceTheCheckpointIsTakenBack()
    {
        Lead(3, (7, 300, 20));
        Ask(7, renews: true);
        Prove();
        var reset = _client.ExpectMsg<ProposeInTerm>();
        LeaseCheckpoint checkpoint = Assert.Single(
            Assert.Single(CommandBatch.Parser.ParseFrom(reset.Payload.Span).Commands).LeaseCheckpoint.Leases);
        Assert.Equal((7L, 0L), (checkpoint.Id, checkpoint.Remaining));
        Settle();
        Assert.False(_user.HasMessages);

        Applied(11, new LeaseChange(LeaseChangeKind.Checkpointed, 7, new LeaseRecord(300, 0)));
        Assert.Equal((LeaseOutcome.Found, 300L), Answered());
    }

    [Fact]
    public void Grant_AppliedBeforeAndAfterPromotion_CountsOnce()
    {
        Applied(9, new LeaseChange(LeaseChangeKind.Granted, 7, new LeaseRecord(60, 0)));
        Lead(3, (7, 60, 0));
        Applied(10, new LeaseChange(LeaseChangeKind.Granted, 7, new LeaseRecord(60, 0)));
        Applied(11, new LeaseChange(LeaseChangeKind.Granted, 8, new LeaseRecord(30, 0)));
        Pass(30.1);
        Prove();
        ExpectRevoke(8);
    }

    [Fact]
    public void KeepAlive_OnAFollower_GoesToTheLeaderAndAgainToTheNextOne()
    {
        Follow(3);
        Ask(7, renews: true);
        var questions = _peer.ExpectMsg<LeaseQuestions>();
        LeaseQuestion question = Assert.Single(questions.Questions);
        Assert.Equal((ClusterId, 7L, true), (questions.ClusterId, question.Lease, question.Renews));

        Follow(4);
        question = Assert.Single(_peer.ExpectMsg<LeaseQuestions>().Questions);
        _leases.Tell(
            new LeaseResponses([new LeaseResponse(question.Id, LeaseOutcome.Found, 60, TimeSpan.FromSeconds(60))]));
        Assert.Equal((LeaseOutcome.Found, 60L), Answered());
    }

    [Fact]
    public void KeepAlive_WhoseAnswerIsLostOrRefused_IsAskedAgainUntilItsDeadline()
    {
        Follow(3);
        Ask(7, renews: true);
        LeaseQuestion question = Assert.Single(_peer.ExpectMsg<LeaseQuestions>().Questions);
        _leases.Tell(new LeaseResponses([new LeaseResponse(question.Id, LeaseOutcome.NotLeader, 0, default)]));
        Settle();
        Assert.False(_user.HasMessages || _peer.HasMessages);
        Pass(2);
        Assert.Equal(question, Assert.Single(_peer.ExpectMsg<LeaseQuestions>().Questions));
        Pass(3);
        Assert.IsType<RequestTimeoutException>(_user.ExpectMsg<LeaseReply>().Failure);
    }

    [Fact]
    public void Questions_OfAPeer_AreAnsweredByTheLeaderOnly()
    {
        var questions = new LeaseQuestions(ClusterId, [new LeaseQuestion(1, 7, true), new LeaseQuestion(2, 8, false)]);
        Follow(2);
        _leases.Tell(questions, _peer.Ref);
        Assert.All(_peer.ExpectMsg<LeaseResponses>().Answers, a => Assert.Equal(LeaseOutcome.NotLeader, a.Outcome));

        Lead(3, (7, 60, 0));
        _leases.Tell(questions with { ClusterId = 1 }, _peer.Ref);
        Assert.All(_peer.ExpectMsg<LeaseResponses>().Answers, a => Assert.Equal(LeaseOutcome.NotLeader, a.Outcome));
        _leases.Tell(questions, _peer.Ref);
        Prove();
        Assert.Equal(
            [LeaseOutcome.Found, LeaseOutcome.NotFound],
            _peer.ExpectMsg<LeaseResponses>().Answers.Select(a => a.Outcome));
    }

    [Fact]
    public void Questions_WhenLeadershipIsLost_AreGivenBack()
    {
        Lead(3, (7, 60, 0));
        _leases.Tell(new LeaseQuestions(ClusterId, [new LeaseQuestion(1, 7, true)]), _peer.Ref);
        _client.ExpectMsg<SubmitRead>();
        Follow(4);
        Assert.Equal(LeaseOutcome.NotLeader, Assert.Single(_peer.ExpectMsg<LeaseResponses>().Answers).Outcome);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Transfer_OfLeadership_WaitsForWhatIsLeftOfLeasesButNotForLong(bool isReplicated)
    {
        var transfer = new ProposeTransfer(5, new MemberId(2));
        Follow(2);
        _leases.Tell(new PrepareTransfer(transfer), _user.Ref);
        Assert.Equal(transfer, _user.ExpectMsg<ProposeTransfer>());

        Lead(3, (7, 60, 0));
        Pass(31);
        _leases.Tell(new PrepareTransfer(transfer), _user.Ref);
        Prove();
        var proposal = _client.ExpectMsg<ProposeInTerm>();
        LeaseCheckpoint checkpoint = Assert.Single(
            Assert.Single(CommandBatch.Parser.ParseFrom(proposal.Payload.Span).Commands).LeaseCheckpoint.Leases);
        Assert.Equal((7L, 30L), (checkpoint.Id, checkpoint.Remaining));
        Settle();
        Assert.False(_user.HasMessages);
        if (isReplicated)
        {
            Applied(11, new LeaseChange(LeaseChangeKind.Checkpointed, 7, new LeaseRecord(60, 30)));
            _leases.Tell(new ForwardedBatchResponse(proposal.BatchId, BatchOutcome.Applied, []));
        }
        else
        {
            Pass(1);
        }

        Assert.Equal(transfer, _user.ExpectMsg<ProposeTransfer>());
    }

    private void Lead(ulong term, params (long Id, long TimeToLive, long Checkpointed)[] leases)
    {
        _stored = [.. leases.Select(l => (l.Id, new LeaseRecord(l.TimeToLive, l.Checkpointed)))];
        _leases.Tell(new LeaderKnown(true, null, new Term(term)));
        Prove();
        Settle();
    }

    private void Follow(ulong term)
    {
        _leases.Tell(new LeaderKnown(false, "127.0.0.1:4063", new Term(term)));
        Settle();
    }

    private void Confirm() => _leases.Tell(new ReadResponse(null), _client.Ref);

    // The leader asks whether it still leads, and does.
    private void Prove()
    {
        _client.ExpectMsg<SubmitRead>();
        Confirm();
    }

    private void Ask(long lease, bool renews) => _leases.Tell(new AskLease(lease, renews, Timeout), _user.Ref);

    private void Applied(ulong index, LeaseChange change) =>
        _leases.Tell(
            new LeasesChanged([new AppliedEntry(new LogIndex(index), new Term(1), []) { LeaseChanges = [change] }]));

    private (LeaseOutcome Outcome, long TimeToLive) Answered()
    {
        LeaseResponse answer = _user.ExpectMsg<LeaseReply>().Answer;
        return (answer.Outcome, answer.TimeToLive);
    }

    private ProposeInTerm ExpectRevoke(long lease)
    {
        var proposal = _client.ExpectMsg<ProposeInTerm>();
        Assert.Equal(
            lease, Assert.Single(CommandBatch.Parser.ParseFrom(proposal.Payload.Span).Commands).LeaseRevoke.Id);
        return proposal;
    }

    private void Pass(double seconds)
    {
        Settle();
        _now += TimeSpan.FromSeconds(seconds);
        _leases.Tell(ClockTick.Instance);
    }

    // Twice: what is gathered comes after what was in the mailbox.
    private void Settle()
    {
        for (int i = 0; i < 2; i++)
        {
            _leases.Tell(new Identify(i), TestActor);
            ExpectMsg<ActorIdentity>();
        }
    }
}
