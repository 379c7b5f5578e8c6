using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Node;
using HarmonyDB.Replication;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>Whole nodes with read leases, which last long enough to outlive a missing wait.</summary>
[Trait("Speed", "Slow")]
public sealed class ReadLeaseEndToEndTests : IAsyncLifetime
{
    private static readonly byte[] Key = Bytes("key");
    private static readonly DictionaryDefinition<string, int> Numbers = new("numbers");

    private readonly EmbeddedCluster _cluster =
        new("harmony { raft { lease-reads = everywhere, read-lease-duration = 2s }, limits.request-timeout = 20s }");

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("transfer")]
    [InlineData("removal")]
    [InlineData("off")]
    public async Task Spare_ThatIsCutOff_ServesNothingAfterAWrite(string change)
    {
        EmbeddedNode leader = await _cluster.LeaderAsync();
        string follower = _cluster.Nodes.First(node => node != leader).Name;
        MemberChangeResult added =
            await leader.Database.AddMemberAsync(new(_cluster.JoiningAddress) { IsLearner = true });
        EmbeddedNode spare = await _cluster.JoinAsync();
        await HoldsAsync(spare);
        if (change == "off")
        {
            await _cluster.StopAsync(follower);
            await HoldsAsync(spare);
        }

        _cluster.Isolate(spare);
        if (change == "off")
        {
            await _cluster.StartAsync(follower, settings: "harmony.raft.lease-reads = on-request");
            await Poll.UntilAsync("leases are off", () => leader.Database.View.Configuration!.ReadLeases is null);
        }
        else if (change == "removal")
        {
            await leader.Database.RemoveMemberAsync(added.MemberId);
        }

        await _cluster.MoveLeaderAsync();
        await leader.PutAsync("key", "new");

        Assert.NotEqual(LeaseVerdict.Local, LeasesOf(spare).Judge(ReadConsistency.Linearizable, ReadScope.Revision));
    }

    [Fact]
    public async Task Write_ThatAWatchHasShown_IsInEveryKindOfReadElsewhere()
    {
        EmbeddedNode leader = await _cluster.LeaderAsync();
        EmbeddedNode reader = _cluster.Nodes.First(node => node != leader);
        (HarmonyCollections writing, HarmonyCollections reading) = (new(leader.Database), new(reader.Database));
        await writing.Open(Numbers).SetAsync("a", 0);
        await using IAsyncEnumerator<WatchResponse> watch =
            leader.Database.WatchAsync(new WatchRequest(Key)).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        int round = 0;

        await Poll.UntilAsync("a holder has often lacked the write", async () =>
        {
            Task put = leader.PutAsync("key", $"{++round}");
            await watch.MoveNextAsync();
            Assert.Equal($"{round}", Text((await reader.Database.GetAsync(Key))!.Value));
            await put;

            await writing.Open(Numbers).SetAsync("b", -round);
            Assert.Equal(-round, (await reading.Open(Numbers).TryGetAsync("b")).Value);

            // The first read pins the transaction's revision.
            await writing.Open(Numbers).SetAsync("b", round);
            Assert.Equal(round, await reading.TransactAsync(async scope =>
                (await scope.Open(Numbers).TryGetAsync("a")).Value
                + (await scope.Open(Numbers).TryGetAsync("b")).Value));
            return LeasesOf(reader).CountOf(LeaseVerdict.Unapplied) >= 20;
        });
    }

    [Fact]
    public async Task Holder_WhoseMonotonicClockStopped_AsksAQuorum()
    {
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await HoldsAsync(node);

            LeasesOf(node).Time = new AfterSuspend();
            await node.Database.GetAsync(Key);

            Assert.Equal(1, LeasesOf(node).CountOf(LeaseVerdict.Clock));
        }
    }

    [Fact]
    public async Task TightLoops_ReadLocally_YieldTheirThreads_AndAreReported()
    {
        await Task.WhenAll(_cluster.Nodes.Select(HoldsAsync));
        HarmonyDb[] databases = [.. _cluster.Nodes.Select(node => node.Database)];
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        // Loops that never yielded would take all threads of the pool.
        Task[] loops = [.. Enumerable.Range(0, 100).Select(i => Task.Run(() => LoopAsync(databases[i % 3])))];
        await Poll.UntilAsync("all report local reads", async () => (await databases[0].StatusAsync()).MemberProgress
            .Count(member => member.ReadLease is { IsHolder: true, LocalReads: > 1000 }) == 3);

        Assert.False(stop.IsCancellationRequested);
        await stop.CancelAsync();
        await Task.WhenAll(loops);

        async Task LoopAsync(HarmonyDb database)
        {
            while (!stop.IsCancellationRequested)
            {
                await database.GetAsync(Key).ConfigureAwait(false);
            }
        }
    }

    private static LeaseReads LeasesOf(EmbeddedNode node) => node.Database.LocalNode.LeaseReads;

    private static Task HoldsAsync(EmbeddedNode node) => Poll.UntilAsync("a read allocates nothing", async () =>
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        ValueTask<bool> read = node.Database.ReadAsync(Key, 0, static (entry, _) => entry.Exists);
        bool isLocal = read.IsCompleted && GC.GetAllocatedBytesForCurrentThread() == before;
        await read;
        return isLocal;
    });

    private sealed class AfterSuspend : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(1);
    }
}
