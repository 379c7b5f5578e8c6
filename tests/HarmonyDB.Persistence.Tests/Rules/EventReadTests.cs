using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What the reads of events in a transaction see, and what they hold.</summary>
[Collection(nameof(SharedNodes))]
public sealed class EventReadTests(SharedNodes nodes)
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ReadOfEvents_AfterOneOfKeysUnderAReadLease_HasEveryAcknowledgedEvent()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new() { StableLeader = true, Hocon = "harmony.raft.lease-reads = everywhere" });
        TestNode leader = await cluster.LeaderAsync();
        HarmonyCollections[] followers =
            [.. cluster.Members.Where(node => node != leader).Select(node => new HarmonyCollections(node.Database))];
        var entries = new DictionaryDefinition<string, int>("entries");
        await followers[0].Open(entries).SetAsync("k", 1);
        await Poll.UntilAsync("both followers have a read lease", async () =>
        {
            await Task.WhenAll(followers.Select(one => one.Open(entries).ContainsKeyAsync("k").AsTask()));
            return (await leader.Database.StatusAsync()).MemberProgress
                .Count(member => member.ReadLease is { IsHolder: true }) >= 2;
        });

        for (int i = 1; i <= 100; i++)
        {
            await leader.Database.Streams().AppendAsync(new("s", [new(i, default) { Tags = ["t"] }]));
            long seen = await followers[i % 2].TransactAsync(async scope =>
            {
                await scope.Open(entries).TryGetAsync("k");
                TransactionStreams streams = scope.Streams();
                return i % 4 < 2 ? (await streams.ReadAsync("s")).Count : (await streams.ReadTaggedAsync(["t"])).Count;
            });
            Assert.Equal(i, seen);
        }
    }

    // A rival changes all that the body reads between any two of its reads, and deletes other events.
    [Theory]
    [InlineData("member")]
    [InlineData("node without data")]
    [InlineData("client")]
    public async Task BodyThatOnlyReads_BesideWritesInEveryAttempt_EndsOnOneState(string way)
    {
        await using var own = new TestNodes { IsConnected = true };
        ActorSystem system = way switch
        {
            "member" => nodes.Follower,
            "node without data" => nodes.Dataless,
            _ => await own.StartLocalAsync(),
        };
        using HarmonyDbClient? client =
            way == "client" ? new(EtcdClientOptions.Parse(ApplicationLogin.For(own.ServerUrl!))) : null;
        var shop = client is null ? new Shop(Add(system)) : new Shop(new(system), new HarmonyCollections(client));
        await RivalAsync();
        foreach (bool readsKeyFirst in (bool[])[false, true])
        {
            int attempts = 0;
            long[] seen = await shop.Collections.TransactAsync(async scope =>
            {
                Assert.InRange(++attempts, 1, readsKeyFirst ? 2 : 1);
                TransactionEvents journal = shop.Events.In(scope);
                Func<Task<long>>[] reads =
                [
                    async () => (await journal.ReadAsync("a")).Count,
                    async () => await journal.GetHighestSequenceNumberAsync("b"),
                    async () => (await journal.ReadTaggedAsync(["t", "u"])).Count / 2,
                    async () => (await scope.Open(shop.Counts).TryGetAsync("n")).Value,
                ];
                List<long> results = [];
                foreach (Func<Task<long>> read in readsKeyFirst ? Enumerable.Reverse(reads) : reads)
                {
                    results.Add(await read());
                    await HarmonyCollections.OutsideTransactionAsync(RivalAsync);
                }

                return results.ToArray();
            });

            Assert.Single(seen.Distinct());
        }

        async Task RivalAsync()
        {
            await shop.TransactAsync(async (journal, scope) =>
            {
                await journal.AppendAsync("a", Tag(new string('x', 30_000), "t"));
                await journal.AppendAsync("b", Tag("x", "u"));
                await journal.AppendAsync("log", Tag("x", "v"));
                await scope.Open(shop.Counts).AddOrUpdateAsync("n", 1, (_, n) => n + 1);
            });
            await shop.Plugins.Streams.DeleteAsync("log", long.MaxValue);
        }
    }

    [Theory]
    [InlineData("stream")]
    [InlineData("tag")]
    public async Task BodyThatOnlyReads_RunsAgain_IfItsEventsAreDeletedMeanwhile(string by)
    {
        var shop = new Shop(Add(nodes.Local));
        await shop.Plugins.WriteAsync("a", 1, Tag("x", "t"));
        await shop.Plugins.WriteAsync("b", 1, "x");
        int attempts = 0;

        (int, int) seen = await shop.Collections.TransactAsync(async scope =>
        {
            TransactionEvents journal = shop.Events.In(scope);
            int first = (await journal.ReadRemainingAsync("b")).Count;
            if (++attempts == 1)
            {
                await shop.Plugins.DeleteAsync("b", 1);
                await shop.Plugins.DeleteAsync("a", 1);
            }

            var second = await (by == "tag" ? journal.ReadTaggedAsync(["t"]) : journal.ReadRemainingAsync("a"));
            return (first, second.Count);
        });

        Assert.Equal((0, 0), seen);
    }

    [Theory]
    [InlineData("a", 1, 2)]
    [InlineData("other", 1, 1)]
    [InlineData("other", JournalCommit.MaxFirstEvents + 1, 2)]
    public async Task WriterThatHasReadATag_ConflictsWithADeleteOfItsEvents(string deleted, int streams, int expected)
    {
        var shop = new Shop(Add(nodes.Local));
        await shop.Plugins.WriteAsync("other", 1, "x");
        await shop.Plugins.Streams.ImportAsync(new(1, [.. Enumerable.Range(0, streams)
            .Select(i => new StoredEvent(i == 0 ? "a" : $"a{i}", 2 + i, 1, 0, ["t"], default))]));
        int attempts = 0;

        await shop.Collections.TransactAsync(async scope =>
        {
            int count = (await scope.Streams(shop.JournalName).ReadTaggedAsync(["t"])).Count;
            await (++attempts == 1 ? shop.Plugins.DeleteAsync(deleted, 1) : Task.CompletedTask);
            await scope.Open(shop.Counts).SetAsync("n", count);
        });

        Assert.Equal(expected, attempts);
    }

    [Fact]
    public async Task Read_ThatWouldMissDeletedEvents_Throws()
    {
        var shop = new Shop(Add(nodes.Local));
        await shop.Plugins.WriteAsync("a", 1, "1", "2", "3");
        await shop.Plugins.DeleteAsync("a", 2);

        await shop.TransactAsync(async (journal, scope) =>
        {
            var deleted = await Assert.ThrowsAsync<EventsDeletedException>(() => journal.ReadAsync("a").AsTask());
            await Assert.ThrowsAsync<EventsDeletedException>(
                () => scope.Streams(shop.JournalName).ReadAsync("a", after: 1).AsTask());
            await journal.AppendAsync("a", "4");
            Assert.Equal(("a", 2), (deleted.Stream, deleted.DeletedThrough));
            Assert.Equal(["3", "4"], Shop.Texts(await journal.ReadAsync("a", after: 2)));
            Assert.Equal(["3", "4"], Shop.Texts(await journal.ReadRemainingAsync("a")));
        });
    }

    // The room holds 100 kB of events. Compression must not hide their size.
    [Theory]
    [InlineData(1, 100, "on", 4)]
    [InlineData(1, 100, "off", 4)]
    [InlineData(5, 1, "off", 12)]
    public async Task CrowdOfReaders_WaitsForRoom_AndGetsAllEvents(int streams, int events, string compress, int most)
    {
        var options = new CollectionOptions { ReadRoomBytes = 300_000, HeapHasSpace = () => false };
        var collections = new HarmonyCollections(HarmonyDb.Connect(nodes.Local), options);
        var shop = new Shop(Add(nodes.Local, $"compress = {compress}"), collections);
        for (int i = 0; i < streams; i++)
        {
            await shop.Plugins.WriteAsync($"s{i}", 1, Enumerable.Repeat(new string('x', 4000), events));
        }

        List<int> atOnce = [];
        int holders = 0;
        await Task.WhenAll(Enumerable.Range(0, 2 * most).Select(_ => shop.TransactAsync(async (journal, _) =>
        {
            for (int i = 0; i < streams; i++)
            {
                Assert.Equal(events, (await journal.ReadAsync($"s{i}")).Count);
                await Task.Yield();
            }

            lock (atOnce)
            {
                atOnce.Add(Interlocked.Increment(ref holders));
            }

            await Task.Delay(20);
            Interlocked.Decrement(ref holders);
        })));

        Assert.InRange(atOnce.Max(), 1, most);
    }

    [Fact]
    public async Task LackOfMemory_IsNoUnreadableEvent()
    {
        var shop = new Shop(Add(nodes.Local, $$"""
            event-adapters.hungry = "{{typeof(Hungry).AssemblyQualifiedName}}"
            event-adapter-bindings { "System.String" = hungry }
            """));
        await shop.Plugins.WriteAsync("a", 1, "x");

        await Assert.ThrowsAsync<InsufficientMemoryException>(
            () => shop.TransactAsync((journal, _) => journal.ReadAsync("a").AsTask()));
        await Assert.ThrowsAsync<InsufficientMemoryException>(() => shop.Plugins.ReplayAsync("a"));
    }

    [Fact]
    public async Task HalfOfAMove_RefusesTransactionsAndAdoptions_UntilItHasEnded()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.Streams
            .AppendAsync(new(UnfinishedMove.Stream, []) { FirstSequenceNumber = 1, LastSequenceNumber = 1 });
        Func<Task>[] calls =
        [
            () => shop.TransactAsync((journal, _) => journal.ReadAsync("a").AsTask()),
            () => shop.TransactAsync((journal, _) => journal.ReadRemainingAsync("a").AsTask()),
            () => shop.TransactAsync((journal, _) => journal.ReadTaggedAsync(["t"]).AsTask()),
            () => shop.TransactAsync((journal, _) => journal.GetHighestSequenceNumberAsync("a").AsTask()),
            () => shop.TransactAsync((journal, _) => journal.AppendAsync("a", "x").AsTask()),
            () => shop.Events.AdoptAsync("unique"),
        ];

        foreach (Func<Task> call in calls)
        {
            await Assert.ThrowsAsync<ConfigurationException>(call);
        }

        Assert.Empty(await shop.Events.ListRulesAsync());
        await shop.Plugins.Streams.PurgeAsync(UnfinishedMove.Stream);
        await Task.WhenAll(calls.Select(call => call()));
    }

    public sealed class Hungry : IEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => evt;

        public IEventSequence FromJournal(object evt, string manifest) => throw new InsufficientMemoryException();
    }
}
