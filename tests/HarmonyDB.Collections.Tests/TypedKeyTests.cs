using HarmonyDB.Collections.Tests.Shapes;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
public sealed class TypedKeyTests(SharedCluster shared)
{
    private static readonly OrderId Id = new(Guid.AllBitsSet);

    [Fact]
    public async Task Ids_FindWhatTheirUnderlyingTypesStored()
    {
        var before = new DictionaryDefinition<(string, Guid), User>(NewName());
        await new HarmonyCollections(shared.Database, new IndexDefinition<User, int>(before, "age", user => user.Age))
            .Open(before).SetAsync(("acme", Id.Value), new("ada", Age: 36));

        var after = new DictionaryDefinition<(Tenant, OrderId), User>(before.Name);
        var byAge = new IndexDefinition<User, Age>(after, "age", user => new(user.Age));
        var users = new HarmonyCollections(shared.Database, byAge).Open(after);
        (Tenant Tenant, OrderId) key = (new("acme"), Id);

        Assert.True(await users.ContainsKeyAsync(key));
        Assert.Equal(key, (await users.FindAsync(byAge, new Age(36)).SingleAsync()).Key);
        Assert.Equal(key, (await users.ScanAsync(Bounds.Prefix<(Tenant, OrderId)>(key.Tenant)).SingleAsync()).Key);
        Assert.Empty(await users.ScanAsync(Bounds.After(key)).ToListAsync());
    }

    [Fact]
    public void Ids_ThatAreNullOrNested_Decode()
    {
        (Tenant?, Age?, Age?, Box<OrderId>, Box<DayOfWeek>) key = (null, null, new(1), new(Id), new(DayOfWeek.Friday));
        Assert.Equal("string,int,int,guid,int", KeyType.NameOf(key.GetType()));
        Assert.Equal(key, KeyType.Decode<(Tenant?, Age?, Age?, Box<OrderId>, Box<DayOfWeek>)>(KeyEncoding.Encode(key)));
    }

    [Fact]
    public void OtherTypes_AndIdsWithoutAValue_AreRejected()
    {
        Assert.All(
            [typeof(User), typeof(Chain), typeof(Box<Uri>), typeof(Box<object>), typeof(IJob)],
            type => Assert.Throws<NotSupportedException>(() => KeyType.NameOf(type)));
        Assert.Contains("Name is null", Assert.Throws<ArgumentException>(() => Bounds.From(new Tenant(null!))).Message);
    }

    // Windows ignores the variable, and tests its own zone twice.
    [Theory]
    [InlineData("UTC")]
    [InlineData("Europe/Berlin")]
    public async Task LocalTime_IsItsInstant_AndIsReportedUnlessItIsUtc(string zone)
    {
        string? before = Environment.GetEnvironmentVariable("TZ");
        UseZone(zone);
        try
        {
            var local = new DateTime(2025, 7, 1, 0, 0, 0, DateTimeKind.Local);
            bool differs = local != local.ToUniversalTime();
            Assert.All<object>(
                [local, (1, local), new Box<DateTime>(local)],
                key => Assert.Equal(differs, KeyEncoding.HasLocalTime(key)));
            Assert.Equal(KeyEncoding.Encode(local.ToUniversalTime()), KeyEncoding.Encode(local));

            List<string> warnings = [];
            var lenient = new CollectionOptions { OnWarning = warnings.Add };
            var times = new DictionaryDefinition<DateTime, DateTime>(NewName());
            var byValue = new IndexDefinition<DateTime, DateTime>(times, "value", time => time);
            Func<HarmonyDictionary<DateTime, DateTime>, Task>[] uses =
            [
                async handle => await handle.SetAsync(local, DateTime.UnixEpoch),
                async handle => await handle.SetAsync(DateTime.UnixEpoch, local),
                async handle => await handle.ScanAsync(Bounds.From(local)).SingleAsync(),
                async handle => await handle.FindAsync(byValue, local).SingleAsync(),
            ];
            foreach (var use in uses)
            {
                var strict = new HarmonyCollections(shared.Database, lenient with { Strict = true }, byValue);
                Exception? refusal = await Record.ExceptionAsync(() => use(strict.Open(times)));
                Assert.Equal(differs, refusal?.Message.Contains("ToUniversalTime") ?? false);
                await use(new HarmonyCollections(shared.Database, lenient, byValue).Open(times));
            }

            Assert.Equal(differs ? 3 : 0, warnings.Count);
        }
        finally
        {
            UseZone(before);
        }

        static void UseZone(string? name)
        {
            Environment.SetEnvironmentVariable("TZ", name);
            TimeZoneInfo.ClearCachedData();
        }
    }

    private readonly record struct Age(int Years);

    private sealed record Tenant(string Name);

    private sealed class Chain
    {
        public Chain? Next { get; set; }
    }
}
