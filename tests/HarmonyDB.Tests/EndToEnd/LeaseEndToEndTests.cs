using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Leases on three nodes over real remoting: each node serves them, and they outlive their leader, but not their time.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class LeaseEndToEndTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly EmbeddedCluster _cluster = new("harmony.leases.checkpoint-interval = 1s");

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lease_ThroughEachNode_IsGrantedRenewedToldAndRevoked()
    {
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            LeaseResult granted = await node.Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(60)));
            Assert.Equal(TimeSpan.FromSeconds(60), granted.TimeToLive);
            long revision = (await node.Database.PutAsync(Leased($"lease/{node.Name}", granted.Id))).Header.Revision;
            await Task.WhenAll(_cluster.Nodes.Select(n => n.Database.KeepAliveAsync(granted.Id)));

            TimeToLiveResult left = await _cluster.Nodes[0].Database.TimeToLiveAsync(
                new TimeToLiveRequest(granted.Id) { Keys = true });
            Assert.Equal((granted.Id, TimeSpan.FromSeconds(60)), (left.Id, left.Granted));

            // A new leader gives each lease the longest election more.
            Assert.InRange(left.Remaining, TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(61));
            Assert.Equal($"lease/{node.Name}", Text(Assert.Single(left.Keys)));
            Assert.Contains(granted.Id, (await _cluster.Nodes[1].Database.LeasesAsync()).Ids);
            Assert.Equal(granted.Id, Assert.Single((await node.PrefixAsync("lease/")).KeyValues).Lease);

            await RefusedAsync(LeaseRefusal.AlreadyExists, () =>
                node.Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(9)) { Id = granted.Id }));
            RevokeLeaseResult revoked = await _cluster.Nodes[2].Database.RevokeLeaseAsync(granted.Id);
            Assert.Equal((1, revision + 1), (revoked.Deleted, revoked.Header.Revision));
            Assert.Empty((await node.PrefixAsync("lease/")).KeyValues);
            await RefusedAsync(LeaseRefusal.NotFound, () => node.Database.KeepAliveAsync(granted.Id));
            await RefusedAsync(LeaseRefusal.NotFound, () => node.Database.RevokeLeaseAsync(granted.Id));
            await RefusedAsync(
                LeaseRefusal.NotFound, () => node.Database.TimeToLiveAsync(new TimeToLiveRequest(granted.Id)));
            await RefusedAsync(LeaseRefusal.NotFound, () => node.Database.PutAsync(Leased("lease/gone", granted.Id)));
            Assert.Empty((await node.Database.LeasesAsync()).Ids);
        }

        await RefusedAsync(LeaseRefusal.TimeToLiveTooLong, () =>
            _cluster.Nodes[0].Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(9_000_000_001))));
        await _cluster.EqualContentAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lease_NotRenewed_EndsWithItsKeysAndNotBeforeItsTime()
    {
        EmbeddedNode node = (await OthersAsync())[0];
        Assert.Equal(
            TimeSpan.FromSeconds(2),
            (await node.Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.Zero))).TimeToLive);

        // Long enough that a busy machine has written the key before it ends.
        var since = Stopwatch.StartNew();
        LeaseResult granted = await node.Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(10)));
        await node.Database.PutAsync(Leased("short", granted.Id));
        await node.PutAsync("long", "stays");

        await Poll.UntilAsync("the lease has ended", async () => await node.GetAsync("short") is null);
        Assert.True(since.Elapsed >= granted.TimeToLive, $"It ended after {since.Elapsed}.");
        Assert.Equal("stays", await node.GetAsync("long"));
        await RefusedAsync(LeaseRefusal.NotFound, () => node.Database.KeepAliveAsync(granted.Id));
        await _cluster.EqualContentAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R39_LeaderStops_ItsLeasesLiveOnForNoLessThanTheyWerePromised()
    {
        EmbeddedNode leader = await _cluster.LeaderAsync();
        EmbeddedNode node = (await OthersAsync())[0];
        LeaseResult granted = await node.Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(12)));
        await node.Database.PutAsync(Leased("outlives", granted.Id));

        // By now less than the whole is replicated as what is left; the renewal has to make up for it.
        await Poll.UntilAsync("some of it has passed", async () =>
            (await node.Database.TimeToLiveAsync(new TimeToLiveRequest(granted.Id))).Remaining
                < TimeSpan.FromSeconds(10));
        var since = Stopwatch.StartNew();
        await node.Database.KeepAliveAsync(granted.Id);
        await _cluster.StopAsync(leader.Name);

        await Poll.UntilAsync("the lease has ended", async () => await node.GetAsync("outlives") is null);
        Assert.True(since.Elapsed >= granted.TimeToLive, $"It ended {since.Elapsed} after it was renewed.");
    }

    private static PutRequest Leased(string key, long lease) => new(Bytes(key), Bytes("value")) { Lease = lease };

    private async Task<IReadOnlyList<EmbeddedNode>> OthersAsync()
    {
        EmbeddedNode leader = await _cluster.LeaderAsync();
        return [.. _cluster.Nodes.Where(n => n.Name != leader.Name)];
    }

    private static async Task RefusedAsync(LeaseRefusal reason, Func<Task> request)
    {
        LeaseException refused = await Assert.ThrowsAsync<LeaseException>(request);
        Assert.Equal((reason, false), (refused.Reason, refused.MayHaveHappened));
    }
}
