using System.Text.Json;
using HarmonyDB.Benchmarks.Reads;
using HarmonyDB.Client;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Benchmarks.Adapters;

/// <summary>
/// Reads from a distributed cache. Expiry is absolute, with which Redis needs one command for a read.
/// </summary>
internal sealed class CacheReads(IServiceCollection services) : ReadLoad
{
    private readonly IDistributedCache _cache = services.BuildServiceProvider().GetRequiredService<IDistributedCache>();

    /// <summary>The kind is a read consistency, or the address of Redis.</summary>
    public static CacheReads Of(string kind, IHarmonyDb database) =>
        new(Enum.TryParse(kind, ignoreCase: true, out ReadConsistency consistency)
            ? new ServiceCollection().AddSingleton(database).AddHarmonyDbCache(cache => cache.Consistency = consistency)
            : new ServiceCollection().AddStackExchangeRedisCache(redis => redis.Configuration = kind));

    protected override Task FillAsync() => Parallel.ForEachAsync(
        Customers,
        new ParallelOptions { MaxDegreeOfParallelism = 100 },
        async (customer, token) => await _cache.SetAsync(
            customer.Id,
            JsonSerializer.SerializeToUtf8Bytes(customer),
            new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromDays(1) },
            token));

    protected override async ValueTask<Customer?> ReadAsync(string id) =>
        JsonSerializer.Deserialize<Customer>(await _cache.GetAsync(id));
}
