using HarmonyDB.Collections;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>Reads a random entry of an indexed dictionary and writes it back, in a transaction.</summary>
internal sealed class HarmonyUpdates(HarmonyCollections collections) : Load
{
    public static readonly DictionaryDefinition<int, Account> Accounts = new("accounts");
    public static readonly IndexDefinition<Account, int> ByOwner = new(Accounts, "owner", account => account.Owner);

    protected override async Task PrepareAsync()
    {
        if (await collections.Open(Accounts).CountAsync() == 0)
        {
            await Parallel.ForAsync(
                0,
                Entries,
                new ParallelOptions { MaxDegreeOfParallelism = 100 },
                (id, token) => collections.Open(Accounts).SetAsync(id, new Account(0, 0, Text), null, token));
        }
    }

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        var random = new Random();
        while (true)
        {
            int id = random.Next(Entries);
            await collections.TransactAsync(async scope =>
            {
                HarmonyDictionary<int, Account> accounts = scope.Open(Accounts);
                await accounts.SetAsync(id, (await accounts.TryGetAsync(id)).Value.Updated(random));
            });
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        operations == await collections.Open(Accounts).ScanAsync().Select(entry => entry.Value.Updates).SumAsync();
}

/// <summary>Enqueues an item, claims one and acknowledges it. The callers are spread over the programs.</summary>
internal sealed class HarmonyJobs(params HarmonyCollections[] programs) : Load
{
    public static readonly QueueDefinition<string> Jobs = new("jobs");

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        HarmonyQueue<string> queue = programs[caller % programs.Length].Open(Jobs);
        await using IAsyncEnumerator<Delivery<string>> deliveries =
            queue.ReceiveAsync(TimeSpan.FromMinutes(1), prefetch: 1).GetAsyncEnumerator();
        while (true)
        {
            await queue.EnqueueAsync(Text);
            await deliveries.MoveNextAsync();
            _ = deliveries.Current.Item;
            await queue.AckAsync(deliveries.Current);
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        await programs[0].Open(Jobs).CountAsync() == 0;
}

/// <summary>Adds 1 to one counter. The callers are spread over the programs.</summary>
internal sealed class HarmonyAdds(params HarmonyCollections[] programs) : Load
{
    private static readonly CounterDefinition Hits = new("hits");

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        HarmonyCounter counter = programs[caller % programs.Length].Open(Hits);
        while (true)
        {
            await counter.AddAsync();
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        await programs[0].Open(Hits).GetAsync() == operations;
}
