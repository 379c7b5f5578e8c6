using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>The client, when the node that it asks first, or every node, knows no leader.</summary>
public sealed class LeaderlessClientTests : ServerFixture
{
    private const int TestTimeoutMilliseconds = 60_000;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("a");

    private readonly FakeDatabase _isolated = new() { Leader = 0, Wait = token => Task.Delay(Timeout.Infinite, token) };

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Calls_FirstNodeIsCutOff_GoToTheNext()
    {
        await using var isolated = await ServeIsolatedAsync();
        foreach (var call in (Func<EtcdClient, Task>[])
        [
            client => client.PutAsync(new Wire.PutRequest { Key = Key }),
            client => client.RangeAsync(new Wire.RangeRequest { Key = Key }),
            client => client.TxnAsync(new Wire.TxnRequest
            {
                Success = { new RequestOp { RequestRange = new Wire.RangeRequest { Key = Key } } },
            }),
            client => client.LeaseLeasesAsync(new LeaseLeasesRequest()),
            client => client.LeaseKeepAliveAsync(new LeaseKeepAliveRequest { ID = 5 }),
        ])
        {
            using var client = ClientOf(WaitLimit, isolated, Server);
            await call(client);
            Assert.Equal(Server.Url, client.Current);
        }

        Assert.Equal(0, _isolated.Requests);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Calls_ThatNeedNoLeader_AreAnsweredByANodeThatIsCutOff()
    {
        _isolated.Wait = _ => Task.CompletedTask;
        await using var isolated = await ServeIsolatedAsync();
        using var client = ClientOf(WaitLimit, isolated, Server);
        var read = new Wire.RangeRequest { Key = Key, Serializable = true };
        await client.RangeAsync(read);
        await client.TxnAsync(new Wire.TxnRequest { Success = { new RequestOp { RequestRange = read } } });
        await client.MemberListAsync(new MemberListRequest());
        await client.StatusAsync();
        await client.AlarmAsync(new AlarmRequest());
        Assert.Equal(isolated.Url, client.Current);
        Assert.Equal((2, 0), (_isolated.Requests, Database.Requests));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Put_NoLeaderBeforeTheDeadline_NothingHappened()
    {
        await using var isolated = await ServeIsolatedAsync();
        using var client = ClientOf(TimeSpan.FromSeconds(1), isolated);
        EtcdException failed;
        do
        {
            // On a machine that stalls for a moment one may be in flight at the deadline.
            failed = await Assert.ThrowsAsync<EtcdException>(() => client.PutAsync(new Wire.PutRequest { Key = Key }));
        }
        while (failed.StatusCode == GrpcStatusCode.DeadlineExceeded);

        Assert.Equal(
            (GrpcStatusCode.Unavailable, "etcdserver: no leader", false),
            (failed.StatusCode, failed.Detail, failed.MayHaveHappened));
        Assert.Equal(0, _isolated.Requests);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task PutAndWatch_DuringAnElection_WaitForItsEnd()
    {
        Database.Leader = 0;
        Database.Watch = (_, cancellation) => ForeverAsync(cancellation);
        using var client = ClientOf(WaitLimit, Server, Server);
        var put = client.PutAsync(new Wire.PutRequest { Key = Key });
        using var end = new CancellationTokenSource();
        await using var watch = client.WatchAsync(new WatchCreateRequest { Key = Key }, end.Token)
            .GetAsyncEnumerator(end.Token);
        var created = watch.MoveNextAsync().AsTask();
        await UntilAsync(() => Database.Looks >= 10);
        Assert.False(put.IsCompleted || created.IsCompleted);
        Database.Leader = 7;
        await put;
        Assert.True(await created);
        await end.CancelAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Put_CallersMemoryIsUsedAgainDuringAnElection_WritesWhatItWasGiven()
    {
        Database.Leader = 0;
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        var key = "key"u8.ToArray();
        var value = "value"u8.ToArray();
        var put = client.PutAsync(new HarmonyDB.Client.PutRequest(key, value));
        await UntilAsync(() => Database.Looks >= 10);
        key.AsSpan().Fill((byte)'x');
        value.AsSpan().Fill((byte)'x');
        Database.Leader = 7;
        await put;
        var written = await Database.RangeAsync(new HarmonyDB.Client.RangeRequest("key"u8.ToArray()));
        Assert.Equal("value"u8.ToArray(), written.KeyValues.Single().Value.ToArray());
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Puts_ClientIsDisposedOfDuringAnElection_SayWhy()
    {
        // Most of them are between two attempts at any time.
        Database.Leader = 0;
        var client = ClientOf(WaitLimit, Server);
        var puts = Enumerable.Range(0, 20).Select(_ => client.PutAsync(new Wire.PutRequest { Key = Key })).ToList();
        await UntilAsync(() => Database.Looks >= 100);
        client.Dispose();
        foreach (var put in puts)
        {
            var failed = await Assert.ThrowsAsync<EtcdException>(() => put);
            Assert.Equal((GrpcStatusCode.Cancelled, "the client was disposed of"), (failed.StatusCode, failed.Detail));
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Watch_ItsNodeIsCutOff_GoesOnElsewhere()
    {
        _isolated.Leader = 7;
        _isolated.Watch = (_, cancellation) => ForeverAsync(cancellation);
        var elsewhere = new TaskCompletionSource();
        Database.Watch = (_, cancellation) =>
        {
            elsewhere.TrySetResult();
            return ForeverAsync(cancellation);
        };
        await using var isolated = await ServeIsolatedAsync();
        using var client = ClientOf(WaitLimit, isolated, Server);
        using var end = new CancellationTokenSource();
        await using var watch = client.WatchAsync(new WatchCreateRequest { Key = Key }, end.Token)
            .GetAsyncEnumerator(end.Token);
        Assert.True(await watch.MoveNextAsync());
        _isolated.Leader = 0;
        var next = watch.MoveNextAsync().AsTask();
        await elsewhere.Task.WaitAsync(WaitLimit);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    private static EtcdClient ClientOf(TimeSpan timeout, params HarmonyServer[] servers) =>
        new(new EtcdClientOptions
        {
            UseSession = false,
            Endpoints = [.. servers.Select(server => server.Endpoint.ToString())],
            RequestTimeout = timeout,
            ConnectTimeout = WaitLimit,
        });

    private static async IAsyncEnumerable<HarmonyDB.Client.WatchResponse> ForeverAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new HarmonyDB.Client.WatchResponse(default, []) { IsCreated = true };
        await Task.Delay(Timeout.Infinite, cancellationToken);
    }

    private Task<HarmonyServer> ServeIsolatedAsync() =>
        HarmonyServer.StartAsync(
            _isolated, new HarmonyServerOptions { Port = 0, NoLeaderTimeout = TimeSpan.FromMilliseconds(100) });
}
