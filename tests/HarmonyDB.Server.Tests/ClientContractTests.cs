using System.Text;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What users of <see cref="IHarmonyDb"/> rely on: on a member, a node without data and the client.</summary>
public abstract partial class ClientContractTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-client-").FullName;

    private HarmonyNode? _node;
    private IHarmonyDb? _database;

    protected IHarmonyDb Database => _database!;

    private protected HarmonyNode Node => _node!;

    private protected abstract IHarmonyDb Connect(HarmonyNode node);

    private protected virtual Task DisconnectAsync() => Task.CompletedTask;

    public async Task InitializeAsync()
    {
        var ports = FreePorts.Take(2);
        _node = await HarmonyNode.StartAsync(ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
              cluster.members = [
                { name = n1, raft-address = "127.0.0.1:{{ports[0]}}", client-urls = ["http://127.0.0.1:{{ports[1]}}"] }
              ]
              log.segment-bytes = 4MiB, limits.request-timeout = 30s
            }
            akka { loglevel = WARNING, stdout-loglevel = OFF }
            """));
        _database = Connect(_node);
    }

    public async Task DisposeAsync()
    {
        (_database as IDisposable)?.Dispose();
        await DisconnectAsync();
        await _node!.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Get_KeyThatIsThereAndOneThatIsNot_IsTheKeyAndNull()
    {
        var put = await Database.PutAsync(Bytes("fruit"), Bytes("apple"));
        var found = await Database.GetAsync(Bytes("fruit"));
        Assert.Equal("apple", Text(found!.Value));
        Assert.Equal((put.Header.Revision, 1L, 0L), (found.ModRevision, found.Version, found.Lease));
        Assert.Null(await Database.GetAsync(Bytes("no fruit")));
        Assert.Equal("apple", Text((await Database.GetAsync(Bytes("fruit"), ReadConsistency.Serializable))!.Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Read_InPlace_GivesTheReaderEveryNumber()
    {
        var put = await Database.PutAsync(Bytes("fruit"), Bytes("apple"));
        await Database.PutAsync(Bytes("other"), Bytes("x"));
        var seen = await Database.ReadAsync(Bytes("fruit"), 7, static (entry, state) =>
            $"{Encoding.UTF8.GetString(entry.Key)} {entry.Exists} {Encoding.UTF8.GetString(entry.Value)} "
            + $"{entry.Version} {entry.ModRevision - entry.CreateRevision} "
            + $"{entry.Revision - entry.ModRevision} {state}");
        Assert.Equal("fruit True apple 1 0 1 7", seen);
        Assert.Equal(
            (false, put.Header.Revision + 1),
            await Database.ReadAsync(Bytes("nothing"), 0, static (entry, _) => (entry.Exists, entry.Revision)));
        await Assert.ThrowsAsync<InvalidTimeZoneException>(async () => await Database.ReadAsync<int, int>(
            Bytes("fruit"), 0, static (_, _) => throw new InvalidTimeZoneException("the reader's own")));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Rent_Value_IsExactlyTheValueUntilItIsGivenBack()
    {
        var put = await Database.PutAsync(Bytes("fruit"), Bytes("apple"));
        var value = await Database.RentAsync(Bytes("fruit"));
        Assert.Equal(("apple", put.Header.Revision), (Text(value!.Memory), value.ModRevision));
        value.Dispose();
        value.Dispose();
        Assert.Throws<ObjectDisposedException>(() => value.Memory);
        Assert.Null(await Database.RentAsync(Bytes("nothing")));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(1000, 1 << 20)]
    [InlineData(7, 1 << 20)]
    [InlineData(1000, 300)]
    [InlineData(1000, 1)]
    [Trait("Speed", "Slow")]
    public async Task Scan_WhileKeysChange_IsOfOneRevisionInPagesWithinTheirBounds(int keys, int bytes)
    {
        // At once, and below not after each page: one after the other they would each wait for a flush.
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => Database.PutAsync(Bytes($"k{i:d3}"), new byte[20])));
        await Database.PutAsync(Bytes("l"), Bytes("not in the range"));
        var request = new ScanRequest(
            Bytes("k"), RangeEnd.OfPrefix(Bytes("k")))
        { PageKeysMaximum = keys, PageBytesMaximum = bytes };
        var pages = new List<ScanPage>();
        await foreach (var page in Database.ScanPagesAsync(request))
        {
            // Changes what was read and what comes: none of it belongs to the scan.
            if (pages.Count == 0)
            {
                await Database.PutAsync(Bytes("k050"), Bytes("changed"));
                await Database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("k099")));
                await Database.PutAsync(Bytes("k0991"), Bytes("new"));
            }

            pages.Add(page);
        }

        var found = pages.SelectMany(p => p.KeyValues).ToList();
        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"k{i:d3}"), found.Select(kv => Text(kv.Key)));
        Assert.All(found, kv => Assert.Equal(20, kv.Value.Length));
        Assert.Single(pages.Select(p => p.Header.Revision).Distinct());
        Assert.Equal(pages.Count - 1, pages.Count(p => p.More));
        Assert.All(pages, p =>
            Assert.True(p.KeyValues.Count == 1
                || (p.KeyValues.Count <= keys
                    && p.KeyValues.Sum(kv => kv.Key.Length + kv.Value.Length) <= Math.Max(bytes, 16 * 24))));
        Assert.Equal(bytes == 1 ? 1 : 0, pages.Count(p => p.KeyValues.Count == 1 && bytes == 1) > 50 ? 1 : 0);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Scan_KeysOnlyOfAnEmptyRangeAndOfAPastRevision_AreAsAsked()
    {
        var first = await Database.PutAsync(Bytes("a"), Bytes("1"));
        await Database.PutAsync(Bytes("b"), Bytes("2"));
        var past = new ScanRequest(RangeEnd.FirstKey, RangeEnd.ToLastKey)
        {
            Revision = first.Header.Revision,
            KeysOnly = true,
            Consistency = ReadConsistency.Serializable,
        };
        var only = Assert.Single(await KeysAsync(past));
        Assert.Equal(("a", 0), (Text(only.Key), only.Value.Length));
        Assert.Empty(await KeysAsync(new ScanRequest(Bytes("x"), Bytes("y"))));
        Assert.Equal("b", Text(Assert.Single(await KeysAsync(new ScanRequest(Bytes("b"), default))).Key));
        await Database.CompactAsync(new CompactRequest(first.Header.Revision + 1));
        await Assert.ThrowsAsync<CompactedRevisionException>(() => KeysAsync(past));
        await Assert.ThrowsAsync<FutureRevisionException>(() => KeysAsync(past with { Revision = 1000 }));
        await Assert.ThrowsAsync<InvalidRequestException>(() => KeysAsync(new ScanRequest(default, Bytes("y"))));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Txn_BothBranches_GiveTheirResults()
    {
        var request = new TxnRequest
        {
            Compares = [TxnCompare.Version(Bytes("lock"), TxnCompareResult.Equal, 0)],
            Success =
            [
                new PutRequest(Bytes("lock"), Bytes("mine")),
                new RangeRequest(Bytes("lock")),
                new TxnRequest { Success = [new DeleteRangeRequest(Bytes("none"))] },
            ],
            Failure = [new RangeRequest(Bytes("lock"))],
        };
        var taken = await Database.TxnAsync(request);
        Assert.True(taken.Succeeded);
        Assert.IsType<PutResult>(taken.Results[0]);
        Assert.Equal("mine", Text(Assert.IsType<RangeResult>(taken.Results[1]).KeyValues[0].Value));
        Assert.Equal(
            0, Assert.IsType<DeleteRangeResult>(Assert.IsType<TxnResult>(taken.Results[2]).Results[0]).Deleted);
        var refused = await Database.TxnAsync(request);
        Assert.False(refused.Succeeded);
        Assert.Equal(
            taken.Header.Revision, Assert.IsType<RangeResult>(Assert.Single(refused.Results)).KeyValues[0].ModRevision);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Txn_HeadersInside_HaveTheRevisionReachedByThen()
    {
        var read = new RangeRequest(Bytes("k"));
        var nothing = new DeleteRangeRequest(Bytes("none"));
        var before = (await Database.PutAsync(Bytes("k"), Bytes("1"))).Header.Revision;
        var written = await Database.TxnAsync(new TxnRequest
        {
            Success =
            [
                read, nothing, new TxnRequest { Success = [read, new PutRequest(Bytes("k"), Bytes("2")), read] }, read,
                nothing,
            ],
        });
        var inner = Assert.IsType<TxnResult>(written.Results[2]);
        Assert.Equal(before + 1, written.Header.Revision);
        Assert.Equal([0, 0, 1, 1, 1], written.Results.Select(result => result.Header.Revision - before));
        Assert.Equal([0, 1, 1], inner.Results.Select(result => result.Header.Revision - before));
        Assert.All(
            written.Results.Concat(inner.Results),
            result => Assert.Equal(written.Header, result.Header with { Revision = written.Header.Revision }));

        var unwritten = await Database.TxnAsync(new TxnRequest { Success = [read, nothing] });
        Assert.All(unwritten.Results, result => Assert.Equal(unwritten.Header, result.Header));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Lease_GrantedKeptAliveAndRevoked_TakesItsKeyAlong()
    {
        var lease = await Database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(60)));
        await Database.PutAsync(new PutRequest(Bytes("member"), Bytes("here")) { Lease = lease.Id });
        Assert.Equal(60, (await Database.KeepAliveAsync(lease.Id)).TimeToLive.TotalSeconds);
        var left = await Database.TimeToLiveAsync(new TimeToLiveRequest(lease.Id) { Keys = true });
        // A leader that has just been elected counts from its election.
        Assert.InRange(left.Remaining.TotalSeconds, 1, 65);
        Assert.Equal("member", Text(Assert.Single(left.Keys)));
        Assert.Equal([lease.Id], (await Database.LeasesAsync()).Ids);
        await Database.RevokeLeaseAsync(lease.Id);
        Assert.Null(await Database.GetAsync(Bytes("member")));
        Assert.Equal(
            LeaseRefusal.NotFound,
            (await Assert.ThrowsAsync<LeaseException>(() => Database.KeepAliveAsync(lease.Id))).Reason);
        Assert.Equal(
            LeaseRefusal.NotFound,
            (await Assert.ThrowsAsync<LeaseException>(() => Database.TimeToLiveAsync(new TimeToLiveRequest(lease.Id))))
                .Reason);
        Assert.Equal(
            LeaseRefusal.NotFound,
            (await Assert.ThrowsAsync<LeaseException>(() => Database.RevokeLeaseAsync(lease.Id))).Reason);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Watch_FromARevision_TellsEventsAndHowFarItIs()
    {
        var first = await Database.PutAsync(Bytes("w1"), Bytes("a"));
        var progress = new WatchProgress();
        var request = new WatchRequest(Bytes("w"), RangeEnd.OfPrefix(Bytes("w")))
        {
            StartRevision = first.Header.Revision,
            PreviousKeyValues = true,
            Progress = progress,
        };
        await using var watch = Database.WatchAsync(request).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        Assert.True(watch.Current.IsCreated);
        Assert.Equal(first.Header.Revision, watch.Current.ResumeFrom);
        await watch.MoveNextAsync();
        Assert.Equal("w1", Text(Assert.Single(watch.Current.Events).KeyValue.Key));
        Assert.Equal(first.Header.Revision + 1, watch.Current.ResumeFrom);
        await Database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("w1")));
        await watch.MoveNextAsync();
        var gone = Assert.Single(watch.Current.Events);
        Assert.Equal((WatchEventType.Delete, "a"), (gone.Type, Text(gone.Previous!.Value)));
        Assert.Equal(gone.Revision + 1, watch.Current.ResumeFrom);
        var other = await Database.PutAsync(Bytes("x"), Bytes("not watched"));
        progress.Request();
        await watch.MoveNextAsync();
        Assert.True(watch.Current.IsProgress);
        Assert.Equal(other.Header.Revision, watch.Current.Header.Revision);
        Assert.Equal(other.Header.Revision + 1, watch.Current.ResumeFrom);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Watch_MemoryOfTheRequestChangesBeforeItIsEnumerated_TellsWhatWasAskedFor()
    {
        var first = await Database.PutAsync(Bytes("b"), Bytes("1"));
        await Database.PutAsync(Bytes("c"), Bytes("2"));
        var key = Bytes("b");
        var responses = Database.WatchAsync(new WatchRequest(key) { StartRevision = first.Header.Revision });
        key[0] = (byte)'c';
        Assert.Equal("b", Text((await responses.FirstAsync(r => r.Events.Count > 0)).Events[0].KeyValue.Key));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Watch_OfACompactedRevision_EndsWithTheTypedException()
    {
        await Database.PutAsync(Bytes("a"), Bytes("1"));
        var second = await Database.PutAsync(Bytes("a"), Bytes("2"));
        await Database.CompactAsync(new CompactRequest(second.Header.Revision));
        var watch = Database.WatchAsync(new WatchRequest(Bytes("a")) { StartRevision = 2 }).GetAsyncEnumerator();
        await using var _ = watch;
        var exception = await Assert.ThrowsAsync<CompactedRevisionException>(async () =>
        {
            while (await watch.MoveNextAsync())
            {
            }
        });
        Assert.Equal(second.Header.Revision, exception.OldestRevision);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Refusals_OfEachKind_HaveTheirTypeAndSayThatNothingHappened()
    {
        var refusals = new List<HarmonyException>
        {
            await Assert.ThrowsAsync<InvalidRequestException>(() => Database.PutAsync(default, Bytes("no key"))),
            await Assert.ThrowsAsync<InvalidRequestException>(
                () => Database.PutAsync(Bytes("large"), new byte[1700 << 10])),
            await Assert.ThrowsAsync<InvalidRequestException>(
                () => Database.PutAsync(new PutRequest(Bytes("none"), default) { IgnoreValue = true })),
            await Assert.ThrowsAsync<LeaseException>(
                () => Database.PutAsync(new PutRequest(Bytes("a"), Bytes("b")) { Lease = 4711 })),
            await Assert.ThrowsAsync<FutureRevisionException>(
                () => Database.RangeAsync(new RangeRequest(Bytes("a")) { Revision = 1000 })),
            await Assert.ThrowsAsync<FutureRevisionException>(() => Database.CompactAsync(new CompactRequest(1000))),
            await Assert.ThrowsAsync<MembershipException>(() => Database.RemoveMemberAsync(4711)),
            await Assert.ThrowsAsync<MembershipException>(
                () => Database.AddMemberAsync(new AddMemberRequest("no address"))),
            await Assert.ThrowsAsync<InvalidRequestException>(
                async () => await Database.WatchAsync(new WatchRequest(Bytes("a")) { StartRevision = -1 })
                    .GetAsyncEnumerator()
                    .MoveNextAsync()),
            await Assert.ThrowsAsync<InvalidRequestException>(
                async () => await Database.WatchAsync(new WatchRequest(default)).GetAsyncEnumerator().MoveNextAsync()),
        };
        Assert.All(refusals, refusal => Assert.False(refusal.MayHaveHappened, refusal.ToString()));
        Assert.Equal(InvalidRequestReason.EmptyKey, ((InvalidRequestException)refusals[0]).Reason);
        Assert.Equal(InvalidRequestReason.RequestTooLarge, ((InvalidRequestException)refusals[1]).Reason);
        Assert.Equal(InvalidRequestReason.KeyNotFound, ((InvalidRequestException)refusals[2]).Reason);
        Assert.Equal(MembershipRefusal.NotFound, ((MembershipException)refusals[6]).Reason);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Status_OfTheOneNode_KnowsItselfAsLeader()
    {
        await Database.PutAsync(Bytes("a"), Bytes("1"));
        var status = await Database.StatusAsync();
        Assert.Equal(("n1", "Leader", status.Header.MemberId), (status.Name, status.Role, status.Leader));
        Assert.Equal("n1", Assert.Single(status.Members).Name);
        Assert.Equal(Node.Settings.Self.RaftAddress, status.Members[0].RaftAddress);
        Assert.Equal(2, status.Header.Revision);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task WithTimeout_GenerousOrCancelled_IsTheSameDatabase()
    {
        var patient = Database.WithTimeout(TimeSpan.FromSeconds(30));
        await patient.PutAsync(Bytes("a"), Bytes("1"));
        Assert.Equal("1", Text((await patient.GetAsync(Bytes("a")))!.Value));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => patient.GetAsync(Bytes("a"), cancellationToken: new CancellationToken(canceled: true)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Database.WithTimeout(TimeSpan.Zero));
    }

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private async Task<List<KeyValue>> KeysAsync(ScanRequest request)
    {
        var found = new List<KeyValue>();
        await foreach (var keyValue in Database.ScanAsync(request))
        {
            found.Add(keyValue);
        }

        return found;
    }
}

/// <summary>
/// The contract, of the node in this process. Not beside the tests that listen for spans: reads make some then.
/// </summary>
[Collection(nameof(TraceTests))]
public sealed class EmbeddedClientTests : ClientContractTests
{
    private protected override IHarmonyDb Connect(HarmonyNode node) => node.Database;

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Read_SerializableInPlace_AllocatesNothing()
    {
        await Database.PutAsync(Bytes("fruit"), new byte[100_000]);
        byte[] key = Bytes("fruit");
        AssertAllocatesNothing(10_000 * 100_000L, () => Sum(key, 10_000));
    }

    [Fact]
    public async Task ReadRange_SerializableInPlace_AllocatesNothing()
    {
        await Task.WhenAll(Enumerable.Range(0, 1000).Select(i => Database.PutAsync(Bytes($"k{i:d3}"), new byte[i])));
        var sum = new long[1];
        AssertAllocatesNothing(999 * 500, () =>
        {
            sum[0] = 0;
            var read = Database.ReadRangeAsync(
                RangeEnd.FirstKey, RangeEnd.ToLastKey, sum, static (entry, sum) => (sum[0] += entry.Value.Length) >= 0,
                ReadConsistency.Serializable);
            Assert.True(read.IsCompletedSuccessfully);
            return sum[0];
        });
    }

    private static void AssertAllocatesNothing(long expected, Func<long> read)
    {
        var allocated = long.MaxValue;
        for (var round = 0; round < 10 && allocated > 0; round++)
        {
            // While another test of this process listens for spans, reads make some.
            read();
            var before = GC.GetAllocatedBytesForCurrentThread();
            var sum = read();
            allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.Equal(expected, sum);
        }

        Assert.Equal(0, allocated);
    }

    private long Sum(byte[] key, int count)
    {
        long sum = 0;
        for (var i = 0; i < count; i++)
        {
            var read = Database.ReadAsync(
                key, 0, static (entry, _) => entry.Value.Length, ReadConsistency.Serializable);
            Assert.True(read.IsCompletedSuccessfully);
            sum += read.Result;
        }

        return sum;
    }
}

/// <summary>The contract, over the network.</summary>
public sealed class RemoteClientTests : ClientContractTests
{
    private protected override IHarmonyDb Connect(HarmonyNode node) =>
        new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [node.ClientEndpoint.Authority],
            RequestTimeout = TimeSpan.FromSeconds(30),
            ConnectTimeout = TimeSpan.FromSeconds(30),
        });

    [Fact]
    public async Task Requests_WhenNobodyListens_FailWithNothingDone()
    {
        using var nobody = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [$"127.0.0.1:{FreePorts.Take(1)[0]}"] });
        Assert.False((await Assert.ThrowsAsync<RequestTimeoutException>(() => nobody.PutAsync(Bytes("a"), Bytes("1"))))
            .MayHaveHappened);
        await Assert.ThrowsAsync<RequestTimeoutException>(() => nobody.GetAsync(Bytes("a")));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => nobody.KeepAliveAsync(1));
        Assert.Equal(
            MembershipRefusal.NotLeader,
            (await Assert.ThrowsAsync<MembershipException>(() => nobody.MoveLeaderAsync(0))).Reason);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Put_ThatIsNotAnsweredInTime_IsOfUnknownOutcome()
    {
        var fake = new FakeDatabase { Wait = token => Task.Delay(Timeout.Infinite, token) };
        await using var server = await HarmonyServer.StartAsync(fake, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [server.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromSeconds(30),
            ConnectTimeout = TimeSpan.FromSeconds(30),
        });

        // Without a connection nothing would be sent, and that would be certain.
        await client.StatusAsync();
        var hurried = client.WithTimeout(TimeSpan.FromMilliseconds(300));
        HarmonyException failed;
        do
        {
            // On a machine that stalls for a moment the time may be over before anything is sent.
            failed = await Assert.ThrowsAnyAsync<HarmonyException>(() => hurried.PutAsync(Bytes("a"), Bytes("1")));
        }
        while (failed is RequestTimeoutException && fake.Requests == 0);

        Assert.True(Assert.IsType<OutcomeUnknownException>(failed).MayHaveHappened);
        Assert.False(
            (await Assert.ThrowsAsync<RequestTimeoutException>(() => hurried.GetAsync(Bytes("a")))).MayHaveHappened);
    }

    [Fact]
    public async Task WatchAndSnapshot_ThatTheNodeRefuses_HaveWrittenNothing()
    {
        var fake = new FakeDatabase
        {
            Watch = (_, _) => throw new TooManyRequestsException("too many"),
            Wait = _ => throw new TooManyRequestsException("too many"),
        };
        fake.Snapshot.Add(new SnapshotPart(default, new byte[1], 1));
        await using var server = await HarmonyServer.StartAsync(fake, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [server.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromSeconds(30),
            ConnectTimeout = TimeSpan.FromSeconds(30),
        });
        await Assert.ThrowsAsync<TooManyRequestsException>(
            async () => await client.WatchAsync(new WatchRequest(Bytes("a"))).GetAsyncEnumerator().MoveNextAsync());
        await Assert.ThrowsAsync<TooManyRequestsException>(
            async () => await client.SnapshotAsync().GetAsyncEnumerator().MoveNextAsync());
        fake.Wait = _ => throw new NodeTimeoutException("too slow");
        await Assert.ThrowsAsync<NodeTimeoutException>(
            async () => await client.SnapshotAsync().GetAsyncEnumerator().MoveNextAsync());
        fake.Failure = new NodeTimeoutException("too slow");
        await Assert.ThrowsAsync<NodeTimeoutException>(() => client.DefragmentAsync());

        // Etcd says the same of a read without a quorum.
        await Assert.ThrowsAsync<RequestTimeoutException>(() => client.GetAsync(Bytes("a")));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Watch_ThatIsRefusedBeforeItIsAskedFor_SaysWhy()
    {
        await using var server = await HarmonyServer.StartAsync(
            new FakeDatabase { Leader = 0 }, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [server.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromSeconds(1),
            ConnectTimeout = TimeSpan.FromSeconds(30),
        });
        for (var i = 0; i < 5; i++)
        {
            RequestTimeoutException refused;
            var attempts = 0;
            do
            {
                // On a machine that stalls for a moment the time may be over before the node has responded.
                refused = await Assert.ThrowsAsync<RequestTimeoutException>(async () =>
                    await client.WatchAsync(new WatchRequest(Bytes("a"))).GetAsyncEnumerator().MoveNextAsync());
            }
            while (refused.Message.Contains("did not accept the call in time", StringComparison.Ordinal)
                && ++attempts < 5);

            Assert.Contains("no leader", refused.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [MemberData(nameof(Failures))]
    [Trait("Speed", "Slow")]
    public async Task Failure_OfEachType_ComesBackAsThatType(HarmonyException failure)
    {
        var fake = new FakeDatabase { Failure = failure };
        await using var server = await HarmonyServer.StartAsync(fake, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [server.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromSeconds(30),
            ConnectTimeout = TimeSpan.FromSeconds(30),
        });
        var came = await Assert.ThrowsAnyAsync<HarmonyException>(() => client.PutAsync(Bytes("a"), Bytes("1")));
        Assert.Equal(failure.MayHaveHappened, came.MayHaveHappened);
        Assert.Equal(failure.IsTransient, came.IsTransient);
        Assert.IsType(failure.GetType(), came);
    }

    public static TheoryData<HarmonyException> Failures() =>
    [
        new RequestTimeoutException("no leader"),
        new OutcomeUnknownException("the leader fell"),
        new TooManyRequestsException("too many"),
        new DiskSpaceException("full"),
        new CorruptClusterException("an alarm"),
        new CompactedRevisionException(1, 2),
        new FutureRevisionException(3, 2),
        new LeaseException(LeaseRefusal.NotFound, "gone"),
        new MembershipException(MembershipRefusal.BadTransferTarget, "no voter"),
        new MembershipException(MembershipRefusal.TransferTimedOut, "it took too long"),
        new InvalidRequestException(InvalidRequestReason.DuplicateKey, "twice"),
    ];
}
