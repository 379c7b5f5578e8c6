using HarmonyDB.Collections.Tests.Shapes;
using HarmonyDB.Testing;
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
    public async Task LocalTime_IsItsInstant_AndIsRefusedWhereItsKeyWouldDependOnTheZone(string name)
    {
        using var zone = new LocalZone(name);
        var local = new DateTime(2025, 7, 1, 0, 30, 0, DateTimeKind.Local);
        DateTime instant = local.ToUniversalTime();
        bool differs = local != instant;
        Assert.All<object>(
            [local, (1, local), new Box<DateTime>(local)],
            key => Assert.Equal(differs, KeyEncoding.HasLocalTime(key)));
        Assert.Equal(KeyEncoding.Encode(instant), KeyEncoding.Encode(local));

        var times = new DictionaryDefinition<DateTime, DateTime>(NewName());
        var byValue = new IndexDefinition<DateTime, DateTime>(times, "value", time => time);
        var byUtc = new IndexDefinition<DateTime, DateTime>(times, "utc", time => time.ToUniversalTime());
        var byDay = new IndexDefinition<DateTime, DateOnly>(times, "day", DateOnly.FromDateTime);
        var byMidnight = new IndexDefinition<DateTime, DateTime>(times, "midnight", time => time.Date);
        var handle = new HarmonyCollections(shared.Database, byValue, byUtc, byDay).Open(times);
        await handle.SetAsync(instant, local);
        Assert.Equal(differs, await IsRefusedAsync(() => handle.SetAsync(local, local)));
        Assert.Equal(differs, await IsRefusedAsync(
            () => new HarmonyCollections(shared.Database, byValue, byUtc, byDay, byMidnight).Open(times)
                .SetAsync(instant, local)));
        Assert.Equal((true, local), await handle.TryGetAsync(local));
        Assert.Single(await handle.ScanAsync(Bounds.From(local)).ToListAsync());

        zone.Use("America/Halifax");
        Assert.Equal(local, (await handle.FindAsync(byValue, instant).SingleAsync()).Value);
        Assert.Equal(local, (await handle.FindAsync(byUtc, instant).SingleAsync()).Value);
        Assert.Equal(local, (await handle.FindAsync(byDay, new DateOnly(2025, 7, 1)).SingleAsync()).Value);

        static async Task<bool> IsRefusedAsync(Func<ValueTask> write) =>
            (await Record.ExceptionAsync(async () => await write()))?.Message.Contains("ToUniversalTime") ?? false;
    }

    private readonly record struct Age(int Years);

    private sealed record Tenant(string Name);

    private sealed class Chain
    {
        public Chain? Next { get; set; }
    }
}
