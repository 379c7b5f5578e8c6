using Akka.Cluster;
using Akka.Coordination;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Coordination;

/// <summary>The split brain resolver's lease, on three members that are never downed.</summary>
[Trait("Speed", "Slow")]
public sealed class QuorumLeaseTests
{
    private const string Path = "akka.coordination.lease.harmony-quorum";

    [Fact]
    public async Task PartitionHealsWhileBothSidesAsk_OnlyTheMajorityGetsIt()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            UsesAkkaCluster = true,
            Hocon = $$"""
                {{DowningDefaults.Strategy}}
                {{Path}}.lease-operation-timeout = 30s
                akka.cluster.downing-provider-class = ""
                akka.cluster.failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 5s }
                """,
        });
        cluster.Isolate("n3");
        await Poll.UntilAsync("n3 misses both others", () => Unreachable(cluster["n3"]) == 2);
        await Poll.UntilAsync("n1 misses only n3", () => Unreachable(cluster["n1"]) == 1);

        Task<bool> majority = AcquireAsync(cluster["n1"]);
        Task<bool> minority = AcquireAsync(cluster["n3"]);
        cluster.Heal();

        Assert.Equal((true, false), (await majority, await minority));
        await Poll.UntilAsync("n3 gets it once it sees the others", () => AcquireAsync(cluster["n3"]));
    }

    private static int Unreachable(TestNode node) => Cluster.Get(node.System).State.Unreachable.Count;

    private static Task<bool> AcquireAsync(TestNode node) =>
        LeaseProvider.Get(node.System).GetLease("test", Path, node.Name).Acquire();
}
