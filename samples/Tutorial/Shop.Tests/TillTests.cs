using Akka.Actor;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;

namespace Shop.Tests;

public sealed class TillTests
{
    [Fact]
    public async Task Sales_SurviveACrashOfTheLeader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            Members = 3,
            Hocon = """
                akka.extensions = ["HarmonyDB.Persistence.HarmonyPersistenceProvider, HarmonyDB.Persistence"]
                akka.persistence.journal.plugin = "akka.persistence.journal.harmony"
                akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.harmony"
                """,
            NodeStarted = node => new HarmonyProjections(node.System).Start(new Sales()),
        });
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        TestNode leader = await cluster.LeaderAsync();
        IActorRef till = leader.System.ActorOf(Props.Create<Till>("till"));
        await till.Ask<Receipt>(new Sell("apple"), deadline.Token);

        await cluster.CrashAsync(leader.Name);

        // The same till, on another node.
        TestNode survivor = cluster.Nodes[0];
        till = survivor.System.ActorOf(Props.Create<Till>("till"));
        Assert.Equal(new Receipt("till", 2), await till.Ask<Receipt>(new Sell("apple"), deadline.Token));
        Assert.Equal(2, await Sales.CountAsync("apple", new HarmonyProjections(survivor.System), deadline.Token));
    }
}
