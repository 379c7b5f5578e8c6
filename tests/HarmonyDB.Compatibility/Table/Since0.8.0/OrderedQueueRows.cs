using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Ordered queues, and their held keys. An item is its own id, and its first letter is its key.</summary>
internal sealed class OrderedQueueRows() : RowSet("0.8.0")
{
    private static readonly DateTimeOffset FarFuture = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Claim = TimeSpan.FromMinutes(1);

    private static readonly QueueDefinition<string> Returns =
        new("ordered-returns") { OrderedBy = KeyOf, MaxAttempts = 3, RetryDelay = TimeSpan.FromMilliseconds(10) };

    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets) => services
        .AddSingleton(new Attempts())
        .AddHarmonyWorker<string, Clerk>(Returns);

    public override IEnumerable<Row> Rows() => [.. Order(), .. HeldKeys(), .. Mistakes()];

    private static string? KeyOf(string item) => item == "loose" ? null : item[..1];

    private static async Task EnqueueAsync(HarmonyQueue<string> queue, params string[] items)
    {
        foreach (string item in items)
        {
            await queue.EnqueueAsync(item, id: item);
        }
    }

    // Only the order within each key is promised.
    private static async Task<string[]> DrainAsync(HarmonyQueue<string> queue)
    {
        List<Delivery<string>> received = [];
        await foreach (Delivery<string> claim in queue.ReceiveAsync(Claim).Take((int)await queue.CountAsync()))
        {
            received.Add(claim);
            await queue.AckAsync(claim);
        }

        return
        [
            .. received.GroupBy(claim => claim.OrderKey, claim => claim.Item)
                .Select(items => $"{items.Key}: {string.Join(' ', items)}").Order(StringComparer.Ordinal),
        ];
    }

    private static async Task FailFirstAsync(HarmonyQueue<string> queue)
    {
        await EnqueueAsync(queue, "a1", "a2", "a3");
        await foreach (Delivery<string> claim in queue.ReceiveAsync(Claim).Take(1))
        {
            await queue.RetryAsync(claim, "torn");
        }
    }

    // Observing uses the items up, so it stores them again for the next run.
    private static Row Refilled(string name, Func<Task> store, Func<Task<object?>> observe) =>
        new($"ordered/{name}", store, async () =>
        {
            object? observed = await observe();
            await store();
            return observed;
        });

    private HarmonyQueue<string> Open(string name, bool holdsKeys = true) => Collections.Open(
        new QueueDefinition<string>($"ordered-{name}")
        {
            OrderedBy = KeyOf,
            MaxAttempts = 1,
            DeadLettersHoldKeys = holdsKeys,
        });

    private async Task<string[]> HeldAsync(string name) => await new CollectionInspector(Db)
        .HeldKeysAsync($"ordered-{name}").Select(held => held.ToJson().ToJsonString()).ToArrayAsync();

    private IEnumerable<Row> Order()
    {
        HarmonyQueue<string> keys = Open("keys");
        yield return Refilled("keys", () => EnqueueAsync(keys, "a3", "b2", "loose", "a1", "b1", "a2"), async () =>
        {
            await EnqueueAsync(keys, "a0");
            return await DrainAsync(keys);
        });

        HarmonyQueue<string> changes = Open("changes");
        yield return Refilled("cancel-and-replace", () => EnqueueAsync(changes, "a1", "a2", "a3", "a4"), async () =>
        {
            bool isCancelled = await changes.CancelAsync("a1");
            await EnqueueAsync(changes, "a3");
            return (isCancelled, await DrainAsync(changes));
        });

        yield return new("ordered/worker-retries", async () =>
        {
            HarmonyQueue<string> returns = Collections.Open(Returns);
            await EnqueueAsync(returns, "a1", "a2");
            while (await returns.CountAsync() > 0)
            {
                await Task.Delay(20);
            }

            return Services.GetRequiredService<Attempts>().ToArray();
        });
    }

    private IEnumerable<Row> HeldKeys()
    {
        foreach ((string name, bool holdsKeys) in new[] { ("dead-holds", true), ("dead-goes-on", false) })
        {
            HarmonyQueue<string> queue = Open(name, holdsKeys);
            yield return Refilled(name, () => FailFirstAsync(queue), async () => (
                await HeldAsync(name),
                (await queue.DeadLettersAsync().SingleAsync()).OrderKey,
                await queue.RequeueAsync("a1"),
                await DrainAsync(queue)));
        }

        HarmonyQueue<string> discards = Open("discard");
        yield return Refilled("discard", () => FailFirstAsync(discards), async () =>
            (await discards.DiscardAsync("a1"), await HeldAsync("discard"), await DrainAsync(discards)));

        HarmonyQueue<string> delayed = Open("delay");
        var inspector = new CollectionInspector(Db);
        yield return new("ordered/delay", DelayAsync, async () => (
            await HeldAsync("delay"),
            (await inspector.DescribeAsync("ordered-delay"))!.IsOrdered,
            await inspector.ReadAsync("ordered-delay")
                .Select(entry => $"{entry.Value} {entry.OrderKey} {entry.IsWaiting}").ToArrayAsync()));

        async Task DelayAsync()
        {
            await delayed.EnqueueAsync("a1", FarFuture, "a1");
            await EnqueueAsync(delayed, "a2");
        }
    }

    private IEnumerable<Row> Mistakes()
    {
        yield return new("ordered/opened-as-ordinary", () => EnqueueAsync(Open("kind"), "a1"), async () =>
            await Row.FailureOfAsync(() => EnqueueAsync(Ordinary("kind"), "a2")));
        yield return new("ordered/ordinary-opened-as-ordered", () => EnqueueAsync(Ordinary("plain"), "a1"), async () =>
            await Row.FailureOfAsync(() => EnqueueAsync(Open("plain"), "a2")));
        yield return new("ordered/key-length", async () =>
        {
            var queue = Collections.Open(new QueueDefinition<string>("ordered-length") { OrderedBy = item => item });
            return (await FailureAsync(1024), await FailureAsync(1025), await queue.CountAsync());

            Task<string> FailureAsync(int length) =>
                Row.FailureOfAsync(async () => await queue.EnqueueAsync(new string('k', length), id: $"{length}"));
        });

        HarmonyQueue<string> Ordinary(string name) => Collections.Open(new QueueDefinition<string>($"ordered-{name}"));
    }

    private sealed class Attempts : System.Collections.Concurrent.ConcurrentQueue<string>;

    /// <summary>Fails the first two attempts of each item.</summary>
    private sealed class Clerk(Attempts attempts) : IQueueHandler<string>
    {
        public Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken)
        {
            attempts.Enqueue($"{delivery.Item} {delivery.Attempts}");
            return delivery.Attempts < 3 ? throw new IOException("The shelf is full.") : Task.CompletedTask;
        }
    }
}
