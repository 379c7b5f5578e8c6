using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>What each call costs, and that the local reads which make it cheap never show.</summary>
[Collection(nameof(SharedCluster))]
public sealed class RoundTripTests(SharedCluster shared)
{
    private readonly CountedDatabase _link = CountedDatabase.Of(shared.Database);
    private readonly DictionaryDefinition<int, User> _users = new(NewName());

    private HarmonyCollections Collections => field ??= new(_link.Database);

    private HarmonyDictionary<int, User> Users => Collections.Open(_users);

    private HarmonyDictionary<int, User> Direct => new HarmonyCollections(shared.Database).Open(_users);

    [Fact]
    public async Task Calls_OnAMember_TakeOne()
    {
        HarmonyList<int> list = Collections.Open(new ListDefinition<int>(NewName()));
        Func<Task>[] writes =
        [
            async () => await Users.SetAsync(1, new("a")),
            async () => await Users.TryUpdateAsync(1, Older),
            async () => await Users.GetOrAddAsync(2, _ => new("b")),
            async () => await Users.RemoveAsync(2),
            async () => await list.AddLastAsync(1),
            async () => await list.RemoveFirstAsync(),
            async () => await Collections.Open(new QueueDefinition<int>(NewName())).EnqueueAsync(1, id: "a"),
        ];
        await Assert.AllAsync(writes, async write => Assert.Equal("write", await _link.TripsAsync(write)));
        Assert.Equal("read", await _link.TripsAsync(async () => await Users.TryAddAsync(1, new("c"))));

        // A fold may follow in the background.
        HarmonyCounter counter = Collections.Open(new CounterDefinition(NewName()));
        Assert.StartsWith("write", await _link.TripsAsync(async () => await counter.AddAsync()));
    }

    [Fact]
    public async Task Calls_WithoutData_ReadOnce()
    {
        var link = CountedDatabase.Of(shared.Cluster["c1"].Database);
        HarmonyDictionary<int, User> users = new HarmonyCollections(link.Database).Open(_users);

        Assert.Equal("read write", await link.TripsAsync(async () => await users.SetAsync(1, new("a"))));
        Assert.Equal("read", await link.TripsAsync(async () => await users.TryUpdateAsync(2, Older)));
    }

    [Fact]
    public async Task Transaction_WithTenReads_TakesTwo_OrOneIfLocal()
    {
        Assert.Equal("read write", await _link.TripsAsync(() => Collections.TransactAsync(BodyAsync)));
        Assert.Equal(
            "write", await _link.TripsAsync(() => Collections.TransactAsync(BodyAsync, ReadConsistency.Local)));

        async Task BodyAsync(ICollectionScope scope)
        {
            for (int key = 0; key < 10; key++)
            {
                await scope.Open(_users).TryGetAsync(key);
            }

            await scope.Open(_users).SetAsync(0, new("a"));
        }
    }

    [Fact]
    public async Task Item_ReachesItsConsumer_InTwo()
    {
        HarmonyQueue<int> queue = Collections.Open(new QueueDefinition<int>(NewName()));
        await queue.EnqueueAsync(1);
        await using var items = queue.ReceiveAsync(TimeSpan.FromHours(1)).GetAsyncEnumerator();
        await items.MoveNextAsync();

        Assert.Equal("write write", await _link.TripsAsync(
            () => Task.WhenAll(items.MoveNextAsync().AsTask(), queue.EnqueueAsync(2).AsTask())));
    }

    [Fact]
    public async Task StaleStore_DecidesNoResult_AndNoException()
    {
        await Direct.SetAsync(1, new("old"));
        await Direct.SetAsync(2, new("removed"));
        await FreezeAsync();
        await Direct.SetAsync(1, new("new"));
        await Direct.RemoveAsync(2);
        await Direct.SetAsync(3, new("added"));

        Assert.Equal("new", (await Users.GetOrAddAsync(1, _ => new("x"))).Email);
        Assert.Equal(new("new", Age: 1), (await Users.TryUpdateAsync(1, user => Older(Checked(user)))).Value);
        Assert.Equal(new("new", Age: 2), (await Users.TryUpdateAsync(1, Older)).Value);
        Assert.True(await Users.TryAddAsync(2, new("again")));
        Assert.Equal(3, await Collections.TransactAsync(_ => Users.CountAsync().AsTask(), ReadConsistency.Local));
        Assert.True(await Users.RemoveAsync(3));
        await Collections.TransactAsync(async _ => Checked((await Users.TryGetAsync(1)).Value), ReadConsistency.Local);

        static User Checked(User user) => user.Email == "new" ? user : throw new IOException("stale");
    }

    [Fact]
    public async Task StaleStore_LosesNoUnknownMember_AndFindsNoRemovedDuplicate()
    {
        await Direct.SetAsync(2, new("taken"));
        await FreezeAsync();
        await Direct.RemoveAsync(2);
        var unbuilt = new IndexDefinition<User, string>(_users, "email", user => user.Email, unique: true);
        Assert.True(await new HarmonyCollections(_link.Database, unbuilt).Open(_users).TryAddAsync(3, new("taken")));

        await Direct.SetAsync(1, new("a", "Oslo"));
        await Collections.Open(new DictionaryDefinition<int, Contact>(_users.Name)).SetAsync(1, new("b"));
        Assert.Equal(new("b", "Oslo"), (await Direct.TryGetAsync(1)).Value);
    }

    private static User Older(User user) => user with { Age = user.Age + 1 };

    private async Task FreezeAsync() =>
        _link.LocalRevision = (await shared.Database.RangeAsync(new(Key(_users.Name, "definition")))).Header.Revision;

    public sealed record Contact(string Email);
}
