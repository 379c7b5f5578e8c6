using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>Whether a member gets a snapshot although the log has the entries that it lacks.</summary>
public sealed class SnapshotChoiceTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    private readonly ReplicaCluster _cluster = new(options => options with { MaximumTailBytes = 1 }, "n1", "n2", "n3");
    private readonly ReplicaCluster.Node _away;

    public SnapshotChoiceTests()
    {
        _cluster.Run(AWhile);
        _cluster.TruncateLogs();
        _away = _cluster[ReplicaCluster.Follower(_cluster)];
        _cluster.Down.Add(_away.Name);
        _cluster.Write(20);
        _cluster.Down.Clear();
        _cluster.Leader.CatchUpCost = new CatchUpCost(200 << 20, 1 << 20);
    }

    [Theory]
    [InlineData(200, 1, 1)]
    [InlineData(200, 100, 0)]
    [InlineData(20, 1, 0)]
    public void Snapshot_IsSentOnlyIfMuchSmaller(int logMebibytes, int storeMebibytes, int snapshots)
    {
        _cluster.Leader.CatchUpCost = new CatchUpCost(logMebibytes << 20, storeMebibytes << 20);

        CatchUp(opened: snapshots, installed: snapshots);
    }

    [Fact]
    public void SnapshotOfANewLeaderFails_TheLogIsSent()
    {
        _cluster.Down.Add(_away.Name);
        _cluster.Transfer(_cluster[ReplicaCluster.Follower(_cluster)].Replica.Node!.Id);
        _cluster.Down.Clear();
        _cluster.Leader.CatchUpCost = new CatchUpCost(200 << 20, 1 << 20);
        _cluster.Loses = (_, _, message) => message is SnapshotChunk { IsLast: true };
        _cluster.Rewrites = message =>
            message is SnapshotAck ack ? ack with { Status = SnapshotStatus.Failed } : message;

        CatchUp(opened: 1, installed: 0);
    }

    [Fact]
    public void FollowersDiskIsFull_TheLogIsSent()
    {
        _away.Replica.SpaceChanged(DiskPart.Store, isFull: true);

        CatchUp(opened: 0, installed: 0);
    }

    [Fact]
    public void LateResponseAndNewEntries_NeitherCancelNorRepeatTheSnapshot()
    {
        _cluster.Loses = (_, _, message) => message is SnapshotChunk;
        _cluster.Run(AWhile);
        RaftNode node = _away.Replica.Node!;
        _cluster.Leader.Replica.Node!.Step(
            new AppendEntriesResponse(node.Id, node.Leader, node.Term, true, node.LastIndex, default, default));
        _cluster.Write(20);
        _cluster.Loses = (_, _, _) => false;

        CatchUp(opened: 1, installed: 1);
    }

    private void CatchUp(int opened, int installed)
    {
        _cluster.Run(AWhile);
        Assert.Equal(_cluster.Leader.Replica.View.Applied, _away.Replica.View.Applied);
        Assert.Equal((opened, installed), (_cluster.Leader.Snapshots.Opened, _away.Snapshots.Installed.Count));
    }
}
