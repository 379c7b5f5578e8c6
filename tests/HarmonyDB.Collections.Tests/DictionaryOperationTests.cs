using Microsoft.Extensions.Time.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>Atomic updates, expiry, bulk writes and watches, on a node without data.</summary>
[Collection(nameof(SharedCluster))]
public class DictionaryOperationTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly DictionaryDefinition<int, User> _users = new(NewName());
    private readonly FakeTimeProvider _clock = new();
    private readonly IndexDefinition<User, string> _byEmail;
    private readonly HarmonyCollections _collections;

    public DictionaryOperationTests(SharedCluster shared)
    {
        _byEmail = new(_users, "email", user => user.Email, unique: true);
        var options = new CollectionOptions { TimeProvider = _clock };
        IHarmonyDb database = shared is ConnectedCluster ? shared.Database : shared.Cluster.Nodes[^1].Database;
        _collections = new(database, options, _byEmail);
    }

    private HarmonyDictionary<int, User> Users => _collections.Open(_users);

    [Fact]
    public async Task ConcurrentCallers_AddOneValue_AndLoseNoUpdate()
    {
        User[] added = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(i => Users.GetOrAddAsync(1, _ => new User($"u{i}")).AsTask()));
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ =>
            Users.AddOrUpdateAsync(2, new User("b", Age: 1), (_, user) => user with { Age = user.Age + 1 }).AsTask()));

        Assert.Single(added.Distinct());
        Assert.Equal(8, (await Users.TryGetAsync(2)).Value.Age);
        Assert.False((await Users.TryUpdateAsync(3, user => user)).Found);
    }

    // The leases last an hour of real time, as they would through an outage.
    [Fact]
    public async Task Entry_IsNotServedAfterItsTimeToLive_WhichAnUpdateKeeps()
    {
        await Users.SetAsync(1, new User("a"), Hour);
        await Users.SetAsync(2, new User("b"), Hour);
        await Users.SetAsync(2, new User("b"));
        _clock.Advance(Hour - TimeSpan.FromTicks(1));
        Assert.True((await Users.TryUpdateAsync(1, user => user with { Email = "c" })).Found);

        _clock.Advance(TimeSpan.FromTicks(1));

        Assert.Equal((false, 1), (await Users.ContainsKeyAsync(1), await Users.CountAsync()));
        Assert.Equal([2], (await Users.GetManyAsync([1, 2])).Keys);
        Assert.Equal(2, (await Users.ScanAsync().SingleAsync()).Key);
        Assert.Equal(2, (await Users.FindAsync(_byEmail).SingleAsync()).Key);
        Assert.True(await Users.TryAddAsync(3, new User("c")));
        Assert.True(await Users.TryAddAsync(1, new User("d")));
        Assert.Equal([2, 3, 1], await Users.FindAsync(_byEmail).Select(entry => entry.Key).ToListAsync());
    }

    [Fact]
    public async Task Transaction_TakesAThousandInserts_AndGuardsTheLastOne()
    {
        await Users.SetAsync(-1, new User("first"));
        int runs = 0;
        await Assert.ThrowsAsync<UniqueIndexException>(() => _collections.TransactAsync(async scope =>
        {
            await InsertAsync(scope);
            await Concurrently(() => Users.SetAsync(-1, new User("u999")).AsTask());
        }));
        await Users.RemoveAsync(-1);

        await _collections.TransactAsync(InsertAsync);

        Assert.Equal((3, 1000), (runs, (await Users.GetManyAsync(Enumerable.Range(-5, 1100))).Count));

        async Task InsertAsync(ICollectionScope scope)
        {
            runs++;
            foreach ((int id, User user) in Entries(1000))
            {
                await scope.Open(_users).TryAddAsync(id, user);
            }
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Load_KeepsTheOrder_AndStopsBeforeTheBatchOfADuplicate()
    {
        var entries = Entries(7000).ToList();
        entries[3001] = new(2999, new User("again"));
        entries[5001] = new(5001, new User("u4999"));

        var error = await Assert.ThrowsAsync<UniqueIndexException>(() => Users.LoadAsync(entries));

        Assert.Equal(("5001", 4999), (error.Key, await Users.CountAsync()));
        Assert.Equal(2999, (await Users.FindAsync(_byEmail, "again").SingleAsync()).Key);
        Assert.Equal(7000, await Users.LoadAsync(Entries(7000)));
        Assert.Equal(7000, await Users.FindAsync(_byEmail).CountAsync());
    }

    [Fact]
    public async Task Load_SplitsABatchThatItsIndexEntriesMakeTooLarge() => Assert.Equal(
        60, await Users.LoadAsync(Entries(60).ToDictionary(e => e.Key, e => new User(e.Value.Email.PadRight(20_000)))));

    [Fact]
    public async Task Watch_ReportsTheEntries_AndThenEveryChangeWithinItsBounds()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await Users.SetAsync(1, new User("a"));
        List<string> seen = [];
        await foreach (var change in Users.WatchAsync(Bounds.Before(5), cancellationToken: timeout.Token).Take(3))
        {
            seen.Add($"{change.Key} {(change.IsRemoved ? "removed" : change.Value!.Email)}");
            if (change.IsInitial)
            {
                await Users.SetAsync(2, new User("b"));
                await Users.SetAsync(9, new User("c"));
                await Users.RemoveAsync(1);
            }
        }

        Assert.Equal(["1 a", "2 b", "1 removed"], seen);
    }

    private static IEnumerable<KeyValuePair<int, User>> Entries(int count) =>
        Enumerable.Range(0, count).Select(id => KeyValuePair.Create(id, new User($"u{id}")));

    [Collection(nameof(ConnectedCluster))]
    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster shared) : DictionaryOperationTests(shared);
}
