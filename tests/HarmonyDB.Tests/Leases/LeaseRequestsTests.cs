using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Leases;

/// <summary>How and when a leader responds to lease requests.</summary>
public sealed class LeaseRequestsTests
{
    private static readonly TimeSpan Now = TimeSpan.FromSeconds(5);

    private const int QuestionsMaximum = 3000;

    private readonly Lessor _lessor = new(new LessorOptions(TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(1)));
    private readonly LeaseRequests<string> _questions;

    public LeaseRequestsTests()
    {
        _questions = new LeaseRequests<string>(_lessor, QuestionsMaximum);
        _lessor.Promote([(7, new LeaseRecord(60, 0)), (8, new LeaseRecord(300, 20))], Now);
    }

    [Fact]
    public void Proved_AnswersWhatCameBeforeTheProofAndNothingElse()
    {
        Ask(1, 7);
        _questions.ProofBegun();
        Ask(2, 7);
        Assert.True(_questions.NeedsProof);
        _questions.Proved(Now);
        Assert.Equal([(1UL, LeaseOutcome.Found)], Answers());
        _questions.ProofBegun();
        Assert.False(_questions.NeedsProof);
        _questions.NotProved();
        _questions.Proved(Now);
        Assert.Empty(Answers());
        Assert.True(_questions.NeedsProof);
    }

    [Fact]
    public void Changed_LeaseEndsWhileItsRenewalWaits_IsNotFound()
    {
        Ask(1, 8);
        Ask(2, 8);
        _questions.ProofBegun();
        _questions.Proved(Now);
        Assert.Empty(Answers());
        _questions.Changed(new LeaseChange(LeaseChangeKind.Revoked, 8, default), Now);
        Assert.Equal([(1UL, LeaseOutcome.NotFound), (2UL, LeaseOutcome.NotFound)], Answers().Order());
    }

    [Fact]
    public void Proved_EndOfTheLeaseIsProposedAlready_IsNotRenewed()
    {
        TimeSpan over = Now + TimeSpan.FromSeconds(62);
        Assert.Equal([8, 7], _lessor.TakeProposal(over)!.Commands.Select(c => c.LeaseRevoke.Id));
        Ask(1, 7);
        _questions.Ask("n2", new LeaseQuestion(2, 7, Renews: false), over);
        _questions.ProofBegun();
        _questions.Proved(over);
        Assert.Equal([(1UL, LeaseOutcome.NotFound), (2UL, LeaseOutcome.Found)], Answers());
    }

    [Fact]
    public void Proved_TakesLong_LeaseWhoseRenewalWaitsForTheNextProofDoesNotEnd()
    {
        Ask(1, 8);
        _questions.ProofBegun();
        Ask(2, 7);
        TimeSpan over = Now + TimeSpan.FromSeconds(62);
        _questions.Proved(over);
        Assert.DoesNotContain(_lessor.TakeProposal(over)!.Commands, c => c.LeaseRevoke is not null);
        _questions.ProofBegun();
        _questions.Proved(over);
        Assert.Contains((2UL, LeaseOutcome.Found), Answers());
    }

    [Fact]
    public void Ask_AgainAndAgainWhileTheProofTakesLong_TakesNoRoomOfOthers()
    {
        for (int i = 0; i < QuestionsMaximum; i++)
        {
            Ask(1, 7);
        }

        Ask(2, 7);
        _questions.ProofBegun();
        _questions.Proved(Now);
        Assert.Equal([(1UL, LeaseOutcome.Found), (2UL, LeaseOutcome.Found)], Answers());

        // Its response may have been lost.
        Ask(1, 7);
        _questions.ProofBegun();
        _questions.Proved(Now);
        Assert.Equal([(1UL, LeaseOutcome.Found)], Answers());
    }

    [Fact]
    public void Ask_WithoutRoom_LeaseDoesNotEndAtOnce()
    {
        for (ulong id = 1; id <= QuestionsMaximum; id++)
        {
            Ask(id, 8);
        }

        TimeSpan over = Now + TimeSpan.FromSeconds(62);
        _questions.Ask("n2", new LeaseQuestion(QuestionsMaximum + 1, 7, Renews: true), over);
        Assert.Equal([(QuestionsMaximum + 1UL, LeaseOutcome.Overloaded)], Answers());
        Assert.Equal(8, Assert.Single(_lessor.TakeProposal(over)!.Commands).LeaseRevoke.Id);
    }

    [Fact]
    public void Proved_RenewalsThatCannotBeWrittenDown_ShutOutNoOthersAndTheLastAreAnsweredOnceTheyCan()
    {
        for (ulong id = 1; id <= 3 * QuestionsMaximum; id++)
        {
            Ask(id, 8);
            _questions.ProofBegun();
            _questions.Proved(Now);
        }

        Ask(0, 7);
        _questions.ProofBegun();
        _questions.Proved(Now);
        Assert.Equal([(0UL, LeaseOutcome.Found)], Answers());

        _questions.Changed(new LeaseChange(LeaseChangeKind.Checkpointed, 8, new LeaseRecord(300, 0)), Now);
        List<(ulong Id, LeaseOutcome Outcome)> answers = Answers();
        Assert.InRange(answers.Count, QuestionsMaximum / 2, QuestionsMaximum);
        Assert.Contains((3UL * QuestionsMaximum, LeaseOutcome.Found), answers);
    }

    [Fact]
    public void Settled_CheckpointIsRefused_RenewalThatWaitedForItIsAnswered()
    {
        _questions.Changed(new LeaseChange(LeaseChangeKind.Granted, 9, new LeaseRecord(300, 0)), Now);
        TimeSpan later = Now + TimeSpan.FromSeconds(100);
        Assert.Contains(_lessor.TakeProposal(later)!.Commands, c => c.LeaseCheckpoint?.Leases.Single().Id == 9);
        Ask(1, 9);
        _questions.ProofBegun();
        _questions.Proved(later);
        Assert.Empty(Answers());
        _questions.Settled(isTaken: false, later);
        Assert.Equal([(1UL, LeaseOutcome.Found)], Answers());
    }

    [Fact]
    public void LeadershipLost_GivesBackWhatWaitsForAProofAndForTheLog()
    {
        Ask(1, 8);
        _questions.ProofBegun();
        _questions.Proved(Now);
        Ask(2, 7);
        _questions.LeadershipLost();
        Assert.Equal([(1UL, LeaseOutcome.NotLeader), (2UL, LeaseOutcome.NotLeader)], Answers().Order());
        Assert.False(_questions.NeedsProof);
    }

    [Fact]
    public void A1_ManyAnswersToOne_ComeInMessagesThatFitAFrame()
    {
        for (ulong id = 1; id <= 3001; id++)
        {
            Ask(id, long.MinValue + (long)id);
        }

        Assert.Equal([(3001UL, LeaseOutcome.Overloaded)], Answers());
        _questions.ProofBegun();
        _questions.Proved(Now);
        IReadOnlyList<(string Asker, LeaseResponses Answers)> messages = _questions.TakeResponses();
        Assert.Equal([1024, 1024, 952], messages.Select(m => m.Answers.Answers.Count));
    }

    private void Ask(ulong id, long lease) => _questions.Ask("n2", new LeaseQuestion(id, lease, Renews: true), Now);

    private List<(ulong Id, LeaseOutcome Outcome)> Answers() =>
        [.. _questions.TakeResponses().SelectMany(m => m.Answers.Answers).Select(a => (a.Id, a.Outcome))];
}
