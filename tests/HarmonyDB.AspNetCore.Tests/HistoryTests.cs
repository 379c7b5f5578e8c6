using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

[Trait("Speed", "Slow")]
public sealed class HistoryTests
{
    [Fact]
    public async Task History_IsCompactedOnlyWithACache_AndNotAgainstTheSettings()
    {
        await using TestCluster withoutCache = await StartAsync("", usesCache: false);
        await using TestCluster turnedOff = await StartAsync("mode = off", usesCache: true);
        await using TestCluster withCache = await StartAsync("retention = 13s", usesCache: true);

        await Poll.UntilAsync("the history is compacted", () => IsCompactedAsync(withCache));

        Assert.False(await IsCompactedAsync(withoutCache));
        Assert.False(await IsCompactedAsync(turnedOff));
    }

    private static async Task<bool> IsCompactedAsync(TestCluster cluster) => await Record.ExceptionAsync(
        () =>
            cluster.Nodes[0].Database.RangeAsync(new("k"u8.ToArray()) { Revision = 1 })) is CompactedRevisionException;

    private static async Task<TestCluster> StartAsync(string setting, bool usesCache)
    {
        TestCluster cluster = await TestCluster.StartAsync(
            new() { Members = 1, Hocon = $"harmony.compaction {{ retention = 10s\n{setting} }}" });
        IHarmonyDb database = cluster.Nodes[0].Database;
        await database.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        var services = new ServiceCollection().AddSingleton(database).AddHarmonyDbCache().BuildServiceProvider();
        await (usesCache ? services.GetRequiredService<IDistributedCache>().SetAsync("k", [1]) : Task.CompletedTask);
        return cluster;
    }
}
