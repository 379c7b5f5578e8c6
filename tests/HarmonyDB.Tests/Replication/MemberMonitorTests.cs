using HarmonyDB.Messages;
using HarmonyDB.Replication;
using Xunit;
using MemberProgress = HarmonyDB.Client.MemberProgress;

namespace HarmonyDB.Tests.Replication;

public sealed class MemberMonitorTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(10);

    [Fact]
    public void MemberLostAndBack_IsLoggedOnceByName_AndFollowersHaveTheReport()
    {
        var cluster = ReplicaCluster.Born();
        cluster.Run(AWhile);
        string lost = ReplicaCluster.Follower(cluster);
        ulong id = cluster[lost].Replica.View.Identity.MemberId;
        cluster.Down.Add(lost);
        ReplicaCluster.Node follower = cluster[ReplicaCluster.Follower(cluster)];
        cluster.Write(7);
        cluster.Run(AWhile);

        MemberProgress down = Assert.Single(follower.Replica.View.Progress, member => member.IsDown);
        Assert.Equal((id, 7L, ClusterVersion.Newest), (down.MemberId, down.Lag!.Value, down.SupportedClusterVersion));
        Assert.InRange(down.LastContact!.Value.TotalSeconds, 9, 12);

        cluster.Down.Clear();
        cluster.Run(AWhile);

        Assert.Equal([0L, 0L, 0L], follower.Replica.View.Progress.Select(member => member.IsDown ? null : member.Lag));
        Assert.Equal([$"Member {lost} is down", $"Member {lost} is back"], Contacts(cluster.Leader));
        Assert.Empty(Contacts(follower));
    }

    [Fact]
    public void LeaderLost_ItsSuccessorReportsIt_AndWithoutAQuorumThereIsNoReport()
    {
        var cluster = ReplicaCluster.Born();
        string old = cluster.Leader.Name;
        cluster.Down.Add(old);
        cluster.Run(AWhile);
        ReplicaCluster.Node leader = cluster.Leader;

        Assert.Equal([$"Member {old} is down"], Contacts(leader));
        Assert.Null(Assert.Single(leader.Replica.View.Progress, member => member.IsDown).Lag);

        cluster.Down.Add(ReplicaCluster.Follower(cluster));
        cluster.Run(AWhile);
        Assert.Empty(leader.Replica.View.Progress);
    }

    private static IEnumerable<string> Contacts(ReplicaCluster.Node node) =>
        node.Told.OfType<NoticeEffect>().Where(n => n.Kind == NoticeKind.Contact).Select(n => n.Text.Split(':')[0]);
}
