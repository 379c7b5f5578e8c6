using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Leases;

/// <summary>The lessor of one leader, with a clock that the test moves and a log that the test is.</summary>
public sealed class LessorTests
{
    private static readonly TimeSpan Extension = TimeSpan.FromMilliseconds(500);

    private readonly Lessor _lessor = new(new LessorOptions(TimeSpan.FromSeconds(60), Extension));

    [Fact]
    public void TakeProposal_LeaseThatRanOut_IsRevokedAndNotBefore()
    {
        Promote();
        Grant(7, 10, At(100));
        Assert.Equal(At(110), _lessor.NextDeadline);
        Assert.Null(_lessor.TakeProposal(At(109.999)));

        Command revoke = Assert.Single(_lessor.TakeProposal(At(110))!.Commands);
        Assert.Equal(7, revoke.LeaseRevoke.Id);
        Assert.Null(_lessor.TakeProposal(At(200)));

        Revoked(7, At(110.1));
        _lessor.Settled(true, At(110.1));
        Assert.Equal((0, TimeSpan.MaxValue), (_lessor.Count, _lessor.NextDeadline));
    }

    [Theory]
    [InlineData(1, 100, 250)]
    [InlineData(100, 100, 10)]
    [InlineData(1, 1 << 20, 4)]
    [InlineData(100_000, 1 << 30, 1)]
    public void TakeProposal_LeasesWithManyKeysOrBytes_EndInSmallStepsAtTheSameRate(int keys, int bytes, int perStep)
    {
        var lessor = new Lessor(new LessorOptions(At(60), Extension), _ => new LeaseSize(keys, bytes));
        lessor.Promote([.. Enumerable.Range(1, 500).Select(id => ((long)id, new LeaseRecord(10, 0)))], At(0));
        TimeSpan now = default;
        for (int step = 0; step < 500 / perStep; step++)
        {
            now = lessor.NextDeadline;
            Assert.Equal(perStep, lessor.TakeProposal(now)!.Commands.Count);
            lessor.Settled(true, now);
        }

        Assert.Equal(TimeSpan.MaxValue, lessor.NextDeadline);
        Assert.InRange(now - Extension, At(10.04), At(10.1));
    }

    [Fact]
    public void Renew_Lease_GivesItAllOfItsTimeAgain()
    {
        Promote();
        Grant(7, 10, At(100));
        Assert.Equal(RenewalStatus.Renewed, _lessor.Renew(7, At(109)));
        Assert.Null(_lessor.TakeProposal(At(118.999)));
        Assert.True(_lessor.TryGet(7, At(118), out TimeSpan timeToLive, out TimeSpan remaining));
        Assert.Equal((10, 1), (timeToLive.TotalSeconds, remaining.TotalSeconds));
        Assert.NotNull(_lessor.TakeProposal(At(119)));
        Assert.Equal(RenewalStatus.NotFound, _lessor.Renew(7, At(119)));
        Assert.Equal(RenewalStatus.NotFound, _lessor.Renew(8, At(119)));
    }

    [Fact]
    public void Promote_AfterFailover_GivesWhatIsLeftAndAnElectionMore()
    {
        _lessor.Promote([(7, new LeaseRecord(300, 0)), (8, new LeaseRecord(300, 20))], At(1000));
        Assert.Null(_lessor.TakeProposal(At(1020.499)));
        Assert.Equal(8, Assert.Single(_lessor.TakeProposal(At(1020.5))!.Commands).LeaseRevoke.Id);
        Assert.True(_lessor.TryGet(7, At(1000), out _, out TimeSpan remaining));
        Assert.Equal(TimeSpan.FromSeconds(300) + Extension, remaining);
    }

    [Fact]
    public void Demote_Lessor_ForgetsEverything()
    {
        Promote();
        Grant(7, 10, At(0));
        _lessor.Demote();
        Assert.Equal((false, 0, TimeSpan.MaxValue), (_lessor.IsPromoted, _lessor.Count, _lessor.NextDeadline));
        Assert.Null(_lessor.TakeProposal(At(1000)));
    }

    [Fact]
    public void TakeProposal_LongLease_IsCheckpointedRoundedUp()
    {
        Promote();
        Grant(7, 300, At(0));
        Grant(8, 60, At(0));
        LeaseCheckpoint checkpoint = Assert.Single(
            Assert.Single(_lessor.TakeProposal(At(60.0))!.Commands, c => c.LeaseCheckpoint is not null)
                .LeaseCheckpoint.Leases);
        Assert.Equal((7L, 240L), (checkpoint.Id, checkpoint.Remaining));
        Checkpointed(7, 300, 240, At(60.1));
        Revoked(8, At(60.1));
        _lessor.Settled(true, At(60.1));

        // The next one is an interval later, and says no less than there is.
        Assert.Equal(At(120.1), _lessor.NextDeadline);
        checkpoint = Assert.Single(Assert.Single(_lessor.TakeProposal(At(120.2))!.Commands).LeaseCheckpoint.Leases);
        Assert.Equal(180, checkpoint.Remaining);
    }

    [Fact]
    public void CheckpointAll_LeadershipIsToBeHandedOver_SaysWhatIsLeftOfShortLeasesToo()
    {
        Promote();
        Grant(7, 50, At(0));
        Grant(8, 50, At(29.5));
        _lessor.CheckpointAll(At(30));
        Assert.False(_lessor.IsSettled(At(30)));
        LeaseCheckpoint checkpoint = Assert.Single(
            Assert.Single(_lessor.TakeProposal(At(30))!.Commands).LeaseCheckpoint.Leases);
        Assert.Equal((7L, 20L), (checkpoint.Id, checkpoint.Remaining));
        Assert.False(_lessor.IsSettled(At(30)));

        Checkpointed(7, 50, 20, At(30.1));
        _lessor.Settled(true, At(30.1));
        Assert.True(_lessor.IsSettled(At(30.1)));

        // This leader continues with it if no other takes over.
        Assert.Equal(At(50), _lessor.NextDeadline);
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(31)));
    }

    [Fact]
    public void Renew_CheckpointedLease_WaitsUntilTheCheckpointIsTakenBack()
    {
        _lessor.Promote([(7, new LeaseRecord(300, 20))], At(0));
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(10)));
        Assert.False(_lessor.IsRenewed(7));

        LeaseCheckpoint reset = Assert.Single(
            Assert.Single(_lessor.TakeProposal(At(10))!.Commands).LeaseCheckpoint.Leases);
        Assert.Equal((7L, 0L), (reset.Id, reset.Remaining));
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(11)));
        Checkpointed(7, 300, 0, At(12));
        Assert.True(_lessor.IsRenewed(7));
        _lessor.Settled(true, At(12));
        Assert.Equal(RenewalStatus.Renewed, _lessor.Renew(7, At(13)));
        Assert.Null(_lessor.TakeProposal(At(13)));
    }

    [Fact]
    public void Renew_WhileACheckpointIsUnderWay_WaitsUntilThatIsTakenBackToo()
    {
        Promote();
        Grant(7, 300, At(0));
        Assert.NotNull(_lessor.TakeProposal(At(60)));
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(60)));
        Checkpointed(7, 300, 240, At(61));
        Assert.False(_lessor.IsRenewed(7));
        _lessor.Settled(true, At(61));

        LeaseCheckpoint reset = Assert.Single(
            Assert.Single(_lessor.TakeProposal(At(61))!.Commands).LeaseCheckpoint.Leases);
        Assert.Equal(0, reset.Remaining);
        Checkpointed(7, 300, 0, At(62));
        Assert.True(_lessor.IsRenewed(7));
    }

    [Fact]
    public void TakeProposal_Lease_NamesTheEntryThatGrantedIt()
    {
        _lessor.Promote(
            [(7, new LeaseRecord(10, 0) { GrantedAt = 3 }), (8, new LeaseRecord(300, 0) { GrantedAt = 4 })], At(0));
        CommandBatch proposal = _lessor.TakeProposal(At(60))!;
        Assert.Equal(3UL, proposal.Commands[0].LeaseRevoke.GrantedAt);
        Assert.Equal(4UL, Assert.Single(proposal.Commands[1].LeaseCheckpoint.Leases).GrantedAt);
        Revoked(7, At(60));
        _lessor.Apply(
            new LeaseChange(LeaseChangeKind.Checkpointed, 8, new LeaseRecord(300, 241) { GrantedAt = 4 }), At(60));
        _lessor.Settled(true, At(60));
        _lessor.Renew(8, At(61));
        Assert.Equal(
            4UL, Assert.Single(Assert.Single(_lessor.TakeProposal(At(61))!.Commands).LeaseCheckpoint.Leases).GrantedAt);
    }

    [Fact]
    public void Settled_NotTaken_IsProposedAgainALittleLater()
    {
        Promote();
        Grant(7, 10, At(0));
        Assert.NotNull(_lessor.TakeProposal(At(10)));
        _lessor.Settled(false, At(10));
        Assert.Null(_lessor.TakeProposal(At(10.049)));
        Assert.Equal(RenewalStatus.Renewed, _lessor.Renew(7, At(10.049)));
        Assert.Null(_lessor.TakeProposal(At(20)));
        Assert.NotNull(_lessor.TakeProposal(At(20.05)));
    }

    [Fact]
    public void Settled_CheckpointThatIsNotTaken_KeepsNoRenewalWaiting()
    {
        Promote();
        Grant(7, 300, At(0));
        Assert.NotNull(_lessor.TakeProposal(At(60)));
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(60)));
        _lessor.Settled(false, At(60));
        Assert.Equal((true, RenewalStatus.Renewed), (_lessor.IsRenewed(7), _lessor.Renew(7, At(61))));

        // One that was applied has to be taken back, however often that is refused.
        Assert.NotNull(_lessor.TakeProposal(At(121)));
        Checkpointed(7, 300, 240, At(121));
        _lessor.Settled(true, At(121));
        Assert.Equal(RenewalStatus.Waits, _lessor.Renew(7, At(122)));
        Assert.NotNull(_lessor.TakeProposal(At(122)));
        _lessor.Settled(false, At(122));
        Assert.Equal((false, RenewalStatus.Waits), (_lessor.IsRenewed(7), _lessor.Renew(7, At(123))));
        Assert.Equal(
            0, Assert.Single(Assert.Single(_lessor.TakeProposal(At(123))!.Commands).LeaseCheckpoint.Leases).Remaining);
    }

    [Fact]
    public void PutOffEnds_LeaseThatMayNotEnd_HoldsBackNoOther()
    {
        Promote();
        Grant(7, 10, At(0));
        Grant(8, 200, At(0));
        Assert.Equal(7, Assert.Single(_lessor.TakeProposal(At(10))!.Commands).LeaseRevoke.Id);
        _lessor.PostponeRevokes(At(100), mayStillBeRevoked: false);
        _lessor.Settled(true, At(10));

        Assert.Null(_lessor.TakeProposal(At(59)));
        Assert.Equal(8, Assert.Single(Assert.Single(_lessor.TakeProposal(At(60))!.Commands).LeaseCheckpoint.Leases).Id);
        _lessor.Settled(true, At(60));
        Assert.Equal(7, Assert.Single(_lessor.TakeProposal(At(100))!.Commands).LeaseRevoke.Id);
    }

    [Fact]
    public void PutOffEnds_NothingWasHeardOfTheProposal_IsProposedAgainAndNotRenewedBefore()
    {
        Promote();
        Grant(7, 10, At(0));
        Assert.NotNull(_lessor.TakeProposal(At(10)));
        _lessor.PostponeRevokes(At(20), mayStillBeRevoked: true);
        _lessor.Settled(true, At(15));
        Assert.Equal(RenewalStatus.NotFound, _lessor.Renew(7, At(16)));

        // It is certain of the second that it was not taken, and of the first nothing.
        Assert.Equal(7, Assert.Single(_lessor.TakeProposal(At(20))!.Commands).LeaseRevoke.Id);
        _lessor.Settled(false, At(20));
        Assert.Equal(RenewalStatus.NotFound, _lessor.Renew(7, At(20.01)));

        // The third was applied, so the first was before it, and the lease was kept.
        Assert.Equal(7, Assert.Single(_lessor.TakeProposal(At(21))!.Commands).LeaseRevoke.Id);
        _lessor.PostponeRevokes(At(30), mayStillBeRevoked: false);
        _lessor.Settled(true, At(21));
        Assert.Equal(RenewalStatus.Renewed, _lessor.Renew(7, At(22)));
    }

    [Fact]
    public void TakeProposal_ManyAtOnce_ComeInBoundedProposalsAtABoundedRate()
    {
        var options = new LessorOptions(TimeSpan.FromSeconds(60), Extension);
        Promote();
        for (int id = 1; id <= (3 * options.RevokesMaximum) - 1; id++)
        {
            Grant(id, 10, At(0));
        }

        TimeSpan now = At(10);
        var sizes = new List<int>();
        for (CommandBatch? proposal;
            (proposal = _lessor.TakeProposal(now)) is not null;
            now += options.ProposalInterval)
        {
            sizes.Add(proposal.Commands.Count);
            foreach (Command command in proposal.Commands)
            {
                Revoked(command.LeaseRevoke.Id, now);
            }

            _lessor.Settled(true, now);
            Assert.Null(_lessor.TakeProposal(now));
        }

        Assert.Equal([options.RevokesMaximum, options.RevokesMaximum, options.RevokesMaximum - 1], sizes);
    }

    [Fact]
    public void Defer_LeaseThatRunsOut_IsSparedWhileItsHolderWaits()
    {
        Promote();
        Grant(7, 10, At(0));
        _lessor.Defer(7, At(9.99));
        Assert.Null(_lessor.TakeProposal(At(10)));
        Assert.NotNull(_lessor.TakeProposal(At(9.99) + Extension));
    }

    [Fact]
    public void NextDeadline_NothingDue_AllocatesNothing()
    {
        Promote();
        for (int id = 1; id <= 1000; id++)
        {
            Grant(id, 10 + id, At(0));
        }

        _lessor.Renew(500, At(1));
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1000; i++)
        {
            _lessor.Renew(1 + (i % 1000), At(2));
            _ = _lessor.NextDeadline;
            Assert.Null(_lessor.TakeProposal(At(3)));
        }

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Promote() => _lessor.Promote([], TimeSpan.Zero);

    private void Grant(long id, long timeToLive, TimeSpan now) =>
        _lessor.Apply(new LeaseChange(LeaseChangeKind.Granted, id, new LeaseRecord(timeToLive, 0)), now);

    private void Revoked(long id, TimeSpan now) =>
        _lessor.Apply(new LeaseChange(LeaseChangeKind.Revoked, id, default), now);

    private void Checkpointed(long id, long timeToLive, long remaining, TimeSpan now) =>
        _lessor.Apply(new LeaseChange(LeaseChangeKind.Checkpointed, id, new LeaseRecord(timeToLive, remaining)), now);
}
