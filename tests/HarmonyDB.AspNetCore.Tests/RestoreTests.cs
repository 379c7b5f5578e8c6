using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

[Trait("Speed", "Slow")]
public sealed class RestoreTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Restore_UnderARunningApplication_KeepsItsKeysAndItsCacheUsable(bool isConnected)
    {
        using var folder = new TemporaryFolder();
        await using TestCluster cluster = await SharedCluster.StartAsync(isConnected);
        TestNode member = cluster.Members[0];
        await using ServiceProvider running = Services(cluster.Nodes.Single(node => node != member).Database);
        IDistributedCache cache = running.GetRequiredService<IDistributedCache>();
        string cookie = running.GetDataProtector("test").Protect("ada");
        await cache.SetStringAsync("before", "1");
        await SnapshotFile.SaveAsync(member.Database, folder.File("backup"));

        // The backup lacks this entry's lease, which the cache remembers.
        var hour = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) };
        await cache.SetStringAsync("lost", "2", hour);

        await cluster.StopAsync(member.Name);
        string directory = cluster.DataDirectoryOf(member.Name);
        Directory.Delete(directory, recursive: true);
        SnapshotFile.Restore(folder.File("backup"), directory, member.Name, $"127.0.0.1:{member.Address.Port}", []);
        await using ServiceProvider started = Services((await cluster.RestartAsync(member.Name)).Database);

        Assert.Equal("1", await cache.GetStringAsync("before"));
        Assert.Null(await cache.GetStringAsync("lost"));
        await cache.SetStringAsync("after", "3", hour);
        Assert.Equal("3", await started.GetRequiredService<IDistributedCache>().GetStringAsync("after"));
        Assert.Equal("ada", started.GetDataProtector("test").Unprotect(cookie));
    }

    private static ServiceProvider Services(IHarmonyDb database) => new ServiceCollection()
        .AddSingleton(database.WithTimeout(TimeSpan.FromMinutes(1)))
        .AddHarmonyDbCache()
        .AddDataProtection().PersistKeysToHarmonyDb("shop").Services
        .BuildServiceProvider();
}
