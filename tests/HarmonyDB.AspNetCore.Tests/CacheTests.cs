using System.Buffers;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Internal;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

public class CacheTests(SharedCluster cluster) : IClassFixture<SharedCluster>
{
    private static readonly DistributedCacheEntryOptions Sliding = new() { SlidingExpiration = TimeSpan.FromHours(1) };

    private readonly Clock _time = new();
    private readonly string _name = $"{Guid.NewGuid()}";

    // Times are minutes. A number in the steps lets that time pass.
    [Theory]
    [InlineData(null, null, null, "miss set hit 9999999 hit remove miss")]
    [InlineData(100, null, null, "set 99 hit 1 miss")]
    [InlineData(null, 100, null, "set 99 refresh hit 1 miss")]
    [InlineData(null, 100, null, "set 60 set 99 hit 1 miss set hit")]
    [InlineData(50, 100, null, "set 49 hit 1 miss")]
    [InlineData(100, 50, null, "set 49 hit 1 miss")]
    [InlineData(-1, null, null, "forever hit set miss")]
    [InlineData(null, null, 100, "set 105 miss")]
    [InlineData(null, null, 100, "set 99 hit 99 hit 99 hit 105 miss")]
    [InlineData(null, null, 100, "set 4 hit 99 hit 6 hit 99 hit")]
    [InlineData(null, null, 100, "set 99 refresh 99 buffer 99 hit")]
    [InlineData(null, null, 100, "refresh miss set 105 refresh miss")]
    [InlineData(null, null, 100, "set 50 remove refresh miss")]
    [InlineData(null, null, 100, "set forever 999 hit set 105 miss")]
    [InlineData(null, 250, 100, "set 99 hit 99 hit 51 hit 1 miss")]
    [InlineData(null, 50, 100, "set 49 hit 1 miss")]
    [InlineData(null, int.MaxValue, int.MaxValue, "set 9999999 hit")]
    [Trait("Speed", "Slow")]
    public void Expiry_IsThatOfMicrosoftsMemoryCache(int? absolute, int? relative, int? sliding, string steps)
    {
        var options = new DistributedCacheEntryOptions
        {
            AbsoluteExpiration = (_time.UtcNow + (absolute * TimeSpan.FromMinutes(1)))?.ToOffset(TimeSpan.FromHours(9)),
            AbsoluteExpirationRelativeToNow = relative * TimeSpan.FromMinutes(1),
            SlidingExpiration = sliding * TimeSpan.FromMinutes(1),
        };
        IDistributedCache[] caches =
        [
            new MemoryDistributedCache(Options.Create(new MemoryDistributedCacheOptions { Clock = _time })),
            Open(cluster.Database),
            Open(cluster.Database, "local", ReadConsistency.Local),
            Open(cluster.WithoutData, "remote"),
        ];
        foreach (string step in steps.Split(' '))
        {
            _time.Advance(TimeSpan.FromMinutes(int.TryParse(step, out int minutes) ? minutes : 0));
            Assert.All(caches, cache =>
            {
                switch (step)
                {
                    case "set" or "forever":
                        cache.SetString("k", "v", step == "set" ? options : new());
                        break;
                    case "refresh":
                        cache.Refresh("k");
                        break;
                    case "remove":
                        cache.Remove("k");
                        break;
                    case "buffer" when cache is IBufferDistributedCache buffers:
                        var value = new ArrayBufferWriter<byte>();
                        Assert.True(buffers.TryGet("k", value));
                        Assert.Equal("v"u8, value.WrittenSpan);
                        break;
                    case "hit" or "miss" or "buffer":
                        Assert.Equal(step == "miss" ? null : "v", cache.GetString("k"));
                        break;
                }
            });
        }
    }

    [Fact]
    public async Task SlidingEntry_ReadAllTheTime_IsWrittenAtMostTwentyTimesInItsPeriod()
    {
        IDistributedCache cache = Open(cluster.Database);
        await cache.SetAsync("k", [], Sliding);
        for (int minute = 0; minute < 60; minute++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            Assert.All(await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => cache.GetAsync("k"))), Assert.NotNull);
        }

        Assert.InRange((await StoredAsync())!.Version, 2, 21);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("new")]
    public async Task Extension_AfterAnotherNodesWrite_DoesNotBringTheOldValueBack(string? written)
    {
        (IBufferDistributedCache cache, IDistributedCache other) = (Open(cluster.WithoutData), Open(cluster.Database));
        await cache.SetStringAsync("k", "old", Sliding);
        _time.Advance(TimeSpan.FromMinutes(30));

        Action write = written is null ? () => other.Remove("k") : () => other.SetString("k", written);
        Assert.True(await cache.TryGetAsync("k", new NotifyingWriter(write)));

        Assert.Equal(written, await cache.GetStringAsync("k"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ExpiredEntry_IsDeleted_AndARevokedLeaseIsReplaced()
    {
        IDistributedCache cache = Open(cluster.Database);
        await cache.SetAsync("k", [1], Sliding);
        await cluster.Database.RevokeLeaseAsync((await StoredAsync())!.Lease);
        await cache.SetAsync("k", [2], Sliding);
        Assert.Equal([2], await cache.GetAsync("k"));

        await cache.SetAsync("k", [3], new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(1) });
        await Poll.UntilAsync("the entry is deleted", async () => await StoredAsync() is null);
    }

    [Fact]
    public async Task LargeEntries_TakeANewLeaseAfterFourMebibytes()
    {
        IDistributedCache cache = Open(cluster.Database);
        List<long> leases = [];
        for (int i = 0; i < 5; i++)
        {
            await cache.SetAsync("k", new byte[1 << 20], Sliding);
            leases.Add((await StoredAsync())!.Lease);
        }

        Assert.Equal([4, 1], leases.CountBy(lease => lease).Select(lease => lease.Value));
    }

    [Fact]
    public async Task BadInput_IsRejected_AndKeepsTheEntry()
    {
        IDistributedCache cache = Open(cluster.Database);
        await cache.SetAsync("report", [1]);

        var e = await Assert.ThrowsAsync<InvalidRequestException>(() => cache.SetAsync("report", new byte[2 << 20]));
        Assert.Matches("^A cache entry has 2097152 bytes.*max-request-bytes.*1572864", e.Message);
        await Assert.ThrowsAnyAsync<ArgumentException>(() => cache.SetAsync("\ud800", [2]));
        Assert.Equal([1], await cache.GetAsync("report"));

        ServiceProvider without = new ServiceCollection().AddHarmonyDbCache().BuildServiceProvider();
        Assert.Contains(
            "WithHarmonyDb", Assert.Throws<InvalidOperationException>(without.GetService<IDistributedCache>).Message);
    }

    [Fact]
    public async Task HybridCache_OfAnotherNode_FindsTheValue()
    {
        await Services(cluster.Database).GetRequiredService<HybridCache>().SetAsync("k", new Uri("urn:first"));

        Uri found = await Services(cluster.WithoutData).GetRequiredService<HybridCache>()
            .GetOrCreateAsync("k", _ => ValueTask.FromResult(new Uri("urn:second")));

        Assert.Equal(new Uri("urn:first"), found);
    }

    private Task<KeyValue?> StoredAsync() =>
        cluster.Database.GetAsync(Encoding.UTF8.GetBytes($"/harmony/cache/{_name}/k"));

    private IBufferDistributedCache Open(IHarmonyDb database, string suffix = "", ReadConsistency reads = default) =>
        Services(database, suffix, reads).GetRequiredService<IBufferDistributedCache>();

    private ServiceProvider Services(IHarmonyDb database, string suffix = "", ReadConsistency reads = default) =>
        new ServiceCollection().AddSingleton(database).AddSingleton<TimeProvider>(_time)
            .AddHarmonyDbCache(cache => (cache.InstanceName, cache.Consistency) = (_name + suffix, reads))
            .AddHybridCache().Services.BuildServiceProvider();

    private sealed class Clock : FakeTimeProvider, ISystemClock
    {
        public DateTimeOffset UtcNow => GetUtcNow();
    }

    // Runs an action between a read and its extension.
    private sealed class NotifyingWriter(Action written) : IBufferWriter<byte>
    {
        public void Advance(int count) => written();

        public Memory<byte> GetMemory(int sizeHint = 0) => new byte[100];

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory().Span;
    }

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster nodes) : CacheTests(nodes), IClassFixture<ConnectedCluster>;
}
