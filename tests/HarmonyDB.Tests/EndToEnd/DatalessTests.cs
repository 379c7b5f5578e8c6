using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node without data in front of three members.</summary>
[Trait("Speed", "Slow")]
public sealed class DatalessTests(DatalessTests.Fixture nodes) : IClassFixture<DatalessTests.Fixture>
{
    private readonly IHarmonyDb _db = nodes.Database;

    [Fact]
    public async Task Keys_AreWrittenAndRead()
    {
        PutResult put = await _db.PutAsync(Bytes("k/1"), Bytes("one"));
        var isNew = TxnCompare.Version(Bytes("k/2"), TxnCompareResult.Equal, 0);
        TxnResult written = await _db.TxnAsync(
            new() { Compares = [isNew], Success = [new PutRequest(Bytes("k/2"), Bytes("two"))] });
        TxnResult read = await _db.TxnAsync(new() { Compares = [isNew], Failure = [new RangeRequest(Bytes("k/2"))] });

        Assert.Equal((true, false), (written.Succeeded, read.Succeeded));
        Assert.Equal("two", Text(((RangeResult)read.Results[0]).KeyValues[0].Value));
        Assert.Equal(put.Header.Revision, await _db.ReadAsync(Bytes("k/1"), 0, static (entry, _) => entry.ModRevision));
        Assert.Equal((await nodes.Cluster["n1"].Database.StatusAsync()).Header.ClusterId, put.Header.ClusterId);
        Assert.Equal(2, (await _db.DeleteRangeAsync(new(Bytes("k/"), Bytes("k0")))).Deleted);
    }

    [Fact]
    public async Task Failures_HaveTheirTypesAndDetails()
    {
        long revision = (await _db.PutAsync(Bytes("f"), Bytes("1"))).Header.Revision;
        await _db.CompactAsync(new(revision));

        var compacted = await Assert.ThrowsAsync<CompactedRevisionException>(
            () => _db.RangeAsync(new(Bytes("f")) { Revision = 1 }));
        var invalid = await Assert.ThrowsAsync<InvalidRequestException>(() => _db.RangeAsync(new(default)));
        var lease = await Assert.ThrowsAsync<LeaseException>(() => _db.KeepAliveAsync(404));
        var member = await Assert.ThrowsAsync<MembershipException>(() => _db.RemoveMemberAsync(404));

        Assert.Equal(
            (revision, InvalidRequestReason.EmptyKey, LeaseRefusal.NotFound, MembershipRefusal.NotFound),
            (compacted.OldestRevision, invalid.Reason, lease.Reason, member.Reason));
    }

    [Fact]
    public async Task LeasesAndMaintenance_AreServedByAMember()
    {
        long lease = (await _db.GrantLeaseAsync(new(TimeSpan.FromMinutes(5)))).Id;
        await _db.PutAsync(new PutRequest(Bytes("leased"), default) { Lease = lease });

        Assert.Equal(TimeSpan.FromMinutes(5), (await _db.KeepAliveAsync(lease)).TimeToLive);
        Assert.Equal("leased", Text((await _db.TimeToLiveAsync(new(lease) { Keys = true })).Keys.Single()));
        Assert.Contains(lease, (await _db.LeasesAsync()).Ids);
        Assert.Equal(1, (await _db.RevokeLeaseAsync(lease)).Deleted);
        Assert.Equal(["n1", "n2", "n3"], (await _db.StatusAsync()).Members.Select(m => m.Name));
        Assert.Empty((await _db.AlarmsAsync()).Alarms);
        Assert.Equal(HarmonyDB.Messages.ClusterVersion.Newest, await _db.FinalizeUpgradeAsync());
        Assert.NotEqual(0ul, (await _db.HashAsync()).Hash);
        Assert.Equal(0, (await _db.SnapshotAsync().LastAsync()).RemainingBytes);
    }

    [Fact]
    public async Task Results_LargerThanAFrame_ArriveWhole()
    {
        byte[] value = new byte[1 << 20];
        new Random(1).NextBytes(value);
        await Task.WhenAll(Enumerable.Range(0, 5).Select(i => _db.PutAsync(Bytes($"large/{i}"), value)));
        byte[] state = [.. value, .. value, .. value];
        await _db.Streams().SaveSnapshotAsync("large", new StreamSnapshot(1, 0, state));

        RangeResult range = await _db.RangeAsync(new(Bytes("large/"), Bytes("large0")));
        StreamSnapshot? snapshot = await _db.Streams().LoadSnapshotAsync("large", new());

        Assert.Equal(5, range.KeyValues.Count(pair => pair.Value.Span.SequenceEqual(value)));
        Assert.True(snapshot!.Data.Span.SequenceEqual(state));
    }

    [Fact]
    public async Task WatchesScansAndQueries_ContinueWhileEachMemberRestarts()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await Task.WhenAll(Enumerable.Range(100, 200).Select(i => _db.PutAsync(Bytes($"s/{i}"), Bytes("old"))));
        IEventStreams streams = _db.Streams("restarts");
        await using IAsyncEnumerator<KeyValue> scan = _db
            .ScanAsync(new(Bytes("s/"), Bytes("s0")) { PageKeysMaximum = 1 }, deadline.Token).GetAsyncEnumerator();
        await using IAsyncEnumerator<WatchResponse> watch =
            _db.WatchAsync(new(Bytes("s/299")), deadline.Token).GetAsyncEnumerator();
        await using IAsyncEnumerator<IReadOnlyList<StoredEvent>> query =
            streams.ReadAsync(new() { Tag = "t", Follow = true }, deadline.Token).GetAsyncEnumerator();
        Assert.True(await scan.MoveNextAsync() && await watch.MoveNextAsync() && watch.Current.IsCreated);

        foreach (int round in Enumerable.Range(1, 3))
        {
            await nodes.Cluster.StopAsync($"n{round}");
            await _db.PutAsync(Bytes("s/299"), Bytes($"{round}"));
            await streams.AppendAsync(new("a", [new StreamEvent(round, default) { Tags = ["t"] }]));

            Assert.True(await watch.MoveNextAsync() && await query.MoveNextAsync());
            Assert.Equal(
                (round + 1L, round), (watch.Current.Events.Single().KeyValue.Version, query.Current.Single().Position));
            await nodes.Cluster.StartAsync($"n{round}");
            await nodes.Cluster.LeaderAsync();
        }

        for (int key = 101; key < 300; key++)
        {
            Assert.True(await scan.MoveNextAsync());
            Assert.Equal(($"s/{key}", "old"), (Text(scan.Current.Key), Text(scan.Current.Value)));
        }

        Assert.False(await scan.MoveNextAsync());
    }

    [Fact]
    public async Task MoveLeader_GoesToTheLeader_AndLaterCallsToTheNewOne()
    {
        EmbeddedNode before = await nodes.Cluster.LeaderAsync();

        await Poll.UntilAsync("another member leads", async () =>
        {
            await _db.MoveLeaderAsync(0).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await nodes.Cluster.LeaderAsync() != before;
        });
        await Poll.UntilAsync("the new leader serves", async () => (await _db.StatusAsync()).Role == "Leader");
    }

    [Fact]
    public void Get_OnANodeWithoutData_SaysWhyAndWhatToUse()
    {
        var problem = Assert.Throws<ConfigurationProblemException>(() => HarmonyDb.Get(nodes.System));

        Assert.Matches("is not among harmony.cluster.members.*HarmonyDb.Connect", problem.Message);
    }

    public sealed class Fixture : IAsyncLifetime
    {
        public EmbeddedCluster Cluster { get; } = new();

        public ActorSystem System { get; private set; } = null!;

        public IHarmonyDb Database => HarmonyDb.Connect(System);

        public static ActorSystem Start(EmbeddedCluster cluster) =>
            ActorSystem.Create("harmony", HarmonyConfig.ForRemoting(HarmonyConfig.Parse("""
                harmony.name = ""
                akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, maximum-frame-size = 2MiB }
                """).WithFallback(cluster.Configuration("n1"))));

        public async Task InitializeAsync()
        {
            await Cluster.InitializeAsync();
            System = Start(Cluster);
        }

        public async Task DisposeAsync()
        {
            await System.Terminate();
            await Cluster.DisposeAsync();
        }
    }
}
