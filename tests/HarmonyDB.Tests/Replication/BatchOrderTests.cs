using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>A node forwards several batches at once: the leader takes none that would overtake one before it.</summary>
public sealed class BatchOrderTests
{
    private readonly ReplicaCluster _cluster = ReplicaCluster.Born();

    [Fact]
    public void BatchGotLost_ThoseBehindItAreNotTaken()
    {
        Assert.Equal(BatchOutcome.Applied, Propose("a", 1, after: 0));
        Assert.Equal(BatchOutcome.Applied, Propose("a", 2, after: 1));

        // The third one never comes.
        Assert.Equal(BatchOutcome.NotTaken, Propose("a", 4, after: 3));
        Assert.Equal(BatchOutcome.NotTaken, Propose("a", 5, after: 4));
        Assert.Equal(BatchOutcome.Applied, Propose("b", 7, after: 0));
        Assert.Equal(BatchOutcome.Applied, Propose("a", 6, after: 0));
        Assert.Equal(BatchOutcome.Applied, Propose("a", 7, after: 6));
    }

    [Fact]
    public void BatchNotTakenDuringATransferThatFails_ThoseBehindItAreNotTakenEither()
    {
        string target = ReplicaCluster.Follower(_cluster);
        ReplicaCluster.Node leader = _cluster.Leader;
        _cluster.Loses = (_, to, _) => to == target;
        leader.Replica.TransferLeadership(1, new MemberId(_cluster[target].Replica.View.Identity.MemberId));
        Assert.Equal(BatchOutcome.NotTaken, Propose("a", 1, after: 0));
        _cluster.Run(TimeSpan.FromSeconds(1));
        Assert.Same(leader, _cluster.Leader);
        Assert.Equal(BatchOutcome.NotTaken, Propose("a", 2, after: 1));
        Assert.Equal(BatchOutcome.Applied, Propose("a", 3, after: 0));
    }

    [Fact]
    public void LeadershipMovesAwayAndBack_WhatWasTakenBeforeMayBeLost()
    {
        MemberId leader = Leader;
        Assert.Equal(BatchOutcome.Applied, Propose("a", 1, after: 0));
        _cluster.Transfer(new MemberId(_cluster[ReplicaCluster.Follower(_cluster)].Replica.View.Identity.MemberId));
        _cluster.Transfer(leader);
        Assert.Equal(leader, Leader);
        Assert.Equal(BatchOutcome.NotTaken, Propose("a", 2, after: 1));
    }

    private MemberId Leader => new(_cluster.Leader.Replica.View.Identity.MemberId);

    private BatchOutcome Propose(string origin, ulong number, ulong after)
    {
        ReplicaCluster.Node leader = _cluster.Leader;
        leader.Told.Clear();
        leader.Replica.Propose(number, new byte[] { 1 }, place: new BatchPlace(origin, number, after));
        _cluster.Execute(leader);
        _cluster.Run(TimeSpan.FromMilliseconds(100));
        return Assert.Single(leader.Told.OfType<CompleteBatchEffect>()).Outcome;
    }
}
