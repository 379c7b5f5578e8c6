namespace HarmonyDB.Collections.Tests;

/// <summary>The examples of docs/guide/collections.md and docs/guide/queues.md, each followed by its checks.</summary>
internal sealed class ManualExamples(IHarmonyDb db)
{
    private readonly HarmonyCollections _collections = new(db);

    public async Task RunAllAsync()
    {
        await DictionaryAsync();
        await SetsAsync(_collections);
        await ListCounterAndSequenceAsync(_collections);
        await QueueAsync(_collections);
    }

    private static async Task SetsAsync(HarmonyCollections collections)
    {
        var admins = new SetDefinition<string>("admins");
        HarmonySet<string> online = collections.Open(new SetDefinition<string>("online"));
        await collections.Open(admins).AddAsync("ada");
        await online.AddAsync("ada");
        await online.AddAsync("bob");
        List<string> onDuty = await online.IntersectAsync(admins).ToListAsync();  // ada; also Union and Except

        Assert.Equal(["ada"], onDuty);

        HarmonySortedSet<string> scores = collections.Open(new SortedSetDefinition<string>("scores"));
        await scores.SetAsync("ada", 120);
        await scores.SetAsync("bob", 95);
        var top = await scores.RangeAsync(new() { Descending = true, Limit = 10 }).ToListAsync();  // ada, bob
        long? rank = await scores.RankAsync("bob", descending: true);                              // 1

        Assert.Equal(["ada", "bob"], top.Select(score => score.Key));
        Assert.Equal(1, rank);
    }

    private static async Task ListCounterAndSequenceAsync(HarmonyCollections collections)
    {
        HarmonyList<string> feed = collections.Open(new ListDefinition<string>("feed"));
        await feed.AddLastAsync("ada joined");
        await feed.AddLastAsync("bob joined");
        await feed.TrimAsync(keep: ^100..);
        List<string> newest = await feed.RangeAsync(^1..).ToListAsync();  // bob joined

        Assert.Equal(["bob joined"], newest);

        HarmonyCounter visits = collections.Open(new CounterDefinition("visits"));
        await visits.AddAsync(3);
        long total = await visits.GetAsync();                   // 3
        long invoice = await collections.NextAsync("invoices"); // 1, then 2, and so on

        Assert.Equal((3, 1), (total, invoice));
    }

    private static async Task QueueAsync(HarmonyCollections collections)
    {
        var definition = new QueueDefinition<string>("emails") { MaxAttempts = 5 };
        HarmonyQueue<string> emails = collections.Open(definition);
        await emails.EnqueueAsync("welcome ada");
        await emails.EnqueueAsync("remind ada", due: DateTimeOffset.UtcNow.AddDays(7), id: "remind/ada");
        bool wasQueued = await emails.CancelAsync("remind/ada");  // true

        Delivery<string> delivery = await emails.ReceiveAsync(TimeSpan.FromMinutes(1)).FirstAsync();
        await emails.AckAsync(delivery);
        Assert.Equal((true, "welcome ada", 0), (wasQueued, delivery.Item, await emails.CountAsync()));
    }

    private async Task DictionaryAsync()
    {
        var definition = new DictionaryDefinition<(string Tenant, int Id), User>("users");
        var byEmail = new IndexDefinition<User, string>(definition, "email", user => user.Email, unique: true);
        var collections = new HarmonyCollections(db, byEmail);
        var users = collections.Open(definition);

        await users.SetAsync(("acme", 1), new User("ada@example.org"));
        await users.SetAsync(("acme", 2), new User("guest@example.org"), timeToLive: TimeSpan.FromHours(1));
        (bool found, User ada) = await users.TryGetAsync(("acme", 1));
        var guest = await users.FindAsync(byEmail, "guest@example.org").SingleAsync();  // its key and its value

        var bounds = Bounds.Prefix<(string, int)>("acme") with { Limit = 1 };
        var page = await users.ScanPageAsync(bounds);
        var next = await users.ScanPageAsync(bounds with { Continuation = page.Continuation });

        Assert.Equal((true, "ada@example.org", ("acme", 2)), (found, ada.Email, guest.Key));
        Assert.Equal([1, 2], page.Items.Concat(next.Items).Select(entry => entry.Key.Id));
    }
}
