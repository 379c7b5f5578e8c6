using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Requests;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A member whose store is behind serves its application through the others.</summary>
[Trait("Speed", "Slow")]
public sealed class CatchingUpTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;

    private readonly EmbeddedCluster _cluster = new("harmony.limits.request-timeout = 20s");
    private readonly List<IInternalActorRef> _suspended = [];
    private EmbeddedNode _leader = null!;
    private EmbeddedNode _follower = null!;

    public async Task InitializeAsync()
    {
        await _cluster.InitializeAsync();
        _leader = await _cluster.LeaderAsync();
        _follower = _cluster.Nodes.First(node => node != _leader);
    }

    public Task DisposeAsync()
    {
        Resume();
        return _cluster.DisposeAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task NewMember_WaitsForItsSnapshot_WritesInOrderAndReadsEverything()
    {
        // The defragmentation deletes the log, so the new member has neither data nor a configuration.
        await _leader.PutAsync("k/1", "old");
        await _leader.Database.DefragmentAsync();
        await SuspendAsync(_leader, "/user/harmony/snapshots");
        await _leader.Database.AddMemberAsync(new AddMemberRequest(_cluster.JoiningAddress));
        EmbeddedNode joined = await _cluster.JoinAsync();
        HarmonyDb db = joined.Database;

        AppendResult[] appends = await Task.WhenAll(Enumerable.Range(1, 50).Select(i => AppendAsync(joined, i)));
        long lease = (await db.GrantLeaseAsync(new(TimeSpan.FromMinutes(5)))).Id;
        await db.PutAsync(new PutRequest(Bytes("k/2"), Bytes("own")) { Lease = lease });

        Assert.All(appends, append => Assert.True(append.Succeeded));
        Assert.False((await AppendAsync(joined, 50)).Succeeded);
        Assert.Equal(50, await db.Streams().ReadAsync(new() { Stream = "s" }).SelectMany(page => page).CountAsync());
        foreach (ReadConsistency consistency in Enum.GetValues<ReadConsistency>())
        {
            var range = new RangeRequest(Bytes("k/"), Bytes("k0")) { Consistency = consistency };
            List<string> values = [];
            await db.ReadRangeAsync(range.Key, range.RangeEnd, values, Collect, consistency);
            await db.ReadAsync(Bytes("k/2"), values, Collect, consistency);
            Assert.Equal(["old", "own", "own"], values);
            Assert.Equal(2, (await db.RangeAsync(range)).Count);
            Assert.Equal(2, ((RangeResult)(await db.TxnAsync(new() { Success = [range] })).Results[0]).Count);
        }

        await db.KeepAliveAsync(lease);
        Assert.Single((await db.TimeToLiveAsync(new(lease) { Keys = true })).Keys);
        Assert.Empty((await db.AlarmsAsync()).Alarms);
        Assert.Equal([lease], (await db.LeasesAsync()).Ids);
        WatchResponse watched = await db.WatchAsync(new(Bytes("k/1")) { StartRevision = 1 })
            .FirstAsync(response => response.Events.Count > 0);
        Assert.Equal("old", Text(watched.Events[0].KeyValue.Value));

        // Network clients and health checks find that the member has no data.
        Assert.Empty((await db.StatusAsync()).Members);
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => db.WithoutSession.WithTimeout(TimeSpan.FromMilliseconds(200)).GetAsync(Bytes("k/1")));
        Resume();
        await UntilReadsAreLocalAsync(joined);
        await _cluster.EqualContentAsync();

        static bool Collect(KeyEntry entry, List<string> values)
        {
            values.Add(Text(entry.Value.ToArray()));
            return true;
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task WatchesAndLiveQueries_MoveAwayAndBack_DeliverEachEventOnce()
    {
        await using IAsyncEnumerator<string> keys = _follower.Database.WatchAsync(new(Bytes("w")) { StartRevision = 1 })
            .SelectMany(response => response.Events).Select(e => Text(e.KeyValue.Value)).GetAsyncEnumerator();
        await using IAsyncEnumerator<StoredEvent> events = _follower.Database.Streams()
            .ReadAsync(new() { Stream = "s", Follow = true }).SelectMany(page => page).GetAsyncEnumerator();

        for (int i = 1; i <= 5; i++)
        {
            Task<bool[]> next = Task.WhenAll(keys.MoveNextAsync().AsTask(), events.MoveNextAsync().AsTask());
            if (i == 2)
            {
                // The watch's last event is older than the history, when it moves.
                await _leader.PutAsync("other", "1");
                await _leader.Database.CompactAsync(new((await _leader.PutAsync("other", "2")).Header.Revision));
            }

            Resume();
            await UntilReadsAreLocalAsync(_follower);
            await (i % 2 == 0 ? SuspendAsync(_follower, "/user/harmony/storage") : SuspendOthersAsync());
            await _follower.PutAsync("w", $"{i}");
            await AppendAsync(_follower, i);
            await next;
            Assert.Equal(($"{i}", i), (keys.Current, events.Current.SequenceNumber));
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Reads_AfterOneOnAnotherMember_NeverGoBack_AndDoNotDependOnIt()
    {
        await _leader.PutAsync("k/0", "old");
        await _follower.Database.GetAsync(Bytes("k/0"), ReadConsistency.Local);
        await SuspendAsync(_follower, "/user/harmony/storage");
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => _leader.PutAsync($"k/{i}", "new")));

        Assert.Equal("new", await _follower.GetAsync("k/0"));
        Assert.Equal("new", Text((await _follower.Database.GetAsync(Bytes("k/0"), ReadConsistency.Local))!.Value));
        Assert.Equal(40, (await _follower.PrefixAsync("k/", serializable: true)).Count);
        SnapshotPart end = await _follower.Database.SnapshotAsync().LastAsync();
        Assert.Equal(((await _leader.PrefixAsync("k/")).Header.Revision, 0), (end.Header.Revision, end.RemainingBytes));

        await using IAsyncEnumerator<ScanPage> pages = _follower.Database
            .ScanPagesAsync(new(Bytes("k/"), Bytes("k0")) { PageKeysMaximum = 1 }).GetAsyncEnumerator();
        await pages.MoveNextAsync();
        await _leader.Database.DeleteRangeAsync(new(Bytes("k/"), Bytes("k0")));
        await SuspendOthersAsync();
        Task<string?> read = _follower.GetAsync("k/0");
        _suspended[0].Resume();
        _suspended.RemoveAt(0);

        Assert.Null(await read);
        List<string> scanned = [];
        do
        {
            scanned.Add(Text(pages.Current.KeyValues.Single().Key));
        }
        while (await pages.MoveNextAsync());
        Assert.Equal(Enumerable.Range(0, 40).Select(i => $"k/{i}").Order(StringComparer.Ordinal), scanned);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task IdleWatch_HistoryIsCompactedWhileTheStoreIsBehind_GoesOn()
    {
        await using IAsyncEnumerator<WatchResponse> watch = await BeginWatchAsync(_follower);
        await FallBehindAsync();
        await AssertDeliversAsync(watch, watch.MoveNextAsync().AsTask(), "through the others");

        Task next = watch.MoveNextAsync().AsTask();
        await CompactOtherWritesAsync();
        Resume();
        await _cluster.EqualContentAsync();
        await UntilReadsAreLocalAsync(_follower);

        await AssertDeliversAsync(watch, next, "here");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task IdleWatch_OfANewMemberWhoseStoreIsCompactedBeyondIt_GoesOn()
    {
        await _leader.PutAsync("k/1", "old");
        await _leader.Database.DefragmentAsync();
        await SuspendAsync(_leader, "/user/harmony/snapshots");
        await _leader.Database.AddMemberAsync(new AddMemberRequest(_cluster.JoiningAddress));
        EmbeddedNode joined = await _cluster.JoinAsync();
        await using IAsyncEnumerator<WatchResponse> watch = await BeginWatchAsync(joined);

        Task next = watch.MoveNextAsync().AsTask();
        await CompactOtherWritesAsync();
        Resume();
        await UntilReadsAreLocalAsync(joined);

        await AssertDeliversAsync(watch, next, "first");
        await SuspendOthersAsync();
        await AssertDeliversAsync(watch, watch.MoveNextAsync().AsTask(), "without the others");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task SerializableReadStaleSnapshotAndHash_OnAMemberThatIsBehindAndCutOff_NeedNoQuorum()
    {
        long old = (await _leader.PutAsync("k/0", "old")).Header.Revision;
        await _cluster.EqualContentAsync();
        await FallBehindAsync();
        Assert.Equal("behind", await _follower.GetAsync("other"));

        _cluster.Isolate(_follower);

        Assert.Equal(old, (await _follower.PrefixAsync("k/", serializable: true)).Header.Revision);
        Assert.Equal(old, (await _follower.Database.StaleSnapshotAsync().LastAsync()).Header.Revision);
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => _follower.Database.WithTimeout(TimeSpan.FromMilliseconds(200)).SnapshotAsync().FirstAsync().AsTask());
        Assert.Equal(old, (await _follower.Database.HashKeyspaceAsync(0)).Header.Revision);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task SnapshotAndHash_OfAFollowerThatLacksAnAcknowledgedWrite_WaitForIt()
    {
        await _cluster.EqualContentAsync();
        await SuspendAsync(_follower, "/user/harmony/storage");
        long revision = (await _leader.PutAsync("k/0", "new")).Header.Revision;
        IHarmonyDb served = _follower.Database.WithoutSession;

        Task<SnapshotPart> snapshot = served.SnapshotAsync().LastAsync().AsTask();
        Task<KeyspaceHashResult[]> hashes =
            Task.WhenAll(served.HashKeyspaceAsync(revision), served.HashKeyspaceAsync(0));
        Assert.Equal(revision, (await _follower.Database.SnapshotAsync().LastAsync()).Header.Revision);
        Resume();

        Assert.Equal(revision, (await snapshot).Header.Revision);
        Assert.All(await hashes, hash => Assert.Equal(revision, hash.Header.Revision));
    }

    private static async Task<IAsyncEnumerator<WatchResponse>> BeginWatchAsync(EmbeddedNode node)
    {
        IAsyncEnumerator<WatchResponse> watch = node.Database.WatchAsync(new(Bytes("w"))).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        return watch;
    }

    private async Task AssertDeliversAsync(IAsyncEnumerator<WatchResponse> watch, Task next, string value)
    {
        await _leader.PutAsync("w", value);
        await next;
        Assert.Equal(value, Text(Assert.Single(watch.Current.Events).KeyValue.Value));
    }

    private async Task FallBehindAsync()
    {
        await SuspendAsync(_follower, "/user/harmony/storage");
        await _leader.PutAsync("other", "behind");
        await Poll.UntilAsync("the member is behind", () => _follower.Database.Serving.Mode == ServingMode.Behind);
    }

    private async Task CompactOtherWritesAsync()
    {
        await _leader.PutAsync("other", "1");
        await _leader.PutAsync("other", "2");
        await _leader.Database.CompactAsync(new((await _leader.PutAsync("other", "3")).Header.Revision));
    }

    private static Task<AppendResult> AppendAsync(EmbeddedNode node, long number) =>
        node.Database.Streams().AppendAsync(new("s", [new StreamEvent(number, new byte[1])]));

    private static Task UntilReadsAreLocalAsync(EmbeddedNode node) => Poll.UntilAsync(
        "the member reads its own store",
        async () => (await node.PrefixAsync("k/")).Header.MemberId == node.Database.View.Identity.MemberId);

    private async Task SuspendOthersAsync()
    {
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await SuspendAsync(node, "/system/harmony");
        }
    }

    private async Task SuspendAsync(EmbeddedNode node, string path)
    {
        _suspended.Add((IInternalActorRef)await node.System.ActorSelection(path).ResolveOne(TimeSpan.FromSeconds(30)));
        _suspended[^1].Suspend();
    }

    private void Resume()
    {
        _suspended.ForEach(actor => actor.Resume());
        _suspended.Clear();
    }
}
