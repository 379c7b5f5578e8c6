using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>When the cluster version rises, and what becomes of nodes that are too old.</summary>
public sealed class ClusterVersionTests
{
    private const int Last = ClusterVersion.Oldest;

    private static readonly string[] Names = ["n1", "n2", "n3"];
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(ClusterVersion.Newest)]
    [InlineData(Last, "n1")]
    [InlineData(Last, "n3")]
    public void Bootstrap_StartsAtTheNewestVersionOfAllFounders(int expected, params string[] old)
    {
        ReplicaCluster cluster = Start(old);

        Assert.All(
            Names, name => Assert.Equal(expected, ClusterConfiguration.VersionOf(cluster[name].Log[0].Payload.Span)));
        AssertVersion(expected, cluster);
    }

    [Fact]
    public void Upgrade_OneMemberAfterTheOther_RaisesTheVersionAfterTheLast()
    {
        ReplicaCluster cluster = Start(Names);

        Upgrade(cluster, "n1");
        Upgrade(cluster, "n2");
        AssertVersion(Last, cluster);
        Assert.Equal(["n3 (supports version 9)"], LocalVersionGate.MembersBelow(10, cluster["n1"].Replica.View));
        Upgrade(cluster, "n3");

        AssertVersion(ClusterVersion.Newest, cluster);
        Assert.Single(cluster["n1"].Told.OfType<NoticeEffect>(), n => n.Text.Contains(
            $"version is now {ClusterVersion.Newest}", StringComparison.Ordinal));
    }

    [Fact]
    public void Upgrade_ALearnerIsOldOrHasNotStarted_WaitsForIt()
    {
        ReplicaCluster cluster = Start("n3");
        cluster.Change(new AddMember(ReplicaCluster.Address("n4"), IsLearner: true));
        Upgrade(cluster, "n3");
        AssertVersion(Last, cluster);
        Assert.Equal(["n4:4053 (not heard from)"], LocalVersionGate.MembersBelow(10, cluster.Leader.Replica.View));

        cluster.Releases["n4"] = Last;
        cluster.Join("n4");
        cluster.Run(AWhile);
        AssertVersion(Last, cluster);

        Upgrade(cluster, "n4");
        AssertVersion(ClusterVersion.Newest, cluster);
    }

    [Fact]
    public void Upgrade_AnUpgradedMemberIsDown_WaitsBecauseItMayComeBackOld()
    {
        ReplicaCluster cluster = Start(Names);
        Upgrade(cluster, "n1");
        Upgrade(cluster, "n2");
        cluster.Holding.Add("n3");
        Upgrade(cluster, "n3");
        cluster.Down.Add("n1");
        cluster.Run(AWhile);

        cluster.Holding.Clear();
        Upgrade(cluster, "n3");

        AssertVersion(Last, cluster);
        Assert.Equal(ChangeOutcome.MembersTooOld, cluster.Change(new FinalizeUpgrade()).Outcome);
    }

    [Fact]
    public void Finalize_OneMemberHoldsTheVersion_RaisesIt()
    {
        ReplicaCluster cluster = Start(Names);
        cluster.Holding.Add("n1");
        Upgrade(cluster, "n1");
        Upgrade(cluster, "n2");
        Upgrade(cluster, "n3");
        cluster.Transfer(new MemberId(2));
        cluster.Run(AWhile);
        AssertVersion(Last, cluster);

        Assert.Equal(ChangeOutcome.Done, cluster.Change(new FinalizeUpgrade()).Outcome);

        AssertVersion(ClusterVersion.Newest, cluster);
    }

    [Fact]
    public void Join_NodeIsTooOld_IsNotBoundAndStopsWithTheReason()
    {
        ReplicaCluster cluster = Start();
        cluster.Change(new AddMember(ReplicaCluster.Address("n4"), IsLearner: true));

        cluster.Releases["n4"] = Last;
        cluster.Join("n4");
        cluster.Run(AWhile);

        Assert.False(cluster.Leader.Replica.View.Configuration!.Members[^1].IsBound);
        Assert.Contains(
            $"is at version {ClusterVersion.Newest}", cluster["n4"].StopReasons.First(), StringComparison.Ordinal);
    }

    [Fact]
    public void Rollback_AfterTheVersionRose_GetsNoEntriesUntilItIsUpgradedAgain()
    {
        ReplicaCluster cluster = Start();
        string name = ReplicaCluster.Follower(cluster);
        cluster.Releases[name] = Last;
        cluster.Restart(name);

        // Even if its Hello messages are lost at first.
        cluster.Loses = (_, _, message) => message is Hello;
        cluster.Run(AWhile);
        int entries = cluster[name].Log.Count;
        cluster.Write(3);
        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);

        Assert.Equal(entries, cluster[name].Log.Count);
        Assert.Contains("newer release", cluster[name].StopReasons.First(), StringComparison.Ordinal);
        Upgrade(cluster, name);
        Assert.Equal(cluster.Leader.Log.Count, cluster[name].Log.Count);
        Assert.Empty(cluster[name].StopReasons);
    }

    [Fact]
    public void Peer_OfAReleaseBeforeTheLast_GetsNothing_AndTheLeaderNamesTheRemedy()
    {
        ReplicaCluster cluster = Start(Names);
        string name = ReplicaCluster.Follower(cluster);
        cluster.Releases[name] = Last - 1;
        cluster.Restart(name);
        cluster.Run(AWhile);
        int entries = cluster[name].Log.Count;

        cluster.Write(3);

        Assert.Equal(entries, cluster[name].Log.Count);
        Assert.Contains(
            cluster.Leader.Told.OfType<NoticeEffect>(),
            notice => notice.Text.Contains("upgrade all members to 0.10.0 first", StringComparison.Ordinal));
    }

    private static ReplicaCluster Start(params string[] old)
    {
        var cluster = new ReplicaCluster(Names);
        foreach (string name in old)
        {
            cluster.Releases[name] = Last;
            cluster.Wipe(name, birth: name[^1]);
        }

        cluster.Run(AWhile);
        return cluster;
    }

    private static void Upgrade(ReplicaCluster cluster, string name)
    {
        cluster.Releases.Remove(name);
        cluster.Restart(name);
        cluster.Run(AWhile);
    }

    private static void AssertVersion(int expected, ReplicaCluster cluster) =>
        Assert.All(Names, name => Assert.Equal(expected, cluster[name].Replica.View.Configuration!.Version));
}
