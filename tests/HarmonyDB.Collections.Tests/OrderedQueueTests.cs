using System.Text;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Microsoft.Extensions.Time.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>An item's key is its first letter. One that begins with '-' has none.</summary>
[Collection(nameof(SharedCluster))]
public class OrderedQueueTests(SharedCluster shared)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly string _name = NewName();
    private readonly FakeTimeProvider _time = new();
    private IHarmonyDb _database = shared.Database;
    private bool _holds = true;

    private HarmonyCollections Collections => field ??= new(_database, new CollectionOptions { TimeProvider = _time });

    private QueueDefinition<string> Mail => field ??= new(_name)
    {
        MaxAttempts = 2,
        OrderedBy = item => item[0] == '-' ? null : item[..1],
        DeadLettersHoldKeys = _holds,
    };

    private HarmonyQueue<string> Queue => Collections.Open(Mail);

    [Fact]
    public async Task RetryAndDelay_HoldOnlyTheirKeys_AndEmptyKeysLeaveNothing()
    {
        await EnqueueAsync("a1", "a2");
        await Queue.RetryAsync(Assert.Single(await ClaimAsync()));
        await Queue.EnqueueAsync("b1", _time.GetUtcNow() + Hour, "b1");
        await EnqueueAsync("b2", "c1", "c2", "-1", "-2");

        Assert.Equal(("b2", "b"), ((await Queue.PeekAsync("b2"))!.Item, (await Queue.PeekAsync("b2"))!.OrderKey));
        Assert.Equal(8, await Queue.CountAsync());
        Assert.Equal("-1 -2 c1, c2", await DrainAsync());
        _time.Advance(Hour);
        Assert.Equal("a1 b1, a2 b2", await DrainAsync());
        Assert.Single(await shared.KeysAsync(_name));
    }

    [Fact]
    public async Task Cancel_EndsARunningItem_AndAReplacementGoesToTheEndOfItsKey()
    {
        await EnqueueAsync("a1", "a2", "a3", "a4", "a5", "b1", "c1");
        Delivery<string>[] running = await ClaimAsync();

        await Queue.CancelAsync("a1");
        await Queue.EnqueueAsync("a6", id: "a3");
        await Queue.EnqueueAsync("b2", id: "b1");
        await Queue.EnqueueAsync("b3", id: "c1");

        await Assert.AllAsync(
            running, lost => Assert.ThrowsAsync<DeliveryLostException>(() => Queue.AckAsync(lost).AsTask()));
        Assert.Equal("a2 b2, a4 b3, a5, a6", await DrainAsync());
        Assert.Single(await shared.KeysAsync(_name));
    }

    [Fact]
    public async Task Transaction_OrdersByItsCalls_AndSeesItsOwnPromotions()
    {
        await EnqueueAsync("a1", "a2", "b1");
        Delivery<string>[] running = await ClaimAsync();

        await Collections.TransactAsync(async _ =>
        {
            await EnqueueAsync("a9", "a8");
            await Queue.AckAsync(running[0]);
            await Queue.CancelAsync("a2");
            await Queue.EnqueueAsync("b2", id: "b1");
            await Queue.AckAsync(running[1]);
            await EnqueueAsync("b3");
        });

        Assert.Equal("a9 b2, a8 b3", await DrainAsync());
        Assert.Single(await shared.KeysAsync(_name));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Transaction_WithManyKeys_ReadsTheirTailsTogether_AndGuardsEach()
    {
        string[] keys = [.. Enumerable.Range('一', 100).Select(letter => $"{(char)letter}")];
        (int calls, int attempts) = (0, 0);
        _database = ObservedDatabase.Of(_database, _ => calls++);
        await Collections.TransactAsync(_ => EnqueueAsync(keys[..50]));
        calls = 0;

        await Collections.TransactAsync(async _ =>
        {
            await Task.WhenAll(keys.Select(key => Queue.EnqueueAsync(key).AsTask()));
            await (++attempts == 1 ? Concurrently(() => EnqueueAsync(keys[^1])) : Task.CompletedTask);
        });

        Assert.Equal(2, attempts);
        Assert.InRange(calls, 1, 60);
        Assert.Equal(100, (await shared.KeysAsync(_name, "q/")).Count);
        Assert.Equal(51, (await shared.KeysAsync(_name, "o/")).Count);
    }

    [Theory]
    [InlineData(true, true, true, "a1, a2, a3")]
    [InlineData(true, false, true, "a1, a2, a3")]
    [InlineData(true, true, false, "a2, a3")]
    [InlineData(false, true, true, "a2, a3, a1")]
    [InlineData(false, false, true, "a2, a3, a1")]
    [InlineData(false, false, false, "a2, a3")]
    public async Task DeadLetter_HoldsItsKeyAndPlace_UnlessToldNotTo(
        bool holds, bool reportsFailures, bool requeues, string expected)
    {
        _holds = holds;
        await EnqueueAsync("a1", "a2");
        await BuryAsync(reportsFailures);
        await EnqueueAsync("a3");

        Assert.Equal(holds ? 0 : 1, (await shared.KeysAsync(_name, "q/")).Count);
        Assert.Equal(1, await (requeues ? Queue.RequeueAllAsync() : Queue.DiscardAllAsync()));
        Assert.Equal(expected, await DrainAsync());
        Assert.Single(await shared.KeysAsync(_name));
    }

    [Fact]
    public async Task Batch_WithALostClaimAndARepeatedOne_PromotesOnce()
    {
        await EnqueueAsync("a1", "a2", "a3", "b1");
        Delivery<string>[] lost = await ClaimAsync();
        _time.Advance(2 * Hour);
        Delivery<string>[] held = await ClaimAsync();

        Func<int, bool> done =
            await Queue.Store.AcknowledgeAsync([held[0].Claim, lost[0].Claim, held[0].Claim, lost[1].Claim]);

        Assert.Equal([true, false, false, false], Enumerable.Range(0, 4).Select(done));
        Assert.Equal("a2, a3", await DrainAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task LargestItems_ArePromotedWithinTheRequestLimit()
    {
        string[] keys = [.. Enumerable.Range('A', 40).Select(letter => $"{(char)letter}")];
        await EnqueueAsync(keys);
        await Task.WhenAll(keys.Select(key => Queue.EnqueueAsync(key + new string('x', 65_000)).AsTask()));
        Delivery<string>[] firsts = [.. await ClaimAsync(), .. await ClaimAsync()];

        await Task.WhenAll(firsts.Select(first => Queue.AckAsync(first).AsTask()));

        Assert.Equal(40, await Queue.CountAsync());
        Assert.Empty(await shared.KeysAsync(_name, "o/"));
    }

    [Fact]
    public async Task Receive_PrefetchesNothing_SoNoReplacedItemFollowsItsReplacement()
    {
        await EnqueueAsync("a1", "b1");
        await using IAsyncEnumerator<Delivery<string>> loop = Collections
            .Open(new QueueDefinition<string>(_name) { OrderedBy = Mail.OrderedBy })
            .ReceiveAsync(Hour).GetAsyncEnumerator();
        await loop.MoveNextAsync();

        await Queue.EnqueueAsync("b2", id: "b1");
        await loop.MoveNextAsync();

        Assert.Equal("b2", loop.Current.Item);
    }

    [Fact]
    public async Task BadKeys_AndDefinitionsOfTheOtherKind_WriteNothing()
    {
        HarmonyQueue<string> whole = Collections.Open(new QueueDefinition<string>(_name) { OrderedBy = item => item });
        await Assert.ThrowsAsync<IndexOutOfRangeException>(async () => await Queue.EnqueueAsync(""));
        await Assert.ThrowsAsync<ArgumentException>(async () => await whole.EnqueueAsync(new string('k', 1025)));
        Assert.Empty(await shared.KeysAsync(_name));

        await whole.EnqueueAsync(new string('語', 1024), id: "a");
        HarmonyQueue<string> ordinary = Collections.Open(new QueueDefinition<string>(_name));
        await FailsAsync("lacks OrderedBy", ordinary.EnqueueAsync("a").AsTask());
        await FailsAsync("lacks OrderedBy", ordinary.CancelAsync("a").AsTask());
        await FailsAsync("lacks OrderedBy", ordinary.ReceiveAsync(Hour).FirstAsync().AsTask());
        await Collections.DropAsync(Mail);
        Assert.Empty(await shared.KeysAsync(_name));

        await ordinary.EnqueueAsync("a");
        await FailsAsync("another name", whole.EnqueueAsync("a").AsTask());

        static async Task FailsAsync(string remedy, Task call) => Assert.Contains(
            remedy, (await Assert.ThrowsAsync<CollectionDefinitionException>(() => call)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Layout_IsAsDocumented()
    {
        const string A = "73610001";
        const string Two = "698000000000000002";
        await EnqueueAsync("a1", "a2");
        IReadOnlyList<KeyValue> keys = await shared.KeysAsync(_name);

        Assert.StartsWith("""{"format":2,""", Encoding.UTF8.GetString(keys[0].Value.Span), StringComparison.Ordinal);
        Assert.Equal(
            [
                $"652F7361320001 00{A}{Two}",
                $"6B2F{A} {Two}",
                $"6F2F{A}{Two} FF000000000000000200000004{A}00000005736132000100000000"
                    + $"{_time.GetUtcNow().UtcTicks:X16}00000000000022613222",
            ],
            keys.Take(2..5).Select(stored => $"{Convert.ToHexString(stored.Key.Span[Key(_name, "").Length..])} "
                + Convert.ToHexString(stored.Value.Span)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Restore_BringsBackTheOrder_AndAFullStoreCanBeEmptied()
    {
        using var folder = new TemporaryFolder();
        bool isConnected = this is Connected;
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            Members = 1,
            NodesWithoutData = isConnected ? 0 : 1,
            ConnectedNodes = isConnected ? 1 : 0,
            Hocon = "harmony { store.quota-bytes = 4MiB, limits.request-timeout = 30s }",
        });
        TestNode member = cluster.Members[0];
        _database = cluster.Nodes.Single(node => node != member).Database;
        await EnqueueAsync("a1", "a2", "a3");
        await BuryAsync(reportsFailures: true);
        await SnapshotFile.SaveAsync(member.Database, folder.File("backup"));
        await Queue.DiscardAsync("a1");
        Delivery<string> undone = Assert.Single(await ClaimAsync());

        await cluster.StopAsync(member.Name);
        string directory = cluster.DataDirectoryOf(member.Name);
        Directory.Delete(directory, recursive: true);
        SnapshotFile.Restore(folder.File("backup"), directory, member.Name, $"127.0.0.1:{member.Address.Port}", []);
        await (await cluster.RestartAsync(member.Name)).Database.RaiseAlarmAsync(new Alarm(1, AlarmKind.NoSpace));

        Assert.Equal("", await DrainAsync());
        await Assert.ThrowsAsync<DeliveryLostException>(() => Queue.AckAsync(undone).AsTask());
        await Assert.ThrowsAsync<DiskSpaceException>(() => EnqueueAsync("a4"));
        await Queue.DiscardAsync("a1");
        Assert.Equal("a2, a3", await DrainAsync());
    }

    [Theory]
    [Trait("Speed", "Slow")]
    [InlineData(10, 4, 1)]
    [InlineData(1, 40, 1)]
    [InlineData(80, 2, 1)]
    [InlineData(10, 3, 60_000)]
    public async Task Bursts_OfRivalPrograms_LoseNothing_AndKeepTheOrderOfTheirCalls(int keys, int each, int bytes)
    {
        HarmonyQueue<string>[] programs =
            [Queue, new HarmonyCollections(_database, new CollectionOptions { TimeProvider = _time }).Open(Mail)];
        await Queue.CancelAsync(await Queue.EnqueueAsync("a"));
        await Assert.AllAsync(programs, async program => Assert.Equal(0, await program.CountAsync()));
        string[] items =
        [
            .. from i in Enumerable.Range(0, each)
               from key in Enumerable.Range('\u0100', keys)
               from program in "01"
               select $"{(char)key}{program}{i}{new string('x', bytes)}",
        ];

        await Task.WhenAll(items.Select(item => programs[item[1] - '0'].EnqueueAsync(item).AsTask()));

        string[] drained = (await DrainAsync()).Split([',', ' '], StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(items.OrderBy(item => (item[0], item[1])), drained.OrderBy(item => (item[0], item[1])));
        Assert.Single(await shared.KeysAsync(_name));
    }

    [Fact]
    public async Task Enqueue_AfterTheQueueWasReplacedByAnOrdinaryOne_WritesNothing()
    {
        await EnqueueAsync("a1", "a2");
        var other = new HarmonyCollections(_database);
        await other.DropAsync(Mail);
        HarmonyQueue<string> ordinary = new HarmonyCollections(_database).Open(new QueueDefinition<string>(_name));
        await ordinary.EnqueueAsync("b");

        await Assert.ThrowsAsync<CollectionDefinitionException>(() => Queue.EnqueueAsync("a3").AsTask());
        Assert.Equal(1, await ordinary.CountAsync());
    }

    private async Task EnqueueAsync(params string[] items)
    {
        foreach (string item in items)
        {
            await Queue.EnqueueAsync(item, id: item);
        }
    }

    // All that can be delivered now.
    private async Task<Delivery<string>[]> ClaimAsync()
    {
        var demand = new Demand(Hour, () => QueueLimits.MaxBatchItems);
        await new ClaimRound(Queue.Store).RunAsync([demand], default);
        demand.Done.TrySetResult([]);
        return [.. (await demand.Done.Task).Select(Queue.DeliveryOf).OrderBy(d => d.Item, StringComparer.Ordinal)];
    }

    // The items of each round.
    private async Task<string> DrainAsync()
    {
        List<string> rounds = [];
        while (await ClaimAsync() is [_, ..] round)
        {
            rounds.Add(string.Join(' ', round.Select(delivery => delivery.Item)));
            await Task.WhenAll(round.Select(delivery => Queue.AckAsync(delivery).AsTask()));
        }

        return string.Join(", ", rounds);
    }

    private async Task BuryAsync(bool reportsFailures)
    {
        while (!await Queue.DeadLettersAsync().AnyAsync())
        {
            if (await ClaimAsync() is [var only] && reportsFailures)
            {
                await Queue.RetryAsync(only);
            }

            _time.Advance(2 * Hour);
        }
    }

    [Collection(nameof(ConnectedCluster))]
    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster shared) : OrderedQueueTests(shared);
}
