using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class LeaseReadTests
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void R22_ReadIndex_AtAKnownTime_IsAnsweredByTheLeaseWhereAllReadsAre(bool leaseReads, bool answersByLease)
    {
        var cluster = new ReplicaCluster(
            options => options with { LeaseReads = leaseReads }, 0, ["a", "b", "c"], answersByLease: answersByLease);
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader =
            new[] { "a", "b", "c" }.Select(name => cluster[name]).Single(node => node.Replica.View.Role == Role.Leader);

        leader.Replica.ReadIndex(7, cluster.Now);
        cluster.Execute(leader);

        // A caller that requests a lease read checks there.
        Assert.Equal(leaseReads, leader.Replica.View.LeaseUntil > cluster.Now);

        // No peer has been contacted yet, so a response now must rely on the lease.
        Assert.Equal(
            leaseReads && answersByLease,
            leader.Told.OfType<CompleteReadEffect>().Any(answer => answer is { RequestId: 7, Confirmed: true }));
        cluster.Run(TimeSpan.FromMilliseconds(100));
        Assert.Contains(
            leader.Told.OfType<CompleteReadEffect>(), answer => answer is { RequestId: 7, Confirmed: true });
    }
}
