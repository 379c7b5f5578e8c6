using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>The leader says of each batch when it came how far.</summary>
public sealed class BatchTimesTests
{
    [Fact]
    public void Batch_FollowersGetItLater_SaysWhenItWasProposedDurableAndCommitted()
    {
        var cluster = new ReplicaCluster("a", "b", "c");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        cluster.Write(1);
        leader.Told.Clear();

        TimeSpan proposed = cluster.Now;
        cluster.Loses = (_, _, message) => message is PeerFrame { Message: AppendEntries };
        leader.Replica.SetTime(proposed);
        leader.Replica.Propose(7, new byte[] { 1 });
        cluster.Execute(leader);
        cluster.Run(TimeSpan.FromMilliseconds(100));
        cluster.Loses = (_, _, _) => false;
        cluster.Run(TimeSpan.FromSeconds(1));

        BatchTimes times = Assert.Single(leader.Told.OfType<CompleteBatchEffect>()).Times;
        Assert.Equal((proposed, proposed), (times.Proposed, times.Durable));
        Assert.InRange(times.Committed - proposed, TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(500));
    }

    [Fact]
    public void IndexTimes_AskedInOrder_GivesTheMomentThatCoveredEach()
    {
        var times = new IndexTimes();
        times.Reach(new LogIndex(3), TimeSpan.FromSeconds(1));
        times.Reach(new LogIndex(3), TimeSpan.FromSeconds(2));
        times.Reach(new LogIndex(9), TimeSpan.FromSeconds(3));
        Assert.Equal(
            [1, 1, 3, 3], new ulong[] { 2, 3, 4, 9 }.Select(i => (int)times.TakeThrough(new LogIndex(i)).TotalSeconds));

        // Another leader cut off what was not committed.
        times.Clear();
        times.Reach(new LogIndex(5), TimeSpan.FromSeconds(4));
        Assert.Equal(4, times.TakeThrough(new LogIndex(5)).TotalSeconds);
    }
}
