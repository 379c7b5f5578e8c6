using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>
/// Silence counts only while a member could have heard something: what a pause of its host is not, and an election is
/// not held for it (R37).
/// </summary>
public sealed class SilenceTests
{
    private static readonly MemberId One = new(1);
    private static readonly MemberId Two = new(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Extension = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    [Fact]
    public void R37_TimeSetBeforeAStep_TheLeaderCountsAsHeardThen()
    {
        var cluster = Cluster();
        cluster.Elect(1);
        var follower = cluster[2].Node;
        var heardAt = cluster[2].Now + TimeSpan.FromMilliseconds(240);

        follower.SetTime(heardAt);
        follower.Step(new Heartbeat(One, Two, follower.Term, LogIndex.Zero, 1));

        Assert.True(
            follower.NextDeadline >= heardAt + TimeSpan.FromMilliseconds(250),
            $"It waits until {follower.NextDeadline} only.");
    }

    [Theory]
    [InlineData(1, Role.Leader, Role.Follower)]
    [InlineData(2, Role.Follower, Role.PreCandidate)]
    public void KeepLeader_AfterALongSilence_KeepsTheRoleForOneTimeout(int member, Role kept, Role afterwards)
    {
        var cluster = Cluster();
        cluster.Elect(1);
        var host = member == 1 ? cluster[1] : cluster[2];
        var now = host.Now + Pause;

        host.Node.SetTime(now);
        host.Node.KeepLeader();
        host.Node.Tick(now);

        Assert.Equal(kept, host.Node.Role);
        Assert.True(host.Node.NextDeadline > now);
        host.Node.Tick(now + Pause);
        Assert.Equal(afterwards, host.Node.Role);
    }

    [Fact]
    public void R37_TimeSetPastTheDeadline_NothingHappensBeforeTheTick()
    {
        var cluster = Cluster();
        cluster.Elect(1);
        var follower = cluster[2].Node;

        follower.SetTime(cluster[2].Now + Pause);
        Assert.Equal((Role.Follower, false), (follower.Role, follower.HasReady));

        follower.Tick(cluster[2].Now + Pause);
        Assert.Equal(Role.PreCandidate, follower.Role);
    }

    [Fact]
    public void SetTime_Backwards_Throws()
    {
        var node = Cluster()[1].Node;
        node.SetTime(Moment);

        Assert.Throws<ArgumentOutOfRangeException>(() => node.SetTime(TimeSpan.Zero));
    }

    [Fact]
    public void R37_FollowerThatSlept_ListensOnceMoreAndThenStands()
    {
        var cluster = Cluster();
        cluster.Elect(1);

        cluster[2].AdvanceLate(Pause);
        Assert.Equal((Role.Follower, One), (cluster[2].Node.Role, cluster[2].Node.Leader));
        cluster[2].AdvanceLate(Extension - Moment);
        Assert.Equal(Role.Follower, cluster[2].Node.Role);
        // However late it is again: one that is always late must not wait for ever.
        cluster[2].AdvanceLate(Pause);
        Assert.Equal(Role.PreCandidate, cluster[2].Node.Role);
    }

    [Fact]
    public void R37_FollowerThatSlept_HearsTheLeaderAndMaySleepAgain()
    {
        var cluster = Cluster();
        cluster.Elect(1);

        for (var i = 0UL; i < 3; i++)
        {
            cluster[2].AdvanceLate(Pause);
            cluster.Deliver(new Heartbeat(One, Two, cluster[2].Node.Term, LogIndex.Zero, i));
            cluster.Take();
        }

        Assert.Equal((Role.Follower, One), (cluster[2].Node.Role, cluster[2].Node.Leader));
    }

    [Fact]
    public void R37_LeaderThatSlept_SendsHeartbeatsAndGivesUpOnlyIfStillNobodyAnswers()
    {
        var cluster = Cluster();
        var leader = cluster.Elect(1);

        leader.AdvanceLate(Pause);
        Assert.Equal(Role.Leader, leader.Node.Role);
        Assert.Equal(2, cluster.Take().OfType<Heartbeat>().Count());
        leader.Advance(Extension - Moment);
        Assert.Equal(Role.Leader, leader.Node.Role);
        leader.AdvanceLate(Moment);
        Assert.Equal(Role.Follower, leader.Node.Role);
    }

    [Fact]
    public void R37_LeaderThatSlept_HearsAQuorumAndLeadsOn()
    {
        var cluster = Cluster();
        var leader = cluster.Elect(1);

        leader.AdvanceLate(Pause);
        cluster.Deliver(new HeartbeatResponse(Two, One, leader.Node.Term, 1));
        cluster.Take();
        leader.Advance(Extension + Extension);

        Assert.Equal(Role.Leader, leader.Node.Role);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void CandidateThatSlept_CountsTheVotesThatCameMeanwhile(bool withPreVote)
    {
        var cluster = new TestCluster(3, options => options with { PreVote = withPreVote });
        var candidate = cluster[1];
        candidate.AdvanceToDeadline();
        var standing = (candidate.Node.Role, candidate.Node.Term);
        var answers = new List<RaftMessage>();
        foreach (var question in cluster.Take(m => m.To == Two))
        {
            cluster.Deliver(question);
            answers.AddRange(cluster.Take(m => m.To == One));
        }

        candidate.AdvanceLate(Pause);
        Assert.Equal(standing, (candidate.Node.Role, candidate.Node.Term));
        answers.ForEach(answer => cluster.Deliver(answer));
        Assert.Equal(withPreVote ? Role.Candidate : Role.Leader, candidate.Node.Role);
    }

    private static TestCluster Cluster() => new(3, options => options with { PreVote = true, CheckQuorum = true });
}
