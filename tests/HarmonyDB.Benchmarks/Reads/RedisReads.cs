using System.Text.Json;
using StackExchange.Redis;

namespace HarmonyDB.Benchmarks.Reads;

/// <summary>Reads with Redis's <c>GET</c>.</summary>
internal sealed class RedisReads(IDatabase database) : ReadLoad
{
    protected override Task FillAsync() => Task.WhenAll(
        Customers.Select(customer => database.StringSetAsync(customer.Id, JsonSerializer.Serialize(customer))));

    protected override async ValueTask<Customer?> ReadAsync(string id) =>
        JsonSerializer.Deserialize<Customer>((byte[]?)await database.StringGetAsync(id));
}
