using StackExchange.Redis;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>As <see cref="HarmonyAdds"/>, on Redis.</summary>
internal sealed class RedisAdds(IDatabase database) : Load
{
    private const string Key = "hits";

    public override string ToString() => "Redis";

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        while (true)
        {
            await database.StringIncrementAsync(Key);
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        (long)await database.StringGetAsync(Key) == operations;
}
