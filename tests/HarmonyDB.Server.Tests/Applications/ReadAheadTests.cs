using System.Reflection;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Server.Client;
using Xunit;
using Kind = HarmonyDB.Server.Etcd.Permission.Types.Type;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// Reading ahead changes no result. An application's wrapper gets the small requests of 0.8.0, so it is the reference.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class ReadAheadTests(ApplicationFailoverTests.Members members)
    : IClassFixture<ApplicationFailoverTests.Members>
{
    private const int Keys = 3000;

    private AuthNode Leader => members.Leader;

    [Theory]
    [InlineData("member", 1)]
    [InlineData("string", 2)]
    [InlineData("client", 3)]
    public async Task SeededReads_GiveWhatTheOldWayGives(string way, int seed)
    {
        await using var app = new ConnectedApplication(Leader.Url, "root");
        using HarmonyDbClient client = Connect("root");
        IHarmonyDb database = way switch { "member" => Leader.Database, "string" => app.Database, _ => client };
        Shop shop = await FillAsync($"seeded-{way}", seed);

        for (int step = 0; step < 60; step++)
        {
            int stepSeed = (1000 * seed) + step;
            string expected = await shop.ReadAsync(Wrapper.Of(database), stepSeed);
            Assert.Equal(expected, await shop.ReadAsync(database, stepSeed));
        }
    }

    [Fact]
    public async Task Get_OfAnOversizedKey_IsAnInvalidRequest()
    {
        await using var app = new ConnectedApplication(Leader.Url, "root");
        var texts = new HarmonyCollections(app.Database).Open(new DictionaryDefinition<string, int>("oversized"));

        await Assert.ThrowsAsync<InvalidRequestException>(() => texts.TryGetAsync(new string('k', 5 << 20)).AsTask());
    }

    [Fact]
    public async Task Count_OfAnotherKind_LeavesItsTransactionAbleToCommit()
    {
        var collections = new HarmonyCollections(Leader.Database);
        var numbers = new DictionaryDefinition<int, int>("counted");
        await collections.Open(numbers).LoadAsync(Enumerable.Range(0, 6000).Select(n => KeyValuePair.Create(n, n)));

        await collections.TransactAsync(async tx =>
        {
            await Assert.ThrowsAsync<CollectionDefinitionException>(
                () => tx.Open(new SetDefinition<int>("counted")).CountAsync().AsTask());
            await tx.Open(numbers).SetAsync(-1, 1);
        });

        Assert.Equal(6001, await collections.Open(numbers).CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Scan_KeepsItsRevisionOnAnotherMember_AndEndsOrGoesOnAfterACompaction(bool isWrapped)
    {
        using var balancer = new Balancer(Leader.Url);
        await using var app = new ConnectedApplication(balancer.Url, "root");
        Shop shop = await FillAsync($"faults-{isWrapped}", seed: 4, entries: 10 * Keys, hasLargeValues: false);
        HarmonyDictionary<int, string> own = shop.On(Leader.Database).Open(shop.Items);
        HarmonyDictionary<int, string> items =
            shop.On(isWrapped ? Wrapper.Of(app.Database) : app.Database).Open(shop.Items);
        List<KeyValuePair<int, string>> before = await own.ScanAsync().ToListAsync();

        Assert.Equal(before, await ScanAsync(items.ScanAsync(), async () =>
        {
            await own.RemoveAsync(before[^1].Key);
            balancer.Targets = [members.Follower.Url];
            balancer.Cut();
        }));
        await Assert.ThrowsAsync<CompactedRevisionException>(() => ScanAsync(items.ScanAsync(), CompactAsync));
        Assert.Equal(before[..^1], await ScanAsync(items.ScanAsync().ContinueAfterCompaction(), CompactAsync));

        async Task CompactAsync()
        {
            long revision = (await Leader.Database.PutAsync(new(new byte[1], default))).Header.Revision;
            await Leader.Database.CompactAsync(new(revision));
            await members.Follower.Database.GetAsync(new byte[1]);
        }
    }

    [Theory]
    [InlineData(50, 2)]
    [InlineData(70, 1)]
    public async Task Transaction_ConflictsOnlyWithWhatItHasTaken(int changed, int expectedAttempts)
    {
        await using var app = new ConnectedApplication(Leader.Url, "root");
        var numbers = new DictionaryDefinition<int, int>($"conflicts-{changed}");
        HarmonyDictionary<int, int> outside = new HarmonyCollections(Leader.Database).Open(numbers);
        await outside.LoadAsync(Enumerable.Range(0, 500).Select(i => KeyValuePair.Create(i, i)));
        int attempts = 0;

        await new HarmonyCollections(app.Database).TransactAsync(async tx =>
        {
            int sum = await tx.Open(numbers).ScanAsync().Take(60).Select(entry => entry.Value).SumAsync();
            if (++attempts == 1)
            {
                await HarmonyCollections.OutsideTransactionAsync(() => outside.SetAsync(changed, 0).AsTask());
            }

            await tx.Open(numbers).SetAsync(1000, sum);
        });

        Assert.Equal(expectedAttempts, attempts);
    }

    [Fact]
    public async Task OtherKeys_AreReadOnlyWithPermission_AndWithinTheBytes()
    {
        byte[][] keys = ["a"u8.ToArray(), "b"u8.ToArray(), "c"u8.ToArray(), "secret"u8.ToArray()];
        await Leader.Database.PutAsync(new(keys[0], new byte[600]));
        await Leader.Database.PutAsync(new(keys[2], new byte[600]));
        await Leader.Database.PutAsync(new(keys[3], new byte[1]));
        string user = await Leader.AddUserAsync(AuthNode.Allow(Kind.Read, "a", "d"));
        await using var app = new ConnectedApplication(Leader.Url, user);
        using HarmonyDbClient client = Connect(user);

        foreach (IHarmonyDb database in (IHarmonyDb[])[app.Database, client])
        {
            Assert.Equal([600, null, 600], await LengthsAsync(database, ReadAhead.Of(keys[..3])));
            Assert.Equal([600, null], await LengthsAsync(database, ReadAhead.Of(keys[..3]) with { MaxBytes = 1000 }));
            Assert.Empty(await LengthsAsync(database, ReadAhead.Of(keys)));
        }

        async Task<IEnumerable<int?>> LengthsAsync(IHarmonyDb database, ReadAhead ahead) =>
            (await database.RangeAsync(new(keys[1]) { Ahead = ahead })).Ahead.Select(found => found?.Value.Length);
    }

    [Fact]
    public async Task RoleThatCannotReadDeadlines_StillReadsLastingEntries()
    {
        var definition = new DictionaryDefinition<int, int>("narrow");
        await new HarmonyCollections(Leader.Database).Open(definition).SetAsync(1, 1);
        await new HarmonyCollections(Leader.Database).Open(definition).SetAsync(2, 2, TimeSpan.FromHours(1));
        const string Prefix = "/harmony/collections/narrow/";
        using HarmonyDbClient client =
            Connect(await Leader.AddUserAsync(AuthNode.Allow(Kind.Read, $"{Prefix}d", $"{Prefix}f")));
        HarmonyDictionary<int, int> numbers = new HarmonyCollections(client).Open(definition);

        await Assert.ThrowsAsync<AuthException>(() => numbers.TryGetAsync(2).AsTask());

        Assert.Equal(1, (await numbers.TryGetAsync(1)).Value);
    }

    [Fact]
    public async Task ClientWithASmallResponseLimit_StillScans()
    {
        Shop shop = await FillAsync("small-limit", seed: 5, hasLargeValues: false);
        using var client = new HarmonyDbClient(OptionsOf("root") with { MaxResponseBytes = 64 << 10 });

        Assert.Equal(Keys, await shop.On(client).Open(shop.Items).ScanAsync().CountAsync());
    }

    // The fault comes while a page is read ahead.
    private static async Task<List<T>> ScanAsync<T>(IAsyncEnumerable<T> scan, Func<Task> fault)
    {
        List<T> found = [];
        await foreach (T item in scan)
        {
            found.Add(item);
            if (found.Count == 600)
            {
                await fault();
            }
        }

        return found;
    }

    private EtcdClientOptions OptionsOf(string user) => new()
    {
        Endpoints = [$"{Leader.Url}"],
        Credentials = new(user, AuthNode.PasswordOf(user)),
        RequestTimeout = AuthNode.WaitLimit,
        ConnectTimeout = AuthNode.WaitLimit,
    };

    private HarmonyDbClient Connect(string user) => new(OptionsOf(user));

    // Mostly small values, some with a time to live, and a run of large ones.
    private async Task<Shop> FillAsync(string name, int seed, int entries = Keys, bool hasLargeValues = true)
    {
        var shop = new Shop(name);
        var random = new Random(seed);
        HarmonyDictionary<int, string> items = shop.On(Leader.Database).Open(shop.Items);
        await items.LoadAsync(Enumerable.Range(0, entries).Select(
            i => KeyValuePair.Create(2 * i, $"{i}".PadRight(random.Next(200), 'x'))));
        foreach (int i in Enumerable.Range(0, hasLargeValues ? 40 : 0))
        {
            await items.SetAsync(Keys + i, new string('y', random.Next(100_000)));
            await items.SetAsync(random.Next(2 * Keys), $"expiring {i}", TimeSpan.FromHours(1));
            await items.SetAsync(random.Next(2 * Keys), $"expired {i}", TimeSpan.FromTicks(1));
        }

        return shop;
    }

    /// <summary>What an application's own <see cref="IHarmonyDb"/> does if it passes all calls on.</summary>
    public class Wrapper : DispatchProxy
    {
        private IHarmonyDb _inner = null!;

        public static IHarmonyDb Of(IHarmonyDb inner)
        {
            IHarmonyDb wrapper = Create<IHarmonyDb, Wrapper>();
            ((Wrapper)wrapper)._inner = inner;
            return wrapper;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Assert.False(args is [RangeRequest { Ahead: not null }, ..], "A wrapper could not change these keys.");
            return targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null);
        }
    }

    private sealed class Shop
    {
        private readonly IndexDefinition<string, int> _byLength;

        public Shop(string name)
        {
            Items = new(name);
            _byLength = new(Items, "length", text => text.Length);
        }

        public DictionaryDefinition<int, string> Items { get; }

        public HarmonyCollections On(IHarmonyDb database) => new(database, _byLength);

        // One random read, alone or in a transaction that has written and then gives up.
        public async Task<string> ReadAsync(IHarmonyDb database, int seed)
        {
            var random = new Random(seed);
            HarmonyCollections collections = On(database);
            if (random.Next(3) > 0)
            {
                return await ReadAsync(collections.Open(Items), random);
            }

            return (await Assert.ThrowsAsync<InvalidDataException>(() => collections.TransactAsync(async tx =>
            {
                for (int i = 0; i < 10; i++)
                {
                    await tx.Open(Items).SetAsync(random.Next(2 * Keys), "own");
                    await tx.Open(Items).RemoveAsync(random.Next(2 * Keys));
                }

                throw new InvalidDataException(await ReadAsync(tx.Open(Items), random));
            }))).Message;
        }

        private static string Describe(IEnumerable<KeyValuePair<int, string>> entries, string? continuation = null) =>
            $"{string.Join(' ', entries.Select(e => $"{e.Key}={e.Value.GetHashCode(StringComparison.Ordinal)}"))} "
            + continuation;

        private static string Describe(Page<KeyValuePair<int, string>> page) => Describe(page.Items, page.Continuation);

        private async Task<string> ReadAsync(HarmonyDictionary<int, string> items, Random random)
        {
            int count = 1 << random.Next(12);
            bool descending = random.Next(2) == 0;
            int? limit = random.Next(2) == 0 ? count : null;
            Bounds<int> keys = Bounds.From(random.Next(Keys)) with { Limit = limit, Descending = descending };
            Bounds<int> lengths = Bounds.From(random.Next(200)) with { Limit = limit, Descending = descending };
            return random.Next(6) switch
            {
                0 => Describe(await items.ScanAsync(keys).ToListAsync()),
                1 => Describe(await items.ScanPageAsync(keys)),
                2 => Describe(await items.FindAsync(_byLength, lengths).ToListAsync()),
                3 => Describe(await items.FindPageAsync(_byLength, lengths)),
                4 => Describe(await items.GetManyAsync(Enumerable.Range(0, count).Select(_ => random.Next(2 * Keys)))),
                _ => $"{await items.CountAsync()}",
            };
        }
    }
}
