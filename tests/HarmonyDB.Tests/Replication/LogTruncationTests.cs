using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>How much a replica keeps of its log that the store does not need.</summary>
public sealed class LogTruncationTests
{
    private const long RetainedForFollowersBytes = 1_000;

    [Fact]
    public void W5_DiskIsFull_NothingIsKeptBackUntilThereIsSpaceAgain()
    {
        var cluster = new ReplicaCluster(options => options, RetainedForFollowersBytes, ["n1", "n2", "n3"]);
        cluster.Run(TimeSpan.FromSeconds(3));
        cluster.Write(10);
        ReplicaCluster.Node node = cluster.Leader;
        LogIndex applied = node.Replica.View.Applied;

        TruncateLogEffect first = Truncation(node, replica => replica.StoreCheckpointed(new LogIndex(3)));
        Assert.Equal(
            (4ul, 1L << 30, RetainedForFollowersBytes),
            (first.FirstIndexToKeep.Value, first.RetainBytes, first.FollowersRetainBytes));

        // No checkpoint need come any more: the same is cut once more, and all of it.
        TruncateLogEffect atOnce = Truncation(node, replica => replica.SpaceChanged(DiskPart.Log, isFull: true));
        Assert.Equal((4ul, 0L, 0L), (atOnce.FirstIndexToKeep.Value, atOnce.RetainBytes, atOnce.FollowersRetainBytes));
        TruncateLogEffect later = Truncation(node, replica => replica.StoreCheckpointed(new LogIndex(5)));
        Assert.Equal((6ul, 0L, 0L), (later.FirstIndexToKeep.Value, later.RetainBytes, later.FollowersRetainBytes));

        node.Replica.SpaceChanged(DiskPart.Log, isFull: false);
        Assert.Equal(1L << 30, Truncation(node, replica => replica.StoreCheckpointed(applied)).RetainBytes);
    }

    [Fact]
    public void W5_StartedOnAFullDisk_CutsWhatTheStoreNeedsNoMore()
    {
        var cluster = new ReplicaCluster(options => options, RetainedForFollowersBytes, ["n1", "n2", "n3"]);
        cluster.Run(TimeSpan.FromSeconds(3));
        cluster.Write(10);
        string name = cluster.Leader.Name;
        ulong applied = cluster.Leader.Replica.View.Applied.Value;
        cluster.Restart(name);

        TruncateLogEffect truncation = Truncation(
            cluster[name], replica => replica.SpaceChanged(DiskPart.Log, isFull: true));
        Assert.Equal((applied + 1, 0L), (truncation.FirstIndexToKeep.Value, truncation.RetainBytes));
    }

    [Fact]
    public void W5_DiskIsFullWhileASnapshotIsOnItsWay_NothingIsKeptForItsReceiver()
    {
        var cluster = new ReplicaCluster(options => options, 0, ["n1", "n2", "n3"]);
        cluster.Run(TimeSpan.FromSeconds(3));
        string away = ReplicaCluster.Follower(cluster);
        cluster.Down.Add(away);
        cluster.Write(10);
        cluster.TruncateLogs();
        cluster.Loses = (_, _, message) => message is SnapshotChunk;
        cluster.Down.Clear();
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node node = cluster.Leader;
        Assert.Equal(1, node.Snapshots.Open);

        cluster.Write(10);
        LogIndex applied = node.Replica.View.Applied;
        cluster.TruncateLogs();
        Assert.Equal(10, node.Log.Count);
        cluster.Write(10);

        Assert.Equal(
            applied.Next,
            Truncation(node, replica => replica.SpaceChanged(DiskPart.Log, isFull: true)).FirstIndexToKeep);
        applied = node.Replica.View.Applied;
        Assert.Equal(applied.Next, Truncation(node, replica => replica.StoreCheckpointed(applied)).FirstIndexToKeep);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void DiskFillsWhileAFollowerLags_TheLeaderKeepsItsLogAndLeadsForAWhile(bool catchesUp)
    {
        var cluster = new ReplicaCluster(options => options, RetainedForFollowersBytes, ["n1", "n2", "n3"]);
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        string slow = ReplicaCluster.Follower(cluster);
        cluster.Down.Add(slow);
        cluster.Write(3);
        Truncation(leader, replica => replica.StoreCheckpointed(replica.View.Applied));

        TruncateLogEffect kept = Truncation(leader, replica => replica.SpaceChanged(DiskPart.Log, isFull: true));
        cluster.Run(TimeSpan.FromMilliseconds(200));

        Assert.Equal(RetainedForFollowersBytes, kept.FollowersRetainBytes);
        Assert.True(kept.FollowersNeedFrom < kept.FirstIndexToKeep);
        Assert.Same(leader, cluster.Leader);
        if (catchesUp)
        {
            cluster.Down.Clear();
        }

        cluster.Run(TimeSpan.FromSeconds(catchesUp ? 2 : 4));
        Assert.NotSame(leader, cluster.Leader);
    }

    [Theory]
    [InlineData(1, 100_000, 1024)]
    [InlineData(1, 400, 100)]
    [InlineData(2, 100_000, 1024)]
    [InlineData(3, 100_000, 128)]
    public void SmallStoreThatOnlyItsLogCanRebuild_KeepsWhatTheVolumeAllows(int voters, long roomMiB, long keptMiB)
    {
        var cluster = new ReplicaCluster(
            options => options, RetainedForFollowersBytes, [.. Enumerable.Range(1, voters).Select(i => $"n{i}")]);
        cluster.Run(TimeSpan.FromSeconds(3));
        cluster.Write(10);

        TruncateLogEffect asked = Truncation(cluster.Leader, replica => replica.StoreCheckpointed(new LogIndex(3)));

        var budget = new LogBudget(1 << 20, roomMiB << 20);
        Assert.Equal(keptMiB << 20, budget.Limit(asked with { Auto = new(true, true) }).RetainBytes);
    }

    private static TruncateLogEffect Truncation(ReplicaCluster.Node node, Action<HarmonyDB.Replication.Replica> happens)
    {
        node.Replica.TakeEffects();
        happens(node.Replica);
        return Assert.Single(node.Replica.TakeEffects().OfType<TruncateLogEffect>());
    }
}
