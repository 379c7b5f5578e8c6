using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

[Collection(nameof(RunsAlone))]
public sealed class HostingTests
{
    private const string ByHocon = """
        akka.persistence.journal.plugin = "akka.persistence.journal.harmony"
        akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.harmony"
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task SeveralJournalsAndDatabases_KeepTheirDataApart_AndTheFirstIsTheDefault(bool isConnected)
    {
        await using var nodes = new TestNodes { IsConnected = isConnected };
        Action<HarmonyDbOptions> unnamed = await nodes.DatabaseAsync("a", journals: "audit");
        Action<HarmonyDbOptions> named = await nodes.DatabaseAsync("b", name: "archive", journals: "old");
        ActorSystem system = await nodes.StartAsync(akka => akka
            .WithHarmonyPersistence(
                journalBuilder: j => j.WithHealthCheck().AddEventAdapter<WordsAdapter>("words", [typeof(string)]))
            .WithHarmonyDb(unnamed)
            .WithHarmonyDb(named)
            .WithHarmonyPersistence(PersistenceMode.Journal, pluginIdentifier: "audit")
            .WithHarmonyPersistence(pluginIdentifier: "old", database: "archive")
            .WithHarmonyPersistence(
                new HarmonyJournalOptions(false, "alias") { JournalName = "", Serializer = "named" }, null));
        (Plugins audit, Plugins old) = (new(system, "audit"), new(system, "old"));

        await system.ActorOf(Props.Create(() => new Recorder("a", "", ""))).PersistAsync("x y");
        await audit.WriteAsync("a", 1, "audit");
        await old.WriteAsync("a", 1, "old");
        await old.SaveAsync("a", 1, "state");

        Assert.Equal(["x/v2", "y/v2"], await new Plugins(system).PayloadsAsync("a"));
        Assert.Equal(["x y"], await new Plugins(system, "alias").PayloadsAsync("a"));
        Assert.Equal("audit", Assert.Single(await audit.AllAsync(audit.Queries.CurrentAllEvents())).Event);
        Assert.Equal("old", Assert.Single(await old.AllAsync(old.Queries.CurrentAllEvents())).Event);
        Assert.Null(await new Plugins(system).LoadAsync("a"));
        Assert.Equal(1, (await HarmonyDb.Connect(system, "archive").Streams("old").StatisticsAsync()).Snapshots);
        Assert.False(system.Settings.Config.HasPath(audit.SnapshotStoreId));
        object[] ofTheNamedSerializer =
            await new Plugins(system, "alias").SendAsync(Plugins.Atomic("b", 1, new Version()));
        Assert.IsType<FormatException>(Assert.IsType<WriteMessageRejected>(ofTheNamedSerializer[0]).Cause);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task HealthChecks_AskTheDatabase(bool isConnected)
    {
        await using var nodes = new TestNodes { IsConnected = isConnected };
        ActorSystem system = await nodes.StartLocalAsync();
        var checks = nodes.HostOf(system).Services.GetRequiredService<HealthCheckService>();
        await Poll.UntilAsync("they are healthy", () => AreAsync(HealthStatus.Healthy));

        await HarmonyDb.Get(nodes.Server ?? system).StopAsync();

        // A server may come back.
        HealthStatus expected = isConnected ? HealthStatus.Degraded : HealthStatus.Unhealthy;
        await Poll.UntilAsync($"they are {expected}", () => AreAsync(expected));

        async Task<bool> AreAsync(HealthStatus status) =>
            await checks.CheckHealthAsync() is var report
            && report.Entries[HarmonyPersistence.JournalId].Status == status
            && report.Entries[HarmonyPersistence.SnapshotStoreId].Status == status;
    }

    [Fact]
    public async Task MissingDatabase_FailsTheHost()
    {
        await using var nodes = new TestNodes();

        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => nodes.StartAsync(akka => akka.WithHarmonyPersistence(database: "absent")));

        Assert.Equal("WithHarmonyPersistence needs the database \"absent\". Add it with WithHarmonyDb.",
            Assert.Single(failure.Problems));
    }

    [Fact]
    public async Task HoconAlone_StartsTheDatabaseWithTheSystem_AndEventsSurviveARestart()
    {
        await using var nodes = new TestNodes();
        string directory = Path.Combine(nodes.Root, "a");
        string hocon = $$"""
            {{TestNodes.AkkaSettings}}
            {{ByHocon}}
            akka.extensions = ["HarmonyDB.Persistence.HarmonyPersistenceProvider, HarmonyDB.Persistence"]
            harmony { data-dir = {{HoconPath.Quote(directory)}}, {{TestNodes.Settings}} }
            """;
        for (int start = 1; start <= 2; start++)
        {
            using var system = ActorSystem.Create("shop", hocon);
            Assert.True(Directory.Exists(directory));
            var plugins = new Plugins(system);

            Assert.Equal(start, await system.ActorOf(Props.Create(() => new Recorder("a", "", ""))).PersistAsync("x"));

            Assert.Equal(start, (await plugins.AllAsync(plugins.Queries.CurrentAllEvents())).Count);
            await system.Terminate();
        }
    }

    [Fact]
    public async Task DatabaseThatCannotStart_IsTheReasonOfEveryFailure()
    {
        using var system = ActorSystem.Create(
            "shop",
            ConfigurationFactory.ParseString($"{TestNodes.AkkaSettings}\n{ByHocon}\nharmony.data-dir = \"\"")
                .WithFallback(HarmonyPersistence.DefaultConfiguration()));

        await Assert.ThrowsAsync<ConfigurationProblemException>(() => new Plugins(system).ReplayAsync("a"));

        PersistenceHealthCheckResult health =
            await Akka.Persistence.Persistence.Instance.Apply(system).CheckJournalHealthAsync("");
        Assert.Equal(PersistenceHealthStatus.Unhealthy, health.Status);
        Assert.Contains("data-dir", health.Description, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Calls_AreMeasuredAndTraced()
    {
        await using var nodes = new TestNodes();
        Plugins plugins = Plugins.Add(await nodes.StartLocalAsync());
        ConcurrentQueue<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        using var measured = new Measurements(plugins.JournalId);

        await plugins.SendAsync(Plugins.Atomic("a", 1, "1", "2"), Plugins.Atomic("a", 3, new Unserializable()));
        await plugins.SendAsync(Plugins.Atomic("a", 1, "stale"));
        await plugins.ReplayAsync("a");
        await plugins.AllAsync(plugins.Queries.CurrentAllEvents());

        string[] keys =
        [
            "events written", "events rejected", "events replayed", "events queried", "conflicts",
            "operation.duration write",
            $"operation.duration write {typeof(WriterConflictException)}", "operation.duration replay",
        ];
        Assert.Equal([2, 1, 2, 2, 1, 1, 1, 1], keys.Select(key => measured[key]));
        Assert.Equal(
            ["persistence.write a Unset", "persistence.write a Error", "persistence.read_highest a Unset",
                "persistence.replay a Unset"],
            from span in spans
            where plugins.JournalId.Equals(span.GetTagItem("akka.persistence.plugin"))
            select $"{span.OperationName} {span.GetTagItem("akka.persistence.id")} {span.Status}");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task RememberedEntities_ComeBackAfterARestart()
    {
        int count = TestNodes.IsFullSize ? 100_000 : 200;
        await using var nodes = new TestNodes();
        int port = FreePorts.Take(1)[0];
        ActorSystem first = await StartAsync();
        IActorRef region = ClusterSharding.Get(first).ShardRegion("recorders");
        foreach (int[] ids in Enumerable.Range(0, count).Chunk(2000))
        {
            await Task.WhenAll(ids.Select(i => region.PersistAsync(new ShardingEnvelope($"e{i}", "x"))));
        }

        await nodes.HostOf(first).StopAsync();
        using var measured = new Measurements(HarmonyPersistence.JournalId);
        ActorSystem second = await StartAsync();

        region = ClusterSharding.Get(second).ShardRegion("recorders");
        await Poll.UntilAsync("all entities run and have recovered", async () => measured["events replayed"] >= count
            && (await region.Ask<ShardRegionStats>(GetShardRegionStats.Instance, Plugins.Timeout))
                .Stats.Values.Sum() == count);
        Assert.Equal(2, await region.PersistAsync(new ShardingEnvelope("e0", "y")));

        Task<ActorSystem> StartAsync() => nodes.StartAsync(akka => akka
            .AddHocon(
                "akka.cluster { leader-actions-interval = 50ms, sharding.retry-interval = 100ms }",
                HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", port)
            .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{port}"], Roles = ["harmony"] })
            .WithHarmonyDb(nodes.In("a", "cluster.expected-members = 1"))
            .WithHarmonyPersistence()
            .WithShardRegion<Recorder>(
                "recorders",
                id => Props.Create(() => new Recorder(id, "", "")),
                HashCodeMessageExtractor.Create(20, _ => null),
                new ShardOptions
                {
                    RememberEntities = true,
                    RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                    StateStoreMode = StateStoreMode.Persistence,
                }));
    }
}
