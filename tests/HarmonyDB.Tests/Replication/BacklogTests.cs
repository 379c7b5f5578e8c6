using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>What a leader says of batches that it cannot take.</summary>
public sealed class BacklogTests
{
    [Fact]
    public void Batch_LargerThanAnEntryMayBe_ComesBackToBeTakenApart()
    {
        var cluster = new ReplicaCluster(options => options with { MaximumEntryBytes = 1000 }, "n1", "n2", "n3");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        leader.Replica.Propose(77, new byte[1001]);
        cluster.Execute(leader);
        Assert.Equal(BatchOutcome.Invalid, Assert.Single(leader.Told.OfType<CompleteBatchEffect>()).Outcome);
    }

    [Fact]
    public void S22_StoreLagsBehindTheLog_WritersAreToldToTryAgain()
    {
        var cluster = new ReplicaCluster(options => options with { MaximumUnappliedEntries = 20 }, "n1", "n2", "n3");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader;
        leader.IsStoreStalled = true;
        cluster.Write(20);
        Assert.Empty(leader.Told.OfType<CompleteBatchEffect>());

        leader.Replica.Propose(77, new byte[] { 1 }, place: new BatchPlace("n2", 1, 0));
        cluster.Execute(leader);

        CompleteBatchEffect answer = Assert.Single(leader.Told.OfType<CompleteBatchEffect>());
        Assert.Equal((77UL, BatchOutcome.Overloaded), (answer.BatchId, answer.Outcome));
        var failure = Assert.IsType<TooManyRequestsException>(WriteOutcomes.Failure(answer.Outcome, new()));
        Assert.Contains("try again", failure.Message, StringComparison.Ordinal);

        leader.Replica.Propose(80, new byte[] { 1 }, place: new BatchPlace("n1", 1, 0) { IsOwn = true });
        leader.Replica.Propose(81, new byte[] { 1 }, place: new BatchPlace("n1", 2, 1) { IsOwn = true });
        cluster.Execute(leader);
        Assert.Equal(
            [BatchOutcome.Overloaded, BatchOutcome.NotTaken],
            leader.Told.OfType<CompleteBatchEffect>().Where(a => a.BatchId is 80 or 81).Select(a => a.Outcome));

        // The store resumes. If that response gets lost the batch comes again, and what was forwarded after it must not
        // be taken before.
        leader.IsStoreStalled = false;
        leader.Replica.Applied(
        [
            .. leader.Applied.Where(e => e.Index > leader.Replica.View.Applied)
                .Select(e => new AppliedEntry(e.Index, e.Term, [])),
        ]);
        leader.Replica.Propose(78, new byte[] { 1 }, place: new BatchPlace("n2", 2, 1));
        leader.Replica.Propose(79, new byte[] { 1 }, place: new BatchPlace("n2", 3, 0));
        cluster.Execute(leader);
        cluster.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(
            BatchOutcome.NotTaken, leader.Told.OfType<CompleteBatchEffect>().Single(a => a.BatchId == 78).Outcome);
        Assert.Equal(
            BatchOutcome.Applied, leader.Told.OfType<CompleteBatchEffect>().Single(a => a.BatchId == 79).Outcome);
    }
}
