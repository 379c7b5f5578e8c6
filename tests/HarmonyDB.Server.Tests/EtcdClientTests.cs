using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>Each method that is served, through the client, and the client's choice of nodes.</summary>
public sealed class EtcdClientTests : ServerFixture
{
    [Fact]
    public async Task Put_NewKey_IsReadBackWithItsRevisions()
    {
        var put = await PutAsync("fruit", "apple");
        Assert.Equal(2, put.Header.Revision);
        Assert.Equal(0xC1UL, put.Header.ClusterId);
        Assert.Equal(7UL, put.Header.MemberId);
        Assert.Equal(3UL, put.Header.RaftTerm);
        Assert.Null(put.PrevKv);

        var range = await Client.RangeAsync(new Wire.RangeRequest { Key = Text("fruit") });
        var found = Assert.Single(range.Kvs);
        Assert.Equal("fruit", found.Key.ToStringUtf8());
        Assert.Equal("apple", found.Value.ToStringUtf8());
        Assert.Equal((2, 2, 1, 0), (found.CreateRevision, found.ModRevision, found.Version, found.Lease));
        Assert.Equal(1, range.Count);
        Assert.False(range.More);
        Assert.False(Database.LastRange!.Serializable);
    }

    [Fact]
    public async Task Put_WithTlsToANodeWithout_SaysWhatToUse()
    {
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [$"https://{Server.Endpoint}"],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        var refused = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new Wire.PutRequest { Key = Text("fruit") }));
        Assert.Contains("speaks clear text there: use http://", refused.Message, StringComparison.Ordinal);
        Assert.False(refused.MayHaveHappened);
        Assert.Equal(0, Database.Requests);
    }

    [Fact]
    public async Task Put_PrevKv_ReturnsWhatWasThere()
    {
        await PutAsync("fruit", "apple");
        var second = await Client.PutAsync(
            new Wire.PutRequest { Key = Text("fruit"), Value = Text("pear"), PrevKv = true });
        Assert.Equal("apple", second.PrevKv.Value.ToStringUtf8());
        Assert.Equal(1, second.PrevKv.Version);
    }

    [Fact]
    public async Task Range_EachOption_ReachesTheDatabase()
    {
        foreach (var name in (string[])["a1", "a2", "a3", "b1"])
        {
            await PutAsync(name, "value of " + name);
        }

        var prefix = new Wire.RangeRequest { Key = Text("a"), RangeEnd = Text("b") };
        var limited = await Client.RangeAsync(new Wire.RangeRequest(prefix) { Limit = 2, Serializable = true });
        Assert.Equal(["a1", "a2"], limited.Kvs.Select(keyValue => keyValue.Key.ToStringUtf8()));
        Assert.True(limited.More);
        Assert.Equal(3, limited.Count);
        Assert.True(Database.LastRange!.Serializable);

        var keys = await Client.RangeAsync(new Wire.RangeRequest(prefix) { KeysOnly = true });
        Assert.All(keys.Kvs, keyValue => Assert.True(keyValue.Value.IsEmpty));
        Assert.Equal(3, keys.Kvs.Count);

        var count = await Client.RangeAsync(
            new Wire.RangeRequest { Key = Text("\0"), RangeEnd = Text("\0"), CountOnly = true });
        Assert.Equal(4, count.Count);
        Assert.Empty(count.Kvs);

        var ascending = await Client.RangeAsync(
            new Wire.RangeRequest(prefix) { SortOrder = Wire.RangeRequest.Types.SortOrder.Ascend });
        Assert.Equal(["a1", "a2", "a3"], ascending.Kvs.Select(keyValue => keyValue.Key.ToStringUtf8()));
    }

    [Fact]
    public async Task DeleteRange_Prefix_DeletesAndReturnsAskedForKeys()
    {
        await PutAsync("a1", "x");
        await PutAsync("a2", "y");
        await PutAsync("b1", "z");
        var deleted = await Client.DeleteRangeAsync(
            new Wire.DeleteRangeRequest { Key = Text("a"), RangeEnd = Text("b"), PrevKv = true });
        Assert.Equal(2, deleted.Deleted);
        Assert.Equal(["x", "y"], deleted.PrevKvs.Select(keyValue => keyValue.Value.ToStringUtf8()));
        var rest = await Client.RangeAsync(
            new Wire.RangeRequest { Key = Text("\0"), RangeEnd = Text("\0"), CountOnly = true });
        Assert.Equal(1, rest.Count);
    }

    [Fact]
    public async Task MemberList_Members_CarryAddressesAndNoRevision()
    {
        await PutAsync("a", "x");
        var local = await Client.MemberListAsync(new MemberListRequest());
        Assert.Equal(1, Database.Requests);
        Assert.Equal(0, local.Header.Revision);
        Assert.Equal(
            [(7UL, "n1", false), (8UL, "n2", true)],
            local.Members.Select(member => (member.ID, member.Name, member.IsLearner)));
        Assert.Equal("http://127.0.0.1:2379", Assert.Single(local.Members[0].ClientURLs));
        Assert.Equal("tcp://127.0.0.1:4053", Assert.Single(local.Members[0].PeerURLs));

        await Client.MemberListAsync(new MemberListRequest { Linearizable = true });
        Assert.Equal(2, Database.Requests);
    }

    [Fact]
    public async Task Status_Node_TellsIndexesAndSizes()
    {
        var status = await Client.StatusAsync(Server.Url);
        Assert.Equal("3.5.30", status.Version);
        Assert.Equal((8192, 4096), (status.DbSize, status.DbSizeInUse));
        Assert.Equal(
            (7UL, 12UL, 3UL, 10UL), (status.Leader, status.RaftIndex, status.RaftTerm, status.RaftAppliedIndex));
        Assert.Empty(status.Errors);
        Assert.False(status.IsLearner);

        Database.Leader = 0;
        Assert.Equal("etcdserver: no leader", Assert.Single((await Client.StatusAsync(Server.Url)).Errors));
    }

    [Fact]
    public async Task Put_ValueOfAMebibyte_SurvivesTheWay()
    {
        var value = new byte[1024 * 1024];
        new Random(20).NextBytes(value);
        await Client.PutAsync(new Wire.PutRequest { Key = Text("large"), Value = ByteString.CopyFrom(value) });
        var found = await Client.RangeAsync(new Wire.RangeRequest { Key = Text("large") });
        Assert.Equal(value, found.Kvs[0].Value.ToByteArray());
    }

    [Fact]
    public async Task Put_FarOverTheLimit_IsRefusedWhileItIsStillBeingSent()
    {
        var huge = new Wire.PutRequest { Key = Text("huge"), Value = ByteString.CopyFrom(new byte[8 * 1024 * 1024]) };
        for (var i = 0; i < 10; i++)
        {
            var failed = await Assert.ThrowsAsync<EtcdException>(() => Client.PutAsync(huge));
            Assert.Equal(
                (
                    GrpcStatusCode.ResourceExhausted,
                    $"grpc: received message larger than max ({huge.CalculateSize()} vs. 2097152)",
                    false),
                (failed.StatusCode, failed.Detail, failed.MayHaveHappened));
        }

        Assert.Equal(0, Database.Requests);
        await PutAsync("small", "x");
    }

    [Fact]
    public async Task Health_LinearizableReadFails_TellsTheReason()
    {
        Assert.Equal(new NodeHealth(Server.Url, true, ""), await Client.HealthAsync(Server.Url));
        Database.Failure = new RequestTimeoutException("no leader is known");
        Assert.Equal(new NodeHealth(Server.Url, false, "no leader is known"), await Client.HealthAsync(Server.Url));
    }

    [Fact]
    public async Task Calls_FirstEndpointIsDown_GoToTheNext()
    {
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [ClosedEndpoint(), Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await client.PutAsync(new Wire.PutRequest { Key = Text("a"), Value = Text("x") });
        Assert.Single((await client.RangeAsync(new Wire.RangeRequest { Key = Text("a") })).Kvs);
        Assert.Equal(2, Database.Requests);
    }

    [Fact]
    public async Task Calls_NoEndpointIsUp_NothingHappened()
    {
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [ClosedEndpoint(), ClosedEndpoint()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new Wire.PutRequest { Key = Text("a") }));
        Assert.Equal(GrpcStatusCode.Unavailable, failed.StatusCode);
        Assert.False(failed.MayHaveHappened);
        Assert.False((await client.HealthAsync(client.Endpoints[0])).Healthy);
    }

    [Fact]
    public async Task Put_OutcomeUnknown_IsNotSentAgain()
    {
        Database.Failure = new OutcomeUnknownException("the leader fell");
        using var client = TwiceTheSameServer();
        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new Wire.PutRequest { Key = Text("a") }));
        Assert.True(failed.MayHaveHappened);
        Assert.Equal(1, Database.Requests);
    }

    [Fact]
    public async Task Range_OutcomeUnknown_AsksTheNextNode()
    {
        Database.Failure = new OutcomeUnknownException("the leader fell");
        using var client = TwiceTheSameServer();
        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => client.RangeAsync(new Wire.RangeRequest { Key = Text("a") }));
        Assert.False(failed.MayHaveHappened);
        Assert.Equal(2, Database.Requests);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Txn_OutcomeUnknown_AsksTheNextNodeIfItOnlyReads(bool writes)
    {
        Database.Failure = new OutcomeUnknownException("the leader fell");
        using var client = TwiceTheSameServer();
        var inner = new Wire.TxnRequest
        {
            Success = { new RequestOp { RequestRange = new Wire.RangeRequest { Key = Text("a") } } },
        };
        if (writes)
        {
            inner.Failure.Add(new RequestOp { RequestPut = new Wire.PutRequest { Key = Text("a") } });
        }

        var failed = await Assert.ThrowsAsync<EtcdException>(
            () => client.TxnAsync(new Wire.TxnRequest { Success = { new RequestOp { RequestTxn = inner } } }));
        Assert.Equal((writes, writes ? 1 : 2), (failed.MayHaveHappened, Database.Requests));
    }

    [Fact]
    public async Task Put_DeadlinePasses_OutcomeIsOpenAndTheDatabaseIsTold()
    {
        var told = new TaskCompletionSource();
        Database.Wait = async token =>
        {
            // Never unregistered: the call can end before this callback has its turn.
            token.Register(() => told.TrySetResult());
            await Task.Delay(Timeout.Infinite, token);
        };
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromMilliseconds(200),
            ConnectTimeout = WaitLimit,
        });
        do
        {
            // On a slow machine the first may spend all its time on the connection.
            var failed = await Assert.ThrowsAsync<EtcdException>(
                () => client.PutAsync(new Wire.PutRequest { Key = Text("a") }));
            Assert.Equal(GrpcStatusCode.DeadlineExceeded, failed.StatusCode);
            Assert.True(failed.MayHaveHappened || Database.Requests == 0);
        }
        while (Database.Requests == 0);

        await told.Task.WaitAsync(WaitLimit);
    }

    [Fact]
    public async Task Put_ClientIsDisposedOf_OutcomeIsOpenAndNoOtherNodeIsAsked()
    {
        Database.Wait = token => Task.Delay(Timeout.Infinite, token);
        var client = TwiceTheSameServer();
        var put = client.PutAsync(new Wire.PutRequest { Key = Text("a") });
        await UntilAsync(() => Database.Requests == 1);
        client.Dispose();
        var failed = await Assert.ThrowsAsync<EtcdException>(() => put);
        Assert.Equal((GrpcStatusCode.Cancelled, true), (failed.StatusCode, failed.MayHaveHappened));
        Assert.Equal(1, Database.Requests);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Put_FirstEndpointTakesNoConnection_AsksTheNextNode()
    {
        // With one connection that is never accepted, its queue is full, and the OS accepts no further ones.
        using var busy = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        busy.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        busy.Listen(0);
        using var first = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await first.ConnectAsync(busy.LocalEndPoint!);
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [busy.LocalEndPoint!.ToString()!, Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = TimeSpan.FromMilliseconds(500),
        });

        // Connected before: on a machine that stalls for a moment that is too little for a node that is there, too.
        var attempts = 0;
        while (await Record.ExceptionAsync(() => client.StatusAsync(Server.Url)) is not null)
        {
            Assert.True(++attempts < 20, "A node that is there never takes the connection.");
        }

        await client.PutAsync(new Wire.PutRequest { Key = Text("a") });
        Assert.Equal(1, Database.Requests);

        var alone = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [busy.LocalEndPoint.ToString()!],
            RequestTimeout = TimeSpan.FromMilliseconds(200),
            ConnectTimeout = WaitLimit,
        });
        Assert.False(
            (await Assert.ThrowsAsync<EtcdException>(() => alone.PutAsync(new Wire.PutRequest { Key = Text("a") })))
                .MayHaveHappened);
        alone.Dispose();
    }

    [Fact]
    public async Task Put_EachWithATimeoutOfItsOwn_LearnsFromTheOneBeforeThatANodeIsGone()
    {
        using var busy = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        busy.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        busy.Listen(0);
        using var first = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await first.ConnectAsync(busy.LocalEndPoint!);
        using var client = new EtcdClient(new EtcdClientOptions
        {
            UseSession = false,
            Endpoints = [busy.LocalEndPoint!.ToString()!, Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await Assert.ThrowsAsync<EtcdException>(
            () => client.WithTimeout(TimeSpan.FromMilliseconds(100)).PutAsync(new Wire.PutRequest { Key = Text("a") }));
        Assert.Equal(Server.Url, client.Current);
        await client.WithTimeout(WaitLimit).PutAsync(new Wire.PutRequest { Key = Text("a") });
        Assert.Equal(1, Database.Requests);
    }

    [Fact]
    public async Task Put_WatchesTakeAllStreamsOfTheConnection_GoesOverAnother()
    {
        Database.Watch = (_, cancellation) => ForeverAsync(cancellation);
        await using var narrow = await HarmonyServer.StartAsync(
            Database, new HarmonyServerOptions { Port = 0, MaxStreamsPerConnection = 2 });
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [narrow.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await using var first = client.WatchAsync(new WatchCreateRequest { Key = Text("a") }).GetAsyncEnumerator();
        await using var second = client.WatchAsync(new WatchCreateRequest { Key = Text("b") }).GetAsyncEnumerator();
        Assert.True(await first.MoveNextAsync() && await second.MoveNextAsync());
        await client.PutAsync(new Wire.PutRequest { Key = Text("a") });
    }

    [Fact]
    public async Task Watch_ClientIsDisposedOf_EndsAtOnceAndSaysWhy()
    {
        Database.Watch = (_, cancellation) => ForeverAsync(cancellation);
        var client = TwiceTheSameServer();
        await using var watch = client.WatchAsync(new WatchCreateRequest { Key = Text("a") }).GetAsyncEnumerator();
        await using var derived =
            client.WithTimeout(WaitLimit).WatchAsync(new WatchCreateRequest { Key = Text("a") }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync() && await derived.MoveNextAsync());
        var waiting = new[] { watch.MoveNextAsync().AsTask(), derived.MoveNextAsync().AsTask() };
        client.Dispose();
        foreach (var next in waiting)
        {
            var failed = await Assert.ThrowsAsync<EtcdException>(() => next.WaitAsync(WaitLimit));
            Assert.Equal((GrpcStatusCode.Cancelled, "the client was disposed of"), (failed.StatusCode, failed.Detail));
        }
    }

    [Fact]
    public async Task Put_CallerCancels_ThrowsAsCancelled()
    {
        Database.Wait = token => Task.Delay(Timeout.Infinite, token);
        using var cancel = new CancellationTokenSource();
        var put = Client.PutAsync(new Wire.PutRequest { Key = Text("a") }, cancel.Token);
        await UntilAsync(() => Database.Requests == 1);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => put);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Watch_NodeVanishesWithoutAWord_GoesOnElsewhere()
    {
        var opened = 0;
        var again = new TaskCompletionSource();
        Database.Watch = (_, cancellation) =>
        {
            if (Interlocked.Increment(ref opened) == 2)
            {
                again.SetResult();
            }

            return ForeverAsync(cancellation);
        };
        using var relay = new SilentRelay(Server.Endpoint);
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [relay.Endpoint, Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
            KeepAliveTimeout = TimeSpan.FromSeconds(1),
        });
        using var end = new CancellationTokenSource();
        await using var watch = client.WatchAsync(new WatchCreateRequest { Key = Text("a") }, end.Token)
            .GetAsyncEnumerator(end.Token);
        Assert.True(await watch.MoveNextAsync());
        relay.FallSilent();
        var next = watch.MoveNextAsync().AsTask();
        await again.Task.WaitAsync(WaitLimit);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    [Theory]
    [InlineData("")]
    [InlineData("ftp://127.0.0.1:2379")]
    [InlineData("127.0.0.1:2379/path")]
    [InlineData("127.0.0.1:port")]
    public void Constructor_NoSuchEndpoint_IsRefused(string endpoint)
        => Assert.Throws<ArgumentException>(() => new EtcdClient(new EtcdClientOptions { Endpoints = [endpoint] }));

    private static async IAsyncEnumerable<HarmonyDB.Client.WatchResponse> ForeverAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new HarmonyDB.Client.WatchResponse(default, []) { IsCreated = true };
        await Task.Delay(Timeout.Infinite, cancellationToken);
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>A port that was free a moment ago.</summary>
    private static string ClosedEndpoint()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket.LocalEndPoint!.ToString()!.Replace("[::ffff:127.0.0.1]", "127.0.0.1", StringComparison.Ordinal);
    }

    private EtcdClient TwiceTheSameServer() =>
        new(new EtcdClientOptions
        {
            UseSession = false,
            Endpoints = [$"127.0.0.1:{Server.Endpoint.Port}", $"http://127.0.0.1:{Server.Endpoint.Port}"],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });

    private Task<PutResponse> PutAsync(string key, string value) =>
        Client.PutAsync(new Wire.PutRequest { Key = Text(key), Value = Text(value) });
}
