using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>The start of member 1 in an Akka.Cluster that expects three voters.</summary>
public sealed class DiscoveryStartTests
{
    private const ulong ClusterId = 7;

    [Fact]
    public void SoleVoter_WaitsAWhileForTheExpectedNodes()
    {
        Replica replica = Start("n1:1", voters: 1);

        replica.Tick(TimeSpan.FromSeconds(9));
        Assert.True(replica.View.IsHeld);
        replica.Tick(TimeSpan.FromSeconds(10));
        Assert.False(replica.View.IsHeld);
    }

    [Theory]
    [InlineData(false, (int)HealthLevel.Degraded)]
    [InlineData(true, (int)HealthLevel.Unhealthy)]
    public void NodeThatCannotJoin_StopsARollout_IfReadyNeedsJoin(bool needsJoin, int level)
    {
        Replica replica = Create("n1:1", voters: 3, needsJoin);

        replica.Tick(TimeSpan.FromMinutes(5));

        HealthVerdict health = replica.View.Readiness.IfNotReadable;
        Assert.Equal((HealthLevel)level, health.Level);
        Assert.Contains("TLS handshakes", health.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void EmptyNodeWithABackup_BootstrapsNothing_AndSaysWhy()
    {
        NodeIdentity self = Member(1) with { ClusterId = 0, MemberId = 0 };
        var options = new ReplicaOptions([self], TimeSpan.FromMilliseconds(100), TestSettings.Raft)
        {
            Discovery = new DiscoveryOptions(1, TimeSpan.FromMinutes(10)),
            Earlier = new EarlierDatabase("It has a backup."),
        };
        var restore = new ReplicaRestore(self, null, default, default, new(1), default, [], default);
        var replica = new Replica(options, restore, new SeededRandomSource(1), TimeSpan.Zero);

        replica.SeeCluster(new ClusterView([new("n1:1", "n1:1", 1, ClusterNodeStatus.Up, true)], 0, false));
        replica.Tick(TimeSpan.FromMinutes(5));

        Assert.Equal(
            new HealthVerdict(HealthLevel.Unhealthy, "This node has no data. It has a backup."),
            replica.View.Readiness.IfNotReadable);
    }

    private static NodeIdentity Member(int id) =>
        new($"n{id}:1", $"n{id}:1", [], new Guid(id, 0, 0, new byte[8]), ClusterId, (ulong)id);

    private static Replica Create(string address, int voters, bool needsJoin = false)
    {
        NodeIdentity self = Member(1) with { RaftAddress = address };
        var members = ClusterConfiguration.Initial(ClusterId, [.. Enumerable.Range(1, voters).Select(Member)]);
        var options = new ReplicaOptions([self], TimeSpan.FromMilliseconds(100), TestSettings.Raft)
        {
            Discovery = new DiscoveryOptions(3, TimeSpan.FromMinutes(10)) { ReadyNeedsJoin = needsJoin },
        };
        ReplicaRestore restore = InitialMembership.Restore(self, new HelloResponse(self, members, ""));
        return new Replica(options, restore, new SeededRandomSource(1), TimeSpan.Zero);
    }

    private static Replica Start(string address, int voters, params string[] others)
    {
        Replica replica = Create(address, voters);
        replica.SeeCluster(new ClusterView(
            [.. others.Append(address).Select(at => new ClusterNode(at, at, 1, ClusterNodeStatus.Up, true))],
            StoreBytes: 0,
            IsLeaving: false));
        return replica;
    }
}
