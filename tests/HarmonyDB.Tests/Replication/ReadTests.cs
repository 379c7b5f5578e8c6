using HarmonyDB.Messages;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class ReadTests
{
    [Fact]
    public void R21_FollowerReadWaitsForAnEntryItDoesNotHave_LeaderIsLost_ReadFailsInsteadOfWaitingForEver()
    {
        var cluster = new ReplicaCluster("a", "b", "c");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        ReplicaCluster.Node follower =
            new[] { "a", "b", "c" }.Select(name => cluster[name]).First(node => node != leader);
        cluster.Loses = (_, to, message) => to == follower.Name && message is PeerFrame { Message: AppendEntries };
        cluster.Write(1);

        follower.Replica.ReadIndex(7, cluster.Now);
        cluster.Execute(follower);
        cluster.Run(TimeSpan.FromMilliseconds(100));
        Assert.Empty(follower.Told.OfType<CompleteReadEffect>());

        cluster.Down.Add(leader.Name);
        cluster.Run(TimeSpan.FromSeconds(1));
        Assert.Equal([new CompleteReadEffect(7, false)], follower.Told.OfType<CompleteReadEffect>());
    }

    [Fact]
    public void Reads_StoreStandsStill_OnlyTheNewestWaitForIt()
    {
        var cluster = new ReplicaCluster("a", "b", "c");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        leader.IsStoreStalled = true;
        cluster.Write(1);
        for (ulong i = 1; i <= 1500; i++)
        {
            leader.Replica.ReadIndex(i, cluster.Now);
            cluster.Execute(leader);
            cluster.Run(TimeSpan.FromMilliseconds(10));
        }

        cluster.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(
            Enumerable.Range(1, 1500 - 1024).Select(i => new CompleteReadEffect((ulong)i, false)),
            leader.Told.OfType<CompleteReadEffect>());

        leader.Told.Clear();
        leader.IsStoreStalled = false;
        cluster.Write(1);
        Assert.Equal(1024, leader.Told.OfType<CompleteReadEffect>().Count(a => a.Confirmed));
    }
}
