using System.Reflection;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// The warnings of docs/internals/dependency-assumptions.md. <see cref="TestNodes"/> fails a test with a false one.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class AkkaInternalsTests
{
    private static readonly IMessageExtractor Extractor = HashCodeMessageExtractor.Create(1, id => id as string);

    [Fact]
    public void TestedVersion_IsTheOneThatRuns() =>
        Assert.Equal(AkkaChanges.TestedVersion, typeof(ActorSystem).Assembly.GetName().Version!.ToString(3));

    [Theory]
    [InlineData(StateStoreMode.Persistence)]
    [InlineData(StateStoreMode.DData)]
    public async Task Sharding_HasKnownPersistenceIds_AndShowsItsExtractor(StateStoreMode mode)
    {
        await using var nodes = new TestNodes();
        ActorSystem system = await StartShardingAsync(nodes, mode);
        IActorRef region = ClusterSharding.Get(system).ShardRegion("recorders");
        IActorRef proxy = await ClusterSharding.Get(system).StartProxyAsync("others", "other", Extractor);
        IActorRef stopped = system.ActorOf(Props.Empty);
        await stopped.GracefulStop(Plugins.Timeout);
        var plugins = new Plugins(system);

        await region.PersistAsync("entity");
        Array.ForEach([region, proxy, stopped], actor => EntityRouting.CheckExtractor(system, actor));

        await Poll.UntilAsync("the coordinator and the shard have written", async () => (await IdsAsync()).Length == 3);
        Assert.Equal("entity", Assert.Single(await IdsAsync(), id => !InternalStreams.Contains(id)));
        Assert.All([region, proxy], actor => Assert.Equal("entity", EntityRouting.EntityOf(actor, "entity")));

        async Task<string[]> IdsAsync() => [.. await plugins.AllAsync(plugins.Queries.CurrentPersistenceIds())];
    }

    // Sharding's guardian stands in for a changed actor: it has no extractor, and no known persistence id.
    [Fact]
    public async Task Changes_AreLoggedOnce_WithTheirRemedy()
    {
        await using var nodes = new TestNodes { ExpectedAkkaChanges = 3 };
        ActorSystem system = await StartShardingAsync(nodes, StateStoreMode.DData);
        IActorRef guardian = await system.ActorSelection("/system/sharding").ResolveOne(Plugins.Timeout);
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor("");
        using var log = Inbox.Create(system);
        system.EventStream.Subscribe(log.Receiver, typeof(Warning));

        ActorRegistry.For(system).Register<Recorder>(guardian, overwrite: true);
        Assert.Contains("second entity", await NextAsync(), StringComparison.Ordinal);

        journal.Tell(new ReplayMessages(1, 1, 1, "renamed-1", guardian));
        journal.Tell(new ReplayMessages(1, 1, 1, "renamed-2", guardian));
        await journal.Ask<ActorIdentity>(new Identify(null), Plugins.Timeout);
        Assert.Contains("renamed-1", await NextAsync(), StringComparison.Ordinal);

        var plugin = (HarmonyJournal)typeof(ActorCell)
            .GetProperty("Actor", BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)!
            .GetValue(((ActorRefWithCell)journal).Underlying)!;
        await plugin.ReadHighestSequenceNrAsync("a", 0, CancellationToken.None);
        Assert.Contains("outlives a restore", await NextAsync(), StringComparison.Ordinal);

        async Task<string> NextAsync()
        {
            string line = $"{Assert.IsType<Warning>(await log.ReceiveAsync(Plugins.Timeout))}";
            return line.Contains("Upgrade HarmonyDB", StringComparison.Ordinal) ? line : await NextAsync();
        }
    }

    [Fact]
    public async Task Plugins_AreCalledWithinTheRequestOfTheirActor()
    {
        await using var nodes = new TestNodes();
        var plugins = new Plugins(await nodes.StartLocalAsync());
        IActorRef actor = plugins.Start("a");

        await actor.PersistAsync("event");
        await actor.SnapshotAsync();
        await actor.Ask<DeleteMessagesSuccess>(new Recorder.DeleteAll(), Plugins.Timeout);
        await plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(
            new DeleteSnapshots("a", SnapshotSelectionCriteria.Latest));

        Assert.Equal(1, RecoveredWriter.Of(actor)?.Version?.HighestSequenceNumber);
        Assert.Empty(AkkaChanges.SeenIn(plugins.System));
    }

    private static async Task<ActorSystem> StartShardingAsync(TestNodes nodes, StateStoreMode mode)
    {
        ActorSystem system = await nodes.StartAsync(akka => akka
            .AddHocon(
                """
                akka { loglevel = WARNING, loggers = [] }
                akka.cluster { leader-actions-interval = 50ms, sharding.retry-interval = 100ms }
                akka.cluster.sharding.distributed-data.durable.keys = []
                """,
                HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", 0)
            .WithClustering(new() { Roles = ["harmony"] })
            .WithHarmonyDb(nodes.In("a", "cluster.expected-members = 1"))
            .WithHarmonyPersistence()
            .WithShardRegion<Recorder>(
                "recorders",
                id => Props.Create(() => new Recorder(id, "", "")),
                Extractor,
                new ShardOptions
                {
                    RememberEntities = true,
                    RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                    StateStoreMode = mode,
                })
            .WithHarmonyReminders(options => options.AddShardRegion<Recorder>("recorders")));
        var cluster = Akka.Cluster.Cluster.Get(system);
        await cluster.JoinAsync(cluster.SelfAddress);
        return system;
    }
}
