using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Outages that last for several of the plugins' request timeouts.</summary>
[Trait("Speed", "Slow")]
public sealed class OutageTests
{
    private const string BriefRequests = """
        akka.persistence.journal.harmony.request-timeout = 300ms
        akka.persistence.snapshot-store.harmony.request-timeout = 300ms
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ActorsCalls_WaitOutAnOutage_ButAPurgeDoesNot(bool isConnected)
    {
        await using var nodes = new TestNodes { IsConnected = isConnected, AkkaHocon = BriefRequests };
        var plugins = new Plugins(await nodes.StartNodeAsync(isConnected ? 3 : 0));
        var shop = new Shop(plugins);
        shop.AddRule();
        Task[] calls =
        [
            plugins.Start("recovers").PersistAsync("event"),
            plugins.ReplayAsync("replays"),
            plugins.WriteAsync("writes", 1, "event"),
            plugins.WriteAsync("user-1", 1, "@address"),
            plugins.DeleteAsync("deletes", 1),
            plugins.SaveAsync("saves", 1, "state"),
        ];

        for (int timeouts = 0; timeouts < 4; timeouts++)
        {
            await Assert.ThrowsAsync<RequestTimeoutException>(
                () => HarmonyPersistence.Get(plugins.System).PurgeAsync("purged"));
        }

        Assert.DoesNotContain(calls, call => call.IsCompleted);
        await Task.WhenAll(Enumerable.Range(0, 3).Skip(isConnected ? 0 : 1).Select(node => nodes.StartNodeAsync(node)));
        await Task.WhenAll(calls);
        Assert.Equal(["event"], await plugins.PayloadsAsync("writes"));
        Assert.Equal(["@address"], await plugins.PayloadsAsync("user-1"));
        Assert.Equal("state", (await plugins.LoadAsync("saves"))?.Snapshot);
    }

    [Fact]
    public async Task Snapshot_BeyondTheMemoryBudget_FailsInTime_AlsoBehindOneThatWaits()
    {
        await using var nodes = new TestNodes { AkkaHocon = BriefRequests };
        var plugins = new Plugins(await nodes.StartLocalAsync());
        IHarmonyDb database = HarmonyDb.Connect(plugins.System).WithTimeout(Plugins.Timeout);
        var alarm = new Alarm((await database.StatusAsync()).Header.MemberId, AlarmKind.NoSpace);
        await database.RaiseAlarmAsync(alarm);
        Task first = plugins.SaveAsync("a", 1, "fits");
        byte[] large = new byte[Budgets.SnapshotBytes];
        new Random(1).NextBytes(large);

        foreach (string id in (string[])["a", "b"])
        {
            await plugins.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new(id, 2, DateTime.UtcNow), large));
        }

        Task<SelectedSnapshot?> load = plugins.LoadAsync("a");
        await plugins.LoadAsync("b");
        Assert.False(first.IsCompleted || load.IsCompleted);
        await database.DisarmAsync(alarm);
        Assert.Equal("fits", (await load)?.Snapshot);
    }

    [Fact]
    public async Task CallTimeout_ThatIsSet_StopsTheActor()
    {
        await using var nodes = new TestNodes
        {
            AkkaHocon = "akka.persistence.snapshot-store.harmony.circuit-breaker.call-timeout = 300ms",
        };
        var plugins = new Plugins(await nodes.StartNodeAsync(0));

        Assert.True(await plugins.Start("a").WatchAsync().WaitAsync(Plugins.Timeout));
    }
}
