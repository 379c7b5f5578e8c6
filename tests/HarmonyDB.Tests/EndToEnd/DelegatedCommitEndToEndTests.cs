using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

public sealed class DelegatedCommitEndToEndTests(EmbeddedCluster cluster) : IClassFixture<EmbeddedCluster>, IDisposable
{
    private readonly List<IInternalActorRef> _suspended = [];

    public void Dispose()
    {
        _suspended.ForEach(actor => actor.Resume());
        _suspended.Clear();
    }

    [Fact]
    public async Task Writes_TheLeaderHasNotAppliedThem_CompleteOnTheFollowerWithTheirOwnResults()
    {
        (EmbeddedNode leader, EmbeddedNode[] followers) = await PrepareAsync();
        await SuspendAsync(leader, "storage");

        // Equal commands without a session differ only in their tickets.
        var put = new PutRequest(Bytes("k"), Bytes("new"));
        PutResult[] results = await Task.WhenAll(followers.SelectMany(
            node => new[] { node.Database.WithoutSession.PutAsync(put), node.Database.PutAsync(put) }));
        Task<string?> onLeader = leader.GetAsync("k");

        Assert.Equal(4, results.DistinctBy(result => result.Header.Revision).Count());
        Assert.Equal("new", await followers[0].GetAsync("k"));
        Assert.False(onLeader.IsCompleted);
        Dispose();
        Assert.Equal("new", await onLeader);
    }

    [Fact]
    public async Task LeaseGrant_AppliedOnlyByTheFollowers_WaitsForTheLeader()
    {
        const long Lease = 7;
        (EmbeddedNode leader, EmbeddedNode[] followers) = await PrepareAsync();
        await SuspendAsync(leader, "storage");

        Task grant = followers[0].Database.GrantLeaseAsync(new(TimeSpan.FromHours(1)) { Id = Lease });
        var put = new PutRequest(Bytes("leased"), Bytes("v")) { Lease = Lease };
        await Poll.UntilAsync(
            "the other follower can use the lease",
            async () => await Record.ExceptionAsync(() => followers[1].Database.PutAsync(put)) is null);

        Assert.Equal("v", await followers[0].GetAsync("leased"));
        Assert.False(grant.IsCompleted);
        Dispose();
        await grant;
    }

    [Fact]
    public async Task R75_Reads_NoFollowerCanFlushADelegatedWrite_GoOnEverywhere()
    {
        (EmbeddedNode leader, EmbeddedNode[] followers) = await PrepareAsync();
        await SuspendAsync(followers[0], "log");
        await SuspendAsync(followers[1], "log");

        Task write = followers[0].PutAsync("k", "new");
        await Poll.UntilAsync("the leader has delegated it", () => leader.Database.View.LeaseUntil is null);

        Assert.All(await Task.WhenAll(cluster.Nodes.Select(node => node.GetAsync("k"))), v => Assert.Equal("old", v));
        Assert.False(write.IsCompleted);
        Dispose();
        await write;
    }

    private async Task<(EmbeddedNode Leader, EmbeddedNode[] Followers)> PrepareAsync()
    {
        EmbeddedNode leader = await cluster.LeaderAsync();
        await Task.WhenAll(cluster.Nodes.Select(node => node.PutAsync("k", "old")));
        await cluster.EqualContentAsync();
        return (leader, [.. cluster.Nodes.Where(node => node != leader)]);
    }

    private async Task SuspendAsync(EmbeddedNode node, string part)
    {
        _suspended.Add((IInternalActorRef)await node.System.ActorSelection($"/user/harmony/{part}")
            .ResolveOne(TimeSpan.FromSeconds(30)));
        _suspended[^1].Suspend();
    }
}
