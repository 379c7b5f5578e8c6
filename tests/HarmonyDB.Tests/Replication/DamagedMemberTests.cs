using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>
/// A member whose files were damaged comes back in its own place: as another member, that learns first, and only while
/// the others have a quorum.
/// </summary>
public sealed class DamagedMemberTests
{
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(3);

    [Fact]
    public void W4_R9_DamagedFollower_OthersHaveAQuorum_IsReplacedByItselfCatchesUpAndVotesAgain()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        string damaged = Follower(cluster);
        ulong old = cluster[damaged].Replica.View.Identity.MemberId;

        cluster.Damage(damaged, birth: 500);
        cluster.Run(Settled);

        ReplicaView view = cluster[damaged].Replica.View;
        Assert.Equal(4ul, view.Identity.MemberId);
        Assert.Equal(default, view.Identity.Replaces);
        ClusterConfiguration configuration = cluster.Leader.Replica.View.Configuration!;
        Assert.Null(configuration.Find(new MemberId(old)));
        Assert.False(configuration.Find(new MemberId(4))!.IsLearner);
        Assert.Equal(3, configuration.Members.Count);
        Assert.Equal(cluster.Leader.Replica.View.Applied, view.Applied);
        Assert.Contains(
            cluster.Leader.Told.OfType<NoticeEffect>(),
            n => n.IsWarning && n.Text.Contains("were corrupt", StringComparison.Ordinal));

        // What the leader still has to say to the old member is not for the new one.
        Assert.DoesNotContain(cluster[damaged].Told.OfType<NoticeEffect>(), n => n.Kind == NoticeKind.Refusal);
    }

    [Fact]
    public void W4_DamagedFollower_OthersHaveNoQuorum_WaitsAndNeitherVotesNorCountsUntilTheyHave()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        string damaged = Follower(cluster);
        string third = cluster.Leader.Name == "n1"
            ? (damaged == "n2" ? "n3" : "n2")
            : (damaged == "n1" ? (cluster.Leader.Name == "n2" ? "n3" : "n2") : "n1");
        LogIndex commit = cluster.Leader.Replica.View.Commit;

        cluster.Down.Add(third);
        cluster.Damage(damaged, birth: 500);
        cluster.Run(Settled);

        Assert.True(cluster[damaged].Replica.View.Identity.IsBlank);
        Assert.Empty(cluster[damaged].StopReasons);
        Assert.All(
            new[] { "n1", "n2", "n3" },
            n => Assert.True(n == damaged || cluster[n].Replica.View.Commit <= commit.Next));
        Assert.DoesNotContain(
            new[] { "n1", "n2", "n3" }, n => !cluster.Down.Contains(n) && cluster[n].Replica.View.IsLeader);

        cluster.Down.Remove(third);
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.Equal(4ul, cluster[damaged].Replica.View.Identity.MemberId);
        Assert.False(cluster.Leader.Replica.View.Configuration!.Find(new MemberId(4))!.IsLearner);
    }

    [Fact]
    public void W4_DamagedFollower_LeaderThatStaysWithoutAQuorum_DoesNotEvenProposeTheChange()
    {
        // With check-quorum a leader would be gone before this matters.
        var cluster = new ReplicaCluster(options => options with { CheckQuorum = false }, "n1", "n2", "n3");
        cluster.Run(Settled);
        ReplicaCluster.Node leader = cluster.Leader;
        string[] followers = [.. new[] { "n1", "n2", "n3" }.Where(n => n != leader.Name)];
        ulong damaged = cluster[followers[0]].Replica.View.Identity.MemberId;
        cluster.Down.Add(followers[1]);
        cluster.Run(Settled);

        cluster.Damage(followers[0], birth: 500);
        cluster.Run(Settled);
        Assert.True(leader.Replica.View.IsLeader);
        Assert.NotNull(leader.Replica.View.Configuration!.Find(new MemberId(damaged)));
        Assert.Equal(3, leader.Replica.View.Configuration!.Members.Count);

        cluster.Down.Clear();
        cluster.Run(Settled);
        Assert.Null(cluster.Leader.Replica.View.Configuration!.Find(new MemberId(damaged)));
    }

    [Fact]
    public void W4_AllMembersDamaged_TheyNeverMakeANewEmptyCluster()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        foreach (string name in new[] { "n1", "n2", "n3" })
        {
            cluster.Damage(name, birth: 500 + name[1]);
        }

        cluster.Run(Settled);
        Assert.All(new[] { "n1", "n2", "n3" }, n => Assert.True(cluster[n].Replica.View.Identity.IsBlank));
        Assert.All(new[] { "n1", "n2", "n3" }, n => Assert.Contains(
            "all listed members lost their files", cluster[n].StopReasons.First(), StringComparison.Ordinal));
    }

    [Fact]
    public void W4_AllMembersDamaged_OneHearsOnlyAnswers_StopsAllTheSame()
    {
        ReplicaCluster cluster = Born();
        cluster.Loses = (_, to, message) => to == "n1" && message is Hello;
        foreach (string name in new[] { "n1", "n2", "n3" })
        {
            cluster.Damage(name, birth: 500 + name[1]);
        }

        cluster.Run(Settled);
        Assert.Contains(
            "all listed members lost their files", cluster["n1"].StopReasons.First(), StringComparison.Ordinal);
    }

    [Fact]
    public void W4_TwoOfThreeDamaged_TheThirdTellsThemSoAndBothStopWithFileOffsetAndWhatToRun()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        cluster.Damage("n2", birth: 500);
        cluster.Damage("n3", birth: 501);

        cluster.Run(Settled);

        Assert.All(new[] { "n2", "n3" }, n =>
        {
            string reason = cluster[n].StopReasons.First();
            Assert.StartsWith(
                $"The log of {n} is damaged at byte 4096. This node was member {n[1]} of cluster",
                reason,
                StringComparison.Ordinal);
            Assert.Contains(
                "2 of 3 voters (n2, n3) lost their files, and 2 are a quorum", reason, StringComparison.Ordinal);
            Assert.Contains("run harmony start here again", reason, StringComparison.Ordinal);
        });
        Assert.Empty(cluster["n1"].StopReasons);
    }

    [Fact]
    public void W4_OneOfTwoDamaged_TheOtherIsNoQuorumAlone_Stops()
    {
        var cluster = new ReplicaCluster("n1", "n2");
        cluster.Run(Settled);
        string damaged = cluster["n1"].Replica.View.IsLeader ? "n2" : "n1";
        cluster.Down.Add(damaged);
        cluster.Run(Settled);
        cluster.Damage(damaged, birth: 500);
        cluster.Down.Remove(damaged);

        cluster.Run(Settled);

        Assert.Contains("1 of 2 voters", cluster[damaged].StopReasons.First(), StringComparison.Ordinal);
    }

    [Fact]
    public void W4_TwoOfFiveDamaged_TheOthersAreAQuorum_BothComeBackAndNeitherStops()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3", "n4", "n5");
        cluster.Run(Settled);
        string[] damaged = [.. new[] { "n1", "n2", "n3" }.Where(n => n != cluster.Leader.Name).Take(2)];
        cluster.Damage(damaged[0], birth: 500);
        cluster.Damage(damaged[1], birth: 501);

        cluster.Run(TimeSpan.FromSeconds(10));

        Assert.All(damaged, n => Assert.Empty(cluster[n].StopReasons));
        Assert.All(damaged, n =>
            Assert.False(cluster.Leader.Replica.View.Configuration!.Find(
                new MemberId(cluster[n].Replica.View.Identity.MemberId))!.IsLearner));
    }

    [Fact]
    public void R6_ReplacedMemberLeads_OneThatKnowsOnlyTheOldOneAtItsAddressAnswersItAndCatchesUp()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3", "n4", "n5");
        cluster.Run(Settled);
        string[] followers = [.. new[] { "n1", "n2", "n3" }.Where(n => n != cluster.Leader.Name).Take(2)];
        cluster.Down.Add(followers[0]);
        cluster.Damage(followers[1], birth: 500);
        cluster.Run(Settled);
        Assert.Equal(ChangeOutcome.Done, cluster.Transfer(new MemberId(6)).Outcome);
        Assert.Equal(followers[1], cluster.Leader.Name);

        cluster.Down.Clear();
        cluster.Run(Settled);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[followers[0]].Replica.View.Applied);
        Assert.NotNull(cluster[followers[0]].Replica.View.Configuration!.Find(new MemberId(6)));
    }

    [Fact]
    public void W4_OthersDoNotAnswer_StopsAfterTheTimeoutAndSaysWhoIsMissing()
    {
        ReplicaCluster cluster = Born();
        cluster.Down.Add("n1");
        cluster.Down.Add("n3");
        cluster.Damage("n2", birth: 500);

        cluster.Run(TimeSpan.FromSeconds(295));
        Assert.Empty(cluster["n2"].StopReasons);
        cluster.Down.Remove("n3");
        cluster.Run(TimeSpan.FromSeconds(6));

        string reason = cluster["n2"].StopReasons.First();
        Assert.Contains(
            "n1 did not respond, n3 is up, but the members have no leader", reason, StringComparison.Ordinal);
        Assert.Contains("harmony.recovery.quorum-timeout (300 s)", reason, StringComparison.Ordinal);
    }

    [Fact]
    public void W4_R9_FirstListedIsEmptyAndTheOthersAreDamaged_NoNewClusterIsBorn()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        cluster.Wipe("n1", 600);
        cluster.Damage("n2", birth: 502);
        cluster.Damage("n3", birth: 503);

        cluster.Run(Settled);
        Assert.All(new[] { "n1", "n2", "n3" }, n => Assert.True(cluster[n].Replica.View.Identity.IsBlank));
    }

    [Fact]
    public void W4_DamagedMember_WasRemovedMeanwhile_IsRefusedAndStops()
    {
        ReplicaCluster cluster = Born();
        string damaged = Follower(cluster);
        ulong old = cluster[damaged].Replica.View.Identity.MemberId;
        cluster.Down.Add(damaged);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(new MemberId(old))).Outcome);

        cluster.Damage(damaged, birth: 500);
        cluster.Down.Remove(damaged);
        cluster.Run(Settled);

        Assert.NotEmpty(cluster[damaged].StopReasons);
        Assert.Equal(2, cluster.Leader.Replica.View.Configuration!.Members.Count);
    }

    private static ReplicaCluster Born()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(Settled);
        return cluster;
    }

    private static string Follower(ReplicaCluster cluster) =>
        new[] { "n1", "n2", "n3" }.First(n => n != cluster.Leader.Name);
}
