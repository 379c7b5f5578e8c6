using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The steps for remembered entities in docs/operate/backups.md.</summary>
[Collection(nameof(RunsAlone))]
public sealed class RememberedEntityErasureTests
{
    private const string Ada = "ada@example.org";
    private const string Shard = "/sharding/peopleShard/0";
    private const string Leave = "leave";

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task StepsOfTheManual_RemoveTheId_AndKeepTheOtherEntities()
    {
        await using var nodes = new TestNodes();
        int port = FreePorts.Take(1)[0];
        ActorSystem? system = null;

        // The shard has a snapshot with the id, and an entity that has stopped is still named.
        await RestartAsync("snapshot-after = 2");
        await SendAsync(Ada, "hello");
        await SendAsync("bob", "hello");
        await SendAsync(Ada, Leave);
        await Poll.UntilAsync("the shard has its history", async () =>
            (await Streams().GetAsync(Shard)).HighestSequenceNumber == 3
            && await Streams().ListSnapshotsAsync(Shard, new()).AnyAsync());
        Assert.Equal(3, await CountMentionsAsync());

        await RestartAsync("snapshot-after = 1, keep-nr-of-batches = 0");
        await SendAsync(Ada, Leave);
        await Poll.UntilAsync("the shard's events are deleted", async () =>
            await Streams().GetAsync(Shard) is { HighestSequenceNumber: 5, DeletedThrough: 5 });
        Assert.InRange(await CountMentionsAsync(), 1, 2);
        SnapshotInfo newest = await Streams().ListSnapshotsAsync(Shard, new()).FirstAsync();
        await Streams().DeleteSnapshotsAsync(Shard, new() { MaxSequenceNumber = newest.SequenceNumber - 1 });
        Assert.Equal(0, await CountMentionsAsync());

        await RestartAsync("");
        await Poll.UntilAsync("only the other entity runs again", async () =>
            (await Region().Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Plugins.Timeout))
                .Shards.SelectMany(shard => shard.EntityIds).SequenceEqual(["bob"]));
        Assert.Equal(0, await CountMentionsAsync());

        IEventStreams Streams() => HarmonyPersistence.Get(system!).Streams();

        IActorRef Region() => ClusterSharding.Get(system!).ShardRegion("people");

        Task SendAsync(string id, string text) => Region().Ask(new ShardingEnvelope(id, text), Plugins.Timeout);

        // In the events and snapshots of the whole journal.
        async Task<int> CountMentionsAsync()
        {
            List<ReadOnlyMemory<byte>> stored =
                await Streams().ReadAsync(new()).SelectMany(page => page).Select(e => e.Data).ToListAsync();
            await foreach (StreamInfo stream in Streams().ListAsync())
            {
                await foreach (SnapshotInfo info in Streams().ListSnapshotsAsync(stream.Name, new()))
                {
                    var criteria = new SnapshotCriteria { MaxSequenceNumber = info.SequenceNumber };
                    stored.Add((await Streams().LoadSnapshotAsync(stream.Name, criteria))?.Data ?? default);
                }
            }

            return stored.Count(data => data.Span.IndexOf("ada@example.org"u8) >= 0);
        }

        async Task RestartAsync(string sharding)
        {
            if (system is not null)
            {
                await nodes.HostOf(system).StopAsync();
            }

            system = await nodes.StartAsync(akka => akka
                .AddHocon(
                    $$"""
                    akka.cluster { leader-actions-interval = 50ms, sharding.retry-interval = 100ms }
                    akka.cluster.sharding { {{sharding}} }
                    """,
                    HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", port)
                .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{port}"], Roles = ["harmony"] })
                .WithHarmonyDb(nodes.In("a", "cluster.expected-members = 1"))
                .WithHarmonyPersistence()
                .WithShardRegion<Person>(
                    "people",
                    _ => Props.Create(() => new Person()),
                    HashCodeMessageExtractor.Create(1, _ => null),
                    new ShardOptions
                    {
                        RememberEntities = true,
                        RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                        StateStoreMode = StateStoreMode.Persistence,
                    }));
        }
    }

    private sealed class Person : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Leave)
            {
                Context.Parent.Tell(new Passivate(PoisonPill.Instance));
            }

            Sender.Tell(message);
        }
    }
}
