using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>Snapshot transfers over links that drop, corrupt, duplicate and stall.</summary>
public sealed class SnapshotTransferTests
{
    private const int PartBytes = 64 << 10;
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(1)]
    [InlineData(60)]
    public void Transfer_ReceiverOutOfReachInTheMiddle_IsGoneOnWithWhereItWas(int seconds)
    {
        ReplicaCluster cluster = Behind(out string away);
        cluster.Loses = (_, to, message) => to == away && message is SnapshotChunk { Offset: >= 2 * PartBytes };
        cluster.Run(AWhile);
        Assert.Equal([0L, PartBytes], cluster[away].Snapshots.Written);

        cluster.Down.Add(away);
        cluster.Run(TimeSpan.FromSeconds(seconds));
        cluster.Loses = (_, _, _) => false;
        cluster.Down.Remove(away);
        cluster.Run(AWhile);

        Assert.Equal([0L, PartBytes, 2 * PartBytes, 3 * PartBytes, 4 * PartBytes], cluster[away].Snapshots.Written);
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
        Assert.Equal(0, cluster.Leader.Snapshots.Open);
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    public void Transfer_EveryThirdMessageOfItIsLost_ArrivesWholeAndOnce()
    {
        ReplicaCluster cluster = Behind(out string away);
        int sent = 0;
        cluster.Loses = (_, _, message) => message is SnapshotChunk or SnapshotAck && ++sent % 3 == 0;
        cluster.Run(TimeSpan.FromSeconds(20));
        Assert.Single(cluster[away].Snapshots.Installed);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[away].Replica.View.Applied);
    }

    [Fact]
    public void Transfer_PartsAreLostButLaterOnesArrive_AreSentAgainWithoutWaiting()
    {
        ReplicaCluster cluster = Behind(out string away);
        var lost = new HashSet<long>();
        TimeSpan? firstLost = null;
        cluster.Loses = (_, _, message) =>
        {
            bool isLost = message is SnapshotChunk { Offset: PartBytes or 3 * PartBytes } chunk
                && lost.Add(chunk.Offset);
            firstLost ??= isLost ? cluster.Now : null;
            return isLost;
        };
        for (int i = 0; i < 300 && cluster[away].Snapshots.Installed.Count == 0; i++)
        {
            cluster.Run(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal(2, lost.Count);
        Assert.InRange(cluster.Now - firstLost!.Value, TimeSpan.Zero, TimeSpan.FromMilliseconds(400));
    }

    [Fact]
    public void Transfer_FirstPartIsLostButLaterOnesArrive_IsNotBegunAnew()
    {
        ReplicaCluster cluster = Behind(out string away);
        bool isLost = false;
        cluster.Loses = (_, _, message) => !isLost && message is SnapshotChunk { Offset: 0 } && (isLost = true);
        cluster.Run(AWhile);
        Assert.True(isLost);
        Assert.Single(cluster[away].Snapshots.Installed);
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
    }

    [Fact]
    public void Transfer_LaterChunksOvertakeTheFirst_AndTheirResponsesComeLast_IsNotAborted()
    {
        ReplicaCluster cluster = Behind(out string away);
        var early = new List<IPeerMessage>();
        bool hasBegun = false;
        cluster.Delays = message => message is SnapshotChunk chunk && (chunk.Offset == 0 || hasBegun);
        cluster.Loses = (_, _, message) =>
        {
            hasBegun |= message is SnapshotAck { ReceivedBytes: > 0 };
            early.AddRange(!hasBegun && message is SnapshotAck ? [message] : []);
            return !hasBegun && message is SnapshotAck;
        };
        for (int i = 0; i < 1000 && !hasBegun; i++)
        {
            cluster.Run(TimeSpan.FromMilliseconds(10));
        }

        cluster.Leader.Replica.Receive(early[0]);
        cluster.Execute(cluster.Leader);
        cluster.Run(AWhile);

        Assert.Single(cluster[away].Snapshots.Installed);
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
    }

    [Fact]
    public void Transfer_PartDamagedOnTheWay_IsNotTakenAndSentAgain()
    {
        ReplicaCluster cluster = Behind(out string away);
        bool damaged = false;
        cluster.Loses = (_, to, message) =>
        {
            if (damaged || message is not SnapshotChunk { Offset: PartBytes } chunk)
            {
                return false;
            }

            damaged = true;
            byte[] data = chunk.Data.ToArray();
            data[17] ^= 4;
            cluster[to].Replica.Receive(chunk with { Data = data });
            cluster.Execute(cluster[to]);
            return true;
        };
        cluster.Run(AWhile);
        Assert.True(damaged);
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Transfer_ReceiverGoneForGood_IsGivenUpWhenItsStateMayNotBeKeptLonger()
    {
        ReplicaCluster cluster = Behind(out string away);
        cluster.Loses = (_, to, message) => to == away && message is SnapshotChunk;
        cluster.Run(TimeSpan.FromMinutes(9));
        Assert.Equal((1, 1), (cluster.Leader.Snapshots.Opened, cluster.Leader.Snapshots.Open));
        cluster.Down.Add(away);
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal(0, cluster.Leader.Snapshots.Open);
        Assert.Contains(
            cluster.Leader.Told.OfType<NoticeEffect>(),
            n => n.Text.Contains("harmony.snapshot.pin-timeout", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Transfer_TakesLongerThanTheTimeoutButGetsOn_ArrivesAtTheFirstTry()
    {
        ReplicaCluster cluster = Behind(out string away);
        TimeSpan began = cluster.Now;
        cluster.Loses = (_, _, message) => message is SnapshotChunk chunk
            && chunk.Offset / PartBytes > (cluster.Now - began) / TimeSpan.FromMinutes(4);
        cluster.Run(TimeSpan.FromMinutes(17));
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Transfer_ReceiverAnswersButGetsNoFurther_IsGivenUp()
    {
        ReplicaCluster cluster = Behind(out _);
        cluster.Loses = (_, _, message) => message is SnapshotChunk { Offset: 2 * PartBytes };
        cluster.Run(TimeSpan.FromMinutes(9));
        Assert.Equal(1, cluster.Leader.Snapshots.Opened);
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal(2, cluster.Leader.Snapshots.Opened);
    }

    [Theory]
    [InlineData(0, 4)]
    [InlineData(4 * PartBytes, 1)]
    [Trait("Speed", "Slow")]
    public void Transfer_ReceiversDiskStandsStill_IsGivenUpAndNoMoreThanIsUnderWayWaits(
        long standsStillFrom, int partsWaiting)
    {
        ReplicaCluster cluster = Behind(out string away);
        SnapshotHost receiver = cluster[away].Snapshots;
        receiver.StallsFrom = standsStillFrom;
        cluster.Run(TimeSpan.FromMinutes(9));
        Assert.Equal((partsWaiting, 1), (receiver.PartsWaiting, cluster.Leader.Snapshots.Opened));
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal((partsWaiting, 2), (receiver.PartsWaiting, cluster.Leader.Snapshots.Opened));

        receiver.Continue(cluster[away]);
        cluster.Run(AWhile);
        Assert.Single(receiver.Installed);
        Assert.Equal(0, cluster.Leader.Snapshots.Open);
    }

    [Fact]
    public void Transfer_LogHadToBeCutBeyondIt_IsBegunAnewAtOnce()
    {
        ReplicaCluster cluster = Behind(out string away);
        cluster.Loses = (_, _, message) => message is SnapshotChunk { Offset: >= PartBytes };
        cluster.Run(AWhile);
        cluster.Write(20);
        ReplicaCluster.Node leader = cluster.Leader;
        LogIndex applied = leader.Replica.View.Applied;
        leader.Log.Clear();
        leader.Replica.LogTruncated(applied.Next);
        cluster.Run(AWhile);
        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Equal([applied.Value], cluster[away].Snapshots.Installed);
    }

    [Fact]
    public void Transfer_ReceiverNeverEndsChecking_IsGivenUpAfter144Timeouts()
    {
        ReplicaCluster cluster = Behind(out string away, pinTimeout: TimeSpan.FromSeconds(1));
        cluster[away].Snapshots.ChecksForEver = true;
        cluster.Run(TimeSpan.FromSeconds(140));
        Assert.Equal((1, 1), (cluster.Leader.Snapshots.Opened, cluster.Leader.Snapshots.Open));
        cluster.Run(TimeSpan.FromSeconds(10));
        Assert.Contains(
            cluster.Leader.Told.OfType<NoticeEffect>(),
            n => n.Text.Contains("144 times harmony.snapshot.pin-timeout", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Transfer_ReceiversDiskIsAlwaysFull_IsTriedEverMoreSeldom()
    {
        ReplicaCluster cluster = Behind(out string away);
        cluster[away].Snapshots.RoomBytes = PartBytes;
        cluster.Run(TimeSpan.FromSeconds(60));
        Assert.Equal(6, cluster.Leader.Snapshots.Opened);
        cluster.Run(TimeSpan.FromMinutes(10));
        Assert.InRange(cluster.Leader.Snapshots.Opened, 15, 17);

        cluster[away].Snapshots.RoomBytes = long.MaxValue;
        cluster.Run(TimeSpan.FromSeconds(62));
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    public void Transfer_AnswerToOneOfBeforeTheLeadersRestart_IsNotTakenForItsOwn()
    {
        ReplicaCluster cluster = Behind(out string away);
        string leader = cluster.Leader.Name;
        IPeerMessage? late = null;
        cluster.Loses = (_, _, message) =>
        {
            late = message is SnapshotAck { Status: SnapshotStatus.Receiving, ReceivedBytes: 3 * PartBytes }
                ? message
                : late;
            return message is SnapshotChunk { Offset: >= 3 * PartBytes };
        };
        cluster.Run(AWhile);
        Assert.NotNull(late);

        cluster.Loses = (_, _, message) => message is SnapshotChunk { Offset: >= PartBytes };
        cluster.Restart(leader);
        cluster.Run(AWhile);
        if (cluster.Leader.Name != leader)
        {
            Assert.Equal(
                ChangeOutcome.Done,
                cluster.Transfer(new MemberId(cluster[leader].Replica.View.Identity.MemberId)).Outcome);
        }

        cluster.Run(AWhile);
        Assert.Equal((leader, 1), (cluster.Leader.Name, cluster.Leader.Snapshots.Opened));
        cluster.Leader.Replica.Receive(late);
        cluster.Execute(cluster.Leader);
        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    public void Received_AnotherLeadsWhenAllIsChecked_IsInstalledAndGoneOnFrom()
    {
        ReplicaCluster cluster = Behind(out string away);
        ReplicaCluster.Node receiver = cluster[away];
        receiver.Snapshots.ChecksForEver = true;
        cluster.Run(AWhile);
        cluster.Loses = (_, _, message) => message is SnapshotChunk;
        Assert.Equal(ChangeOutcome.Done, cluster.Transfer(MemberId.None).Outcome);
        cluster.Write(3);

        receiver.Replica.SnapshotChecked(null);
        cluster.Execute(receiver);
        Assert.Single(receiver.Snapshots.Installed);
        cluster.Run(AWhile);
        Assert.Equal(cluster.Leader.Replica.View.Applied, receiver.Replica.View.Applied);
    }

    [Fact]
    public void Received_FromALeaderOfALaterTermThanIsKnown_IsAnsweredToThatOne()
    {
        ReplicaCluster cluster = Behind(out string away);
        SnapshotChunk? first = null;
        cluster.Loses = (_, _, message) => message is SnapshotChunk chunk && (first ??= chunk) is not null;
        cluster.Run(AWhile);
        ReplicaCluster.Node receiver = cluster[away];
        ReplicaCluster.Node next =
            cluster[new[] { "n1", "n2", "n3" }.Single(n => n != away && n != cluster.Leader.Name)];
        var leader = new MemberId(next.Replica.View.Identity.MemberId);
        receiver.Snapshots.ChecksForEver = true;
        receiver.Replica.Receive(first! with { From = leader, Term = first.Term.Next, IsLast = true });
        cluster.Execute(receiver);

        receiver.Replica.SnapshotChecked(null);
        Assert.Equal((leader, first.Term.Next), (receiver.Replica.View.Leader, receiver.Replica.View.Term));
    }

    [Fact]
    public void Transfer_ReceiverIsRemovedMeanwhile_LetsGoOfTheState()
    {
        ReplicaCluster cluster = Behind(out string away);
        cluster.Loses = (_, to, message) => to == away && message is SnapshotChunk;
        cluster.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(1, cluster.Leader.Snapshots.Open);
        cluster.Down.Add(away);
        Assert.Equal(
            ChangeOutcome.Done,
            cluster.Change(new RemoveMember(new MemberId(cluster[away].Replica.View.Identity.MemberId))).Outcome);
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(0, cluster.Leader.Snapshots.Open);
    }

    [Fact]
    public void Transfer_BothPlacesTakenByMembersThatDoNotAnswer_AThirdGetsOne()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3", "n4", "n5", "n6", "n7");
        cluster.Run(AWhile);
        string[] away =
            [.. new[] { "n1", "n2", "n3", "n4", "n5", "n6", "n7" }.Where(n => n != cluster.Leader.Name).Take(3)];
        cluster.Down.UnionWith(away);
        cluster.Write(10);
        cluster.TruncateLogs();
        cluster.Loses = (_, to, message) => message is SnapshotChunk && to != away[2];
        cluster.Down.Clear();
        cluster.Down.Add(away[2]);
        cluster.Run(AWhile);
        Assert.Equal(2, cluster.Leader.Snapshots.Open);

        cluster.Down.Clear();
        cluster.Run(TimeSpan.FromSeconds(15));
        Assert.Single(cluster[away[2]].Snapshots.Installed);
        cluster.Loses = (_, _, _) => false;
        cluster.Run(TimeSpan.FromSeconds(15));
        Assert.All(away, name => Assert.Single(cluster[name].Snapshots.Installed));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void Log_FollowerIsThereButALittleBehind_IsKeptForItWithinItsBytes(
        long retainForFollowersBytes, int snapshots)
    {
        var cluster = new ReplicaCluster(options => options, retainForFollowersBytes, ["n1", "n2", "n3"]);
        cluster.Run(AWhile);
        string name = new[] { "n1", "n2", "n3" }.First(n => n != cluster.Leader.Name);
        cluster.Loses = (_, to, message) => to == name && message is PeerFrame { Message: AppendEntries };
        cluster.Write(20);
        cluster.TruncateLogs();
        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);

        Assert.Equal(snapshots, cluster[name].Snapshots.Installed.Count);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[name].Replica.View.Applied);

        // With all of it the log ends where it would have.
        cluster.Write(1);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count <= 1);
    }

    [Fact]
    public void Log_AfterASnapshotHasArrived_IsKeptUntilItsReceiverHasWhatWasLoggedMeanwhile()
    {
        ReplicaCluster cluster = Behind(out string away);
        WriteWhileSending(cluster, away);
        cluster.TruncateLogs();
        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Single(cluster[away].Snapshots.Installed);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[away].Replica.View.Applied);

        cluster.Write(1);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count <= 1);
    }

    [Fact]
    public void Log_ReceiverOfASnapshotGetsNoFurther_IsNotKeptForEver()
    {
        ReplicaCluster cluster = Behind(out string away, pinTimeout: TimeSpan.FromSeconds(20));
        WriteWhileSending(cluster, away);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count >= 20);
        cluster.Run(TimeSpan.FromSeconds(30));
        cluster.Write(1);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count <= 1);
    }

    [Fact]
    public void Log_FollowerHasBeenAwayForLong_IsNotKeptForIt()
    {
        var cluster = new ReplicaCluster(options => options, retainForFollowersBytes: 1, ["n1", "n2", "n3"]);
        cluster.Run(AWhile);
        string name = new[] { "n1", "n2", "n3" }.First(n => n != cluster.Leader.Name);
        cluster.Down.Add(name);
        cluster.Write(20);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count >= 20);
        cluster.Run(TimeSpan.FromSeconds(6));
        cluster.Write(1);
        cluster.TruncateLogs();
        Assert.True(cluster.Leader.Log.Count <= 1);
    }

    // The snapshot arrives; what is logged before that does not.
    private static void WriteWhileSending(ReplicaCluster cluster, string away)
    {
        bool isHeldUp = true;
        cluster.Loses = (_, to, message) => to == away
            && (message is PeerFrame { Message: AppendEntries { Entries.Count: > 0 } }
                || (isHeldUp && message is SnapshotChunk { Offset: >= PartBytes }));
        cluster.Run(AWhile);
        cluster.Write(20);
        isHeldUp = false;
        cluster.Run(AWhile);
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    /// <summary>A cluster in which a follower has returned, and lacks entries that no log has any more.</summary>
    internal static ReplicaCluster Behind(out string away, TimeSpan? pinTimeout = null)
    {
        var cluster = new ReplicaCluster(options => options, 0, ["n1", "n2", "n3"], pinTimeout);
        cluster.Run(AWhile);
        string name = away = new[] { "n1", "n2", "n3" }.First(n => n != cluster.Leader.Name);
        cluster.Down.Add(name);
        cluster.Write(20);
        cluster.TruncateLogs();
        cluster.Down.Remove(name);
        return cluster;
    }
}
