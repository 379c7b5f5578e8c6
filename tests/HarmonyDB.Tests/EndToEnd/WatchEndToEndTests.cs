using HarmonyDB.Client;
using HarmonyDB.Tests.Watches;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Watches of a cluster of real nodes: on every member, across a change of the leader, and until the node stops.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class WatchEndToEndTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly EmbeddedCluster _cluster = new();

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Watch_OnEachMember_TellsTheSameAcrossAChangeOfTheLeader()
    {
        const int Puts = 60;
        var watches = _cluster.Nodes.Select(n => CollectAsync(n, Puts)).ToList();
        for (int i = 0; i < Puts; i++)
        {
            EmbeddedNode leader = await _cluster.LeaderAsync();
            await leader.PutAsync($"w/{i}", $"{i}");
            if (i == Puts / 2)
            {
                await _cluster.MoveLeaderAsync();
            }
        }

        List<string>[] told = await Task.WhenAll(watches);
        Assert.Equal(
            Enumerable.Range(0, Puts).Select(i => $"PUT w/{i}={i}"), told[0].Select(e => e[(e.IndexOf(' ') + 1)..]));
        Assert.All(told, events => Assert.Equal(told[0], events));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Watch_OfANodeThatStops_EndsWithThat()
    {
        EmbeddedNode node = _cluster.Nodes[0];
        await using var watch = node.Database.WatchAsync(new WatchRequest(Bytes("a"))).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        ValueTask<bool> next = watch.MoveNextAsync();
        await node.StopAsync();
        await Assert.ThrowsAsync<NodeStoppedException>(async () => await next);
    }

    private static async Task<List<string>> CollectAsync(EmbeddedNode node, int count)
    {
        var events = new List<string>();
        await foreach (WatchResponse response in node.Database.WatchAsync(
            new WatchRequest(Bytes("w/"), Bytes("w0")) { StartRevision = 1 }))
        {
            events.AddRange(response.Events.Select(WatchHubTests.Describe));
            if (events.Count >= count)
            {
                break;
            }
        }

        return events;
    }
}
