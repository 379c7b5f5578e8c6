using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// Six nodes of one Akka.Cluster with two databases on separate roles, as in docs/operate/scaling.md.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class TwoDatabasesTests
{
    private static readonly string[] Names = ["orders", "billing"];

    [Fact]
    public async Task EachDatabase_IsTheJournalOfItsEntities_AndTheFirstDecidesForTheResolver()
    {
        await using var nodes = new TestNodes();
        IReadOnlyList<int> ports = FreePorts.Take(6);
        ActorSystem[] systems = await Task.WhenAll(Enumerable.Range(0, 6).Select(
            node => Task.Run(() => nodes.StartAsync(akka => Configure(akka, nodes, node, ports)))));
        (ActorSystem[] orders, ActorSystem[] billing) = (systems[..3], systems[3..]);
        foreach ((string name, ActorSystem[] members) in Names.Zip([orders, billing]))
        {
            await Poll.UntilAsync($"{name} has its three voters", async () =>
                (await HarmonyDb.Connect(members[0], name).StatusAsync()).Members.Count(m => !m.IsLearner) == 3);
            NodeStatus status = await HarmonyDb.Connect(members[0], name).StatusAsync();
            Assert.Equal(
                members.Select(member => $"127.0.0.1:{ports[Array.IndexOf(systems, member)]}").Order(),
                status.Members.Select(member => member.RaftAddress).Order());
        }

        // Every node reaches both types of entity. Each event is only in the database of its type.
        await Task.WhenAll(systems.Select((system, node) => PersistAsync(system, "orders", $"order-{node}")));
        await Task.WhenAll(systems.Select(system => PersistAsync(system, "billing", "invoice")));
        Assert.Equal((6, 6), await CountAsync(billing[0], "orders", journal: "orders"));
        Assert.Equal((1, 6), await CountAsync(orders[0], "billing", journal: "billing"));
        Assert.Equal((0, 0), await CountAsync(orders[0], "orders", journal: "billing"));
        Assert.Equal((0, 0), await CountAsync(billing[0], "billing", journal: "orders"));

        // Without the quorum of orders, billing continues. But no node would get the resolver's lease in a partition.
        Assert.DoesNotContain(false, await Task.WhenAll(systems.Select(ResolverKeepsAsync)));
        await Task.WhenAll(orders[1..].Select(system => ((HarmonyDb)HarmonyDb.Connect(system, "orders")).StopAsync()));
        Assert.Equal(7, await PersistAsync(orders[0], "billing", "invoice"));
        Assert.False(await ResolverKeepsAsync(billing[0]));
    }

    [Fact]
    public async Task Split_CopiesTheSelectedIdsWithTheirOffsets_AndAProjectionCompactsItsOwnDatabase()
    {
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartAsync(akka => Names
            .Aggregate(akka, (all, name) => all.WithHarmonyDb(nodes.In(name, name: name))
                .WithHarmonyPersistence(pluginIdentifier: name, database: name))
            .WithHarmonyProjection(_ => new Chain("split") { JournalPluginId = "akka.persistence.journal.billing" }));
        (Plugins orders, Plugins billing) = (new(system, "orders"), new(system, "billing"));
        foreach (string id in (string[])["order-1", "invoice-1", "order-2", "invoice-2"])
        {
            await orders.WriteAsync(id, 1, id);
            await orders.SaveAsync(id, 1, id);
        }

        var copy = new JournalCopy(system, new(orders.Queries, orders.JournalId)
        {
            SnapshotPluginId = orders.SnapshotStoreId,
            TargetJournalPluginId = billing.JournalId,
            TargetSnapshotPluginId = billing.SnapshotStoreId,
            Include = id => id.StartsWith("invoice-", StringComparison.Ordinal),
        });

        Assert.Equal(new JournalCopyProgress(2, 2, 2, 0, OffsetsKept: true), await copy.RunAsync());
        Assert.Equal(2, await copy.VerifyAsync());
        Assert.Equal([2L, 4L], (await billing.Streams.ReadAsync(new()).SingleAsync()).Select(e => e.Position));
    }

    private static AkkaConfigurationBuilder Configure(
        AkkaConfigurationBuilder akka, TestNodes nodes, int node, IReadOnlyList<int> ports)
    {
        akka.WithRemoting("127.0.0.1", ports[node])
            .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{ports[0]}"], Roles = [Names[node / 3]] })
            .AddHocon("akka.cluster.failure-detector.acceptable-heartbeat-pause = 1m", HoconAddMode.Prepend)
            .AddHocon("akka.cluster { seed-node-timeout = 1s, gossip-interval = 200ms }", HoconAddMode.Prepend);
        foreach (string name in Names)
        {
            akka.WithHarmonyDb(nodes.In($"{name}-{node}", name: name) + (db => db.Role = name))
                .WithHarmonyPersistence(pluginIdentifier: name, database: name);
        }

        return WithEntities<IInvoice>(WithEntities<IOrder>(akka, "orders"), "billing");
    }

    private static AkkaConfigurationBuilder WithEntities<TKey>(AkkaConfigurationBuilder akka, string name) =>
        akka.WithShardRegion<TKey>(
            name,
            id => Props.Create(
                () => new Recorder(id, $"akka.persistence.journal.{name}", $"akka.persistence.snapshot-store.{name}")),
            HashCodeMessageExtractor.Create(6, _ => null),
            new ShardOptions { Role = name, StateStoreMode = StateStoreMode.DData });

    private static Task<long> PersistAsync(ActorSystem system, string type, string id) =>
        (type == "orders" ? ActorRegistry.For(system).Get<IOrder>() : ActorRegistry.For(system).Get<IInvoice>())
            .PersistAsync(new ShardingEnvelope(id, "event"));

    private static async Task<(long Streams, long Events)> CountAsync(
        ActorSystem system, string database, string journal)
    {
        var statistics = await HarmonyDb.Connect(system, database).Streams(journal).StatisticsAsync();
        return (statistics.Streams, statistics.Events);
    }

    private static Task<bool> ResolverKeepsAsync(ActorSystem system) =>
        LeaseProvider.Get(system).GetLease("test", "akka.coordination.lease.harmony-quorum", "test").Acquire();

    // The keys of the two regions in Akka.Hosting's registry.
    private interface IOrder;

    private interface IInvoice;
}
