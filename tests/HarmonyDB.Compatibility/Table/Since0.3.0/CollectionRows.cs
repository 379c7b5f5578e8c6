using Akka.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Indexes, transactions, queues and the other collections.</summary>
internal sealed class CollectionRows() : AkkaRowSet("0.3.0")
{
    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyCollections();

    public override IEnumerable<Row> Rows() => [.. Indexes(), .. Transactions(), .. Queues(), .. OtherTypes()];

    private Row[] Indexes() =>
    [
        Index("text", Bounds.StartingWith("K"), "Kim", "Emma", "Kidnapped"),
        Index("money", Bounds.After(2m) with { Descending = true }, 2.00m, 10m, 2.5m),
        Index("time", Bounds.Through(Opening), Opening, Opening.AddTicks(1)),
        Index("local-time", Bounds.From(Opening), LocalOpening, LocalOpening.AddHours(-1)),
        new("index/local-bound", Index("local-bound", default, Opening, Opening.AddHours(-1)).Store, () =>
            Index("local-bound", Bounds.From(LocalOpening), Opening).Observe()),
    ];

    // Searches a unique index, and then tries to add its first value again.
    private Row Index<T>(string name, Bounds<T> bounds, params T[] values)
        where T : notnull
    {
        var definition = new DictionaryDefinition<int, Holder<T>>($"index-{name}");
        var index = new IndexDefinition<Holder<T>, T>(definition, "content", held => held.Content, unique: true);
        var entries = new HarmonyCollections(Db, index).Open(definition);
        return new($"index/{name}", () => Task.WhenAll(values.Select(SetAsync)), async () =>
        {
            List<int> found = await entries.FindAsync(index, bounds).Select(entry => entry.Key).ToListAsync();
            return (found, await Row.FailureOfAsync(() => SetAsync(values[0], -1)));
        });

        Task SetAsync(T value, int key) => entries.SetAsync(key, Held(value)).AsTask();
    }

    private IEnumerable<Row> Transactions()
    {
        var copies = new DictionaryDefinition<string, int>("copies");
        var outside = Collections.Open(copies);
        yield return new("transaction/concurrent", () => outside.SetAsync("Kim", 1).AsTask(), async () =>
        {
            (bool found, int before) = await outside.TryGetAsync("Kim");
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Collections.TransactAsync(async scope =>
                await scope.Open(copies).SetAsync("Kim", (await scope.Open(copies).TryGetAsync("Kim")).Value + 1))));
            return (found, (await outside.TryGetAsync("Kim")).Value - before);
        });
        yield return Aborted("rollback", scope => scope.Open(copies));
        yield return Aborted("audit-outside-failed-transaction", _ => outside);

        Row Aborted(string name, Func<ICollectionScope, HarmonyDictionary<string, int>> open)
        {
            return new($"transaction/{name}", () => Row.FailureOfAsync(AbortAsync), async () =>
                await outside.ContainsKeyAsync(name));

            Task AbortAsync() => Collections.TransactAsync(async scope =>
            {
                await open(scope).SetAsync(name, 1);
                throw new InvalidOperationException("The reader is barred.");
            });
        }
    }

    private IEnumerable<Row> Queues()
    {
        var returns = Collections.Open(new QueueDefinition<Book>("returns"));
        yield return new("queue/receive", () => returns.EnqueueAsync(Emma).AsTask(), async () =>
        {
            Delivery<Book> delivery = await returns.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync();
            await returns.AckAsync(delivery);
            long left = await returns.CountAsync();
            await returns.EnqueueAsync(delivery.Item);
            return (delivery.Item, delivery.Attempts, left);
        });

        var later = Collections.Open(new QueueDefinition<Book>("later"));
        DateTimeOffset due = OpeningAbroad.AddYears(100);
        yield return new("queue/delayed", () => later.EnqueueAsync(Emma, due, "id").AsTask(), async () =>
            await later.PeekAsync("id") is { } item ? (item.Item, item.Due, item.Attempts) : null);

        var repairs = Collections.Open(new QueueDefinition<int>("repairs") { MaxAttempts = 1 });
        yield return new("queue/dead-letter", FailAsync, async () =>
            await repairs.DeadLettersAsync().Select(dead => $"{dead.Id} {dead.Item} {dead.LastError}").ToListAsync());

        async Task FailAsync()
        {
            await repairs.EnqueueAsync(5, id: "spine");
            await repairs.RetryAsync(await repairs.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync(), "no glue");
        }
    }

    private IEnumerable<Row> OtherTypes()
    {
        var list = Collections.Open(new ListDefinition<string>("waiting"));
        yield return new("list/ends", () => list.AddLastAsync("Ines").AsTask(), async () =>
            (await list.AddFirstAsync("Omar"), await list.RangeAsync().ToListAsync(), await list.RemoveFirstAsync()));

        var set = Collections.Open(new SetDefinition<Guid>("barred"));
        yield return new("set/add-again", async () => await set.AddAsync(Card), async () => await set.AddAsync(Card));

        var ranking = Collections.Open(new SortedSetDefinition<string>("ranking"));
        yield return new("sorted-set/rank", async () => await ranking.SetAsync("Kim", 10), async () =>
        {
            await ranking.SetAsync("Emma", 9);
            return await ranking.RankAsync("Kim");
        });

        var counter = Collections.Open(new CounterDefinition("loans"));
        yield return new("counter/add", async () => await counter.AddAsync(-4), async () => await counter.GetAsync());

        var books = Collections.Open(new DictionaryDefinition<int, Book>("books"));
        var titles = new HarmonyCollections(Db).Open(new DictionaryDefinition<int, TitleOnly>("books"));
        yield return new("value/added-property", () => titles.SetAsync(1, new("Kim")).AsTask(), async () =>
            await books.TryGetAsync(1));
        yield return new("value/rewrite-erases-dropped-property", () => books.SetAsync(2, Emma).AsTask(), async () =>
        {
            await titles.SetAsync(2, new("Kim"));
            return (await books.TryGetAsync(2)).Value.Pages;
        });
    }
}
