using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;
using SnapshotProgress = HarmonyDB.Client.SnapshotProgress;

namespace HarmonyDB.Tests.Replication;

/// <summary>A long transfer across restarts, leader changes and slow links.</summary>
public sealed class SnapshotResumptionTests
{
    private const int Chunk = SnapshotWindow.ChunkBytes;
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    private readonly ReplicaCluster _cluster;
    private readonly string _away;
    private readonly ReplicaCluster.Node _first;
    private readonly ReplicaCluster.Node _second;

    public SnapshotResumptionTests()
    {
        _cluster = SnapshotTransferTests.Behind(out _away);
        _first = _cluster.Leader;
        _second = _cluster[new[] { "n1", "n2", "n3" }.Single(name => name != _away && name != _first.Name)];
        SetSize(20 * Chunk);
    }

    private SnapshotHost Receiver => _cluster[_away].Snapshots;

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    [InlineData((5 * Chunk) + 1000)]
    public void ReceiverRestarts_ContinuesWithWhatItsDiskHas(int lostBytes)
    {
        StallAt(10 * Chunk);
        Receiver.Lose(lostBytes);
        _cluster.Restart(_away);
        Finish();

        Assert.Equal((10 * Chunk) - lostBytes, Receiver.Written[0]);
        Assert.Equal((1, 0), (_first.Snapshots.Opened, _first.Snapshots.Open));
    }

    [Fact]
    public void ReceiverRestarts_AndHasLostMoreThanTheSenderKeeps_StartsOver()
    {
        SetSize(SnapshotWindow.RetainedBytes + (20 * Chunk));
        StallAt(SnapshotWindow.RetainedBytes + (10 * Chunk));
        Receiver.Lose(Receiver.StagedBytes - Chunk);
        _cluster.Restart(_away);
        Finish();

        Assert.Equal((0, 2), (Receiver.Written[0], _first.Snapshots.Opened));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void ReceiverRestarts_AndVerifiesForLongerThanThePinTimeout_IsWaitedFor()
    {
        StallAt(10 * Chunk);
        _cluster.Restart(_away);
        Receiver.ResumesSlowly = true;
        _cluster.Loses = (_, _, _) => false;
        _cluster.Run(TimeSpan.FromMinutes(11));
        Receiver.Continue(_cluster[_away]);
        Finish();

        Assert.Equal((10 * Chunk, 1), (Receiver.Written[0], _first.Snapshots.Opened));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void LeaderChanges_FormerLeaderFinishesIt_AndTheNewOneHasKeptTheLog(bool changesBack, bool receiverRestarts)
    {
        StallAt(10 * Chunk);
        WriteAndTruncate();
        MakeLeader(_second);
        WriteAndTruncate();
        if (changesBack)
        {
            MakeLeader(_first);
        }

        if (receiverRestarts)
        {
            _cluster.Restart(_away);
        }

        _cluster.Run(TimeSpan.FromSeconds(30));
        WriteAndTruncate();
        Finish();

        Assert.Equal((1, 0, 0), (_first.Snapshots.Opened, _first.Snapshots.Open, _second.Snapshots.Opened));
        Assert.Equal(Receiver.Written.Distinct(), Receiver.Written);

        // Afterwards no member keeps entries for it.
        _cluster.Run(TimeSpan.FromSeconds(11));
        WriteAndTruncate();
        Assert.All([_first, _second], node => Assert.InRange(node.Log.Count, 0, 1));
    }

    [Fact]
    public void LeaderChanges_AndTheFormerLeaderIsGone_NewLeaderSendsItsOwn()
    {
        StallAt(10 * Chunk);
        MakeLeader(_second);
        _cluster.Down.Add(_first.Name);
        _cluster.Run(AWhile);
        Finish();
        Assert.Equal(1, _second.Snapshots.Opened);

        _cluster.Down.Clear();
        _cluster.Run(AWhile);
        Assert.Equal(0, _first.Snapshots.Open);
    }

    [Fact]
    public void LeaderChanges_AndTheNewLeadersLogDoesNotContinueIt_NewLeaderSendsItsOwnAtOnce()
    {
        StallAt(10 * Chunk);
        _cluster.Write(5);
        _second.Log.Clear();
        _second.Replica.LogTruncated(_second.Replica.View.Applied.Next);
        MakeLeader(_second);
        _cluster.Run(TimeSpan.FromSeconds(1));

        Assert.Equal((0, 1), (_first.Snapshots.Open, _second.Snapshots.Open));
        Finish();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void SenderIsSilentForThePinTimeout_WhatWasReceivedIsDeleted()
    {
        StallAt(10 * Chunk);
        _cluster.Loses = (_, _, message) => message is SnapshotChunk;
        _cluster.Run(TimeSpan.FromMinutes(9));
        Assert.Equal(10 * Chunk, Receiver.StagedBytes);
        _cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal(0, Receiver.StagedBytes);
    }

    [Fact]
    public void Progress_IsKnownToEveryMemberUntilTheSnapshotIsInstalled()
    {
        StallAt(10 * Chunk);
        var expected = new SnapshotProgress(Id(_first), _first.Replica.View.Applied.Value, 10 * Chunk, 20 * Chunk);
        ReplicaCluster.Node[] nodes = [_first, _second, _cluster[_away]];
        Assert.All(nodes, node => Assert.Equal(expected, Reported(node)));
        Finish();
        Assert.All(nodes, node => Assert.Null(Reported(node)));

        SnapshotProgress? Reported(ReplicaCluster.Node node) =>
            node.Replica.View.Progress.Single(member => member.MemberId == Id(_cluster[_away])).Snapshot;
    }

    [Theory]
    [InlineData(false, SnapshotWindow.MaxBytes)]
    [InlineData(true, SnapshotWindow.MinBytes)]
    [Trait("Speed", "Slow")]
    public void RoundTripOfTenMilliseconds_CarriesAsMuchAsTheReceiverAccepts(bool isNarrow, int windowBytes)
    {
        SetSize(48 << 20);
        _cluster.Delays = message => message is SnapshotChunk;
        _cluster.Rewrites = isNarrow ? FromNarrowReceiver : _cluster.Rewrites;
        long most = 0;
        for (int i = 0; i < 100 && Receiver.Installed.Count == 0; i++)
        {
            long before = Receiver.StagedBytes;
            _cluster.Run(TimeSpan.FromMilliseconds(10));
            most = Math.Max(most, Receiver.StagedBytes - before);
        }

        Assert.Equal(windowBytes, most);
    }

    private static ulong Id(ReplicaCluster.Node node) => node.Replica.View.Identity.MemberId;

    private static IPeerMessage FromNarrowReceiver(IPeerMessage message) => message switch
    {
        SnapshotAck answer => answer with { WindowBytes = SnapshotWindow.MinBytes },
        _ => message,
    };

    private void SetSize(int bytes) =>
        _first.Snapshots.StreamBytes = _second.Snapshots.StreamBytes = Receiver.StreamBytes = bytes;

    // Only the chunk at the offset is lost, so the receiver still hears from the sender.
    private void StallAt(long offset)
    {
        _cluster.Loses = (_, _, message) => message is SnapshotChunk chunk && chunk.Offset == offset;
        _cluster.Run(AWhile);
        Assert.Equal(offset, Receiver.StagedBytes);
    }

    private void MakeLeader(ReplicaCluster.Node node) =>
        Assert.Equal(ChangeOutcome.Done, _cluster.Transfer(new MemberId(Id(node))).Outcome);

    private void WriteAndTruncate()
    {
        _cluster.Write(5);
        _cluster.TruncateLogs();
    }

    private void Finish()
    {
        _cluster.Loses = (_, _, _) => false;
        _cluster.Run(AWhile);
        Assert.Single(Receiver.Installed);
        Assert.Equal(_cluster.Leader.Replica.View.Applied, _cluster[_away].Replica.View.Applied);
    }
}
