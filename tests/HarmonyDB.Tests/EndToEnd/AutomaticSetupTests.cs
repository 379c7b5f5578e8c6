using System.Diagnostics.Metrics;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>Nodes that take their name, address and members from their ActorSystem, and named databases.</summary>
[Collection(nameof(RunsAlone))]
public sealed class AutomaticSetupTests : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(system => system.Terminate()));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task NamedDatabases_WithoutRemoting_HaveTheirOwnDataSettingsActorsAndMetrics()
    {
        ActorSystem system = Create($$"""
            harmony { data-dir = {{HoconPath.Quote(_folder.File("main"))}}, limits.max-txn-operations = 5 }
            harmony.databases.orders.data-dir = {{HoconPath.Quote(_folder.File("orders"))}}
            """);
        (HarmonyDb main, HarmonyDb orders) = (HarmonyDb.Get(system), HarmonyDb.GetNamed(system, "orders"));

        await orders.PutAsync(Bytes("k"), Bytes("v"));

        Assert.Null(await main.GetAsync(Bytes("k")));
        Assert.Same(orders, HarmonyDb.Connect(system, "orders"));
        Assert.Equal(
            (5, 128), (main.Settings.All.Limits.TxnOperationsMaximum, orders.Settings.All.Limits.TxnOperationsMaximum));
        await system.ActorSelection("/user/harmony/raft").ResolveOne(TimeSpan.FromSeconds(30));
        await system.ActorSelection("/user/harmony-orders/raft").ResolveOne(TimeSpan.FromSeconds(30));
        Assert.Contains((2, "database=orders"), Observe("harmonydb.revision"));
        Assert.Contains((1, ""), Observe("harmonydb.revision"));
    }

    [Fact]
    public void BadSettings_AreAllListedWithTheirPaths_AndNothingIsCreated()
    {
        ActorSystem system = Create($$"""
            harmony.databases.orders {
              data-dir = {{HoconPath.Quote(_folder.File("orders"))}}
              raft.hartbeat-interval = 1s
              limits.request-timeout = soon
              cluster.members-from-akka-cluster = on
            }
            """);

        var refused = Assert.Throws<ConfigurationProblemException>(() => HarmonyDb.Connect(system, "orders"));

        Assert.Equal(3, refused.Problems.Count);
        Assert.All(refused.Problems, p => Assert.StartsWith("harmony.databases.orders.", p, StringComparison.Ordinal));
        Assert.Empty(Directory.GetFileSystemEntries(_folder.FullPath));
        Assert.Throws<ArgumentException>(() => HarmonyDb.Connect(system, "a/b"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task InAkkaCluster_TheRoleDecidesWhoHoldsData_ForEachDatabase()
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        ActorSystem[] nodes = [Node(0, "harmony"), Node(1, "archive")];
        IHarmonyDb[] main = [.. nodes.Select(node => HarmonyDb.Connect(node))];
        IHarmonyDb[] archive = [.. nodes.Select(node => HarmonyDb.Connect(node, "archive"))];

        await main[1].PutAsync(Bytes("k"), Bytes("main"));
        await archive[0].PutAsync(Bytes("k"), Bytes("archive"));

        Assert.Equal([true, false, false, true], main.Concat(archive).Select(database => database is HarmonyDb));
        Assert.Equal("main", Text((await main[0].GetAsync(Bytes("k")))!.Value));
        Assert.Equal("archive", Text((await archive[0].GetAsync(Bytes("k")))!.Value));
        Assert.Equal(["0", "archive-1"], Directory.GetDirectories(_folder.FullPath).Select(Path.GetFileName).Order());

        await nodes[1].Terminate();
        await Assert.ThrowsAsync<NodeStoppedException>(() => main[1].PutAsync(Bytes("k"), default));
        await Assert.ThrowsAsync<NodeStoppedException>(() => main[1].GetAsync(Bytes("k")));

        ActorSystem Node(int index, string role) => Create($$"""
            common { cluster.expected-members = 1, limits.request-timeout = 50s }
            harmony = ${common} { data-dir = {{HoconPath.Quote(_folder.File($"{index}"))}} }
            harmony.databases.archive = ${common} {
              data-dir = {{HoconPath.Quote(_folder.File($"archive-{index}"))}}
              cluster.role = archive
            }
            akka {
              actor.provider = cluster
              remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{ports[index]}} }
              cluster { roles = [{{role}}], seed-nodes = ["akka.tcp://shop@127.0.0.1:{{ports[0]}}"] }
              cluster { gossip-interval = 100ms, leader-actions-interval = 100ms, seed-node-timeout = 200ms }
            }
            """);
    }

    [Fact]
    public void NameOfAMember_WithALongAddress_FitsItsIdentityFile()
    {
        string host = $"shop-0.{new string('x', 60)}.svc.cluster.local";

        Assert.InRange(DiscoverySettings.NameOf($"{host}:4053").Length, 1, 64);
        Assert.NotEqual(DiscoverySettings.NameOf($"{host}:4053"), DiscoverySettings.NameOf($"{host}:4054"));
    }

    private static List<(long Value, string Tags)> Observe(string name)
    {
        List<(long, string)> seen = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == name)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
            seen.Add((value, string.Join(',', tags.ToArray().Select(tag => $"{tag.Key}={tag.Value}")))));
        listener.Start();
        listener.RecordObservableInstruments();
        return seen;
    }

    private ActorSystem Create(string settings)
    {
        _systems.Add(ActorSystem.Create(
            "shop", HarmonyConfig.ForRemoting(HarmonyConfig.Parse("akka.loglevel = OFF, akka.stdout-loglevel = "
            + $"OFF\n{settings}"))));
        return _systems[^1];
    }
}
