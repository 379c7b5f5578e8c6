using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// Calls that last: both directions at their own pace, their ends, and their limits, with the project's own client.
/// </summary>
public sealed class RpcStreamTests : IAsyncLifetime
{
    private const string Path = "/etcdserverpb.Watch/Watch";
    private const string OneWayPath = "/etcdserverpb.Maintenance/Snapshot";

    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false })
    { Timeout = Timeout.InfiniteTimeSpan };
    private readonly CancellationTokenSource _deadline = new(WaitLimit);
    private HarmonyServer? _server;

    /// <summary>What the server does with a stream; an echo unless a test says otherwise.</summary>
    private Func<RpcStream<WatchRequest, WatchResponse>, Task> Handler { get; set; } = EchoAsync;

    public async Task InitializeAsync()
    {
        var methods = new RpcMethodTable(
            RpcReflection.Descriptor.Services,
            [
                new StreamingMethod<WatchRequest, WatchResponse>(Path, WatchRequest.Parser, stream => Handler(stream)),
                new ServerStreamingMethod<SnapshotRequest, SnapshotResponse>(
                    OneWayPath, SnapshotRequest.Parser, CountDownAsync),
            ]);
        var options =
            new HarmonyServerOptions { Port = 0, MaxStreams = 2, MaxRequestBytes = 1024, StopTimeout = WaitLimit };
        _server = await HarmonyServer.StartAsync(new FakeDatabase(), methods, options, default);
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _server!.DisposeAsync();
        _deadline.Dispose();
    }

    [Fact]
    public async Task Messages_BothWays_ComeInOrderWhileTheCallLasts()
    {
        using var stream = await OpenAsync();
        for (var i = 1; i <= 200; i++)
        {
            await stream.WriteAsync(Message(i));
            Assert.Equal(i, (await ReadAsync(stream))!.WatchId);
        }

        await stream.CompleteWritingAsync();
        Assert.Null(await ReadAsync(stream));
    }

    [Fact]
    public async Task OneMessageIn_AnyNumberOut()
    {
        using var stream = await new GrpcTransport(_http, int.MaxValue).OpenAsync<SnapshotRequest, SnapshotResponse>(
            _server!.Url, OneWayPath, SnapshotResponse.Parser, WaitLimit, _deadline.Token, new SnapshotRequest());
        for (var i = 3; i > 0; i--)
        {
            Assert.Equal((ulong)i, (await stream.ReadAsync(_deadline.Token))!.RemainingBytes);
        }

        Assert.Null(await stream.ReadAsync(_deadline.Token));
    }

    [Fact]
    public async Task StatusAfterMessages_ComesAfterThem()
    {
        Handler = async stream =>
        {
            await stream.WriteAsync(new WatchResponse { WatchId = 5 });
            throw new GrpcStatusException(GrpcStatusCode.OutOfRange, "gone: 100 % of it");
        };
        using var stream = await OpenAsync();
        Assert.Equal(5, (await ReadAsync(stream))!.WatchId);
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));
        Assert.Equal(GrpcStatusCode.OutOfRange, exception.StatusCode);
        Assert.Equal("gone: 100 % of it", exception.Detail);
    }

    [Fact]
    public async Task CallerThatGoes_CancelsTheHandler()
    {
        var cancelled = new TaskCompletionSource();
        Handler = async stream =>
        {
            // Never unregistered: the call can end before this callback has its turn.
            stream.Cancellation.Register(cancelled.SetResult);
            await EchoAsync(stream);
        };
        (await OpenAsync()).Dispose();
        await cancelled.Task.WaitAsync(WaitLimit);
    }

    [Fact]
    public async Task ServerThatStops_EndsStreamsAtOnceWithUnavailable()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Message(1));
        await ReadAsync(stream);
        var stopping = _server!.StopAsync();
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));

        // With which words is a matter of time: the connection may end before its last frames are read. RpcInvokerTests
        // has them.
        Assert.Equal(GrpcStatusCode.Unavailable, exception.StatusCode);
        await stopping.WaitAsync(WaitLimit / 2);
    }

    [Fact]
    public async Task DeadlineOfAStream_IsDeadlineExceeded()
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(_server!.Url, Path))
        {
            Version = System.Net.HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([]),
        };
        Handler = stream => Task.Delay(Timeout.Infinite, stream.Cancellation);
        request.Content.Headers.ContentType = new("application/grpc");
        request.Headers.Add(GrpcTimeout.Header, "5m");
        using var response = await _http.SendAsync(request, _deadline.Token);
        Assert.Equal(GrpcStatusCode.DeadlineExceeded, ServerFixture.StatusOf(response).Code);
    }

    [Fact]
    public async Task S2_StreamThatIsNotRead_HoldsBackItsWriterAndNobodyElse()
    {
        const int Messages = 10_000;
        var written = 0;
        Handler = async stream =>
        {
            if ((await stream.ReadAsync())!.CancelRequest.WatchId == 1)
            {
                var large = new WatchResponse { CancelReason = new string('x', 64 * 1024) };
                for (; written < Messages; Interlocked.Increment(ref written))
                {
                    await stream.WriteAsync(large);
                }
            }

            await EchoAsync(stream);
        };
        using var stalled = await OpenAsync();
        await stalled.WriteAsync(Message(1));
        using var live = await OpenAsync();
        await live.WriteAsync(Message(0));
        for (var i = 1; i <= 300; i++)
        {
            await live.WriteAsync(Message(i));
            Assert.Equal(i, (await ReadAsync(live))!.WatchId);
        }

        Assert.InRange(Volatile.Read(ref written), 0, Messages / 2);
    }

    [Fact]
    public async Task S6_StreamsOverTheLimit_AreRefusedAndPlacesComeBack()
    {
        using var first = await OpenAsync();
        await first.WriteAsync(Message(1));
        await ReadAsync(first);
        using (var second = await OpenAsync())
        {
            await second.WriteAsync(Message(1));
            await ReadAsync(second);
            using var third = await OpenAsync();
            var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(third));
            Assert.Equal(GrpcStatusCode.ResourceExhausted, exception.StatusCode);
            await second.CompleteWritingAsync();
            Assert.Null(await ReadAsync(second));
        }

        using var again = await OpenAsync();
        await again.WriteAsync(Message(7));
        Assert.Equal(7, (await ReadAsync(again))!.WatchId);
    }

    [Fact]
    public async Task MessageOverTheLimit_EndsTheStream()
    {
        using var stream = await OpenAsync();
        var writing = stream.WriteAsync(new WatchRequest
        {
            CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFrom(new byte[600 * 1024]) },
        });
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));

        // Whether the rest of the message left before the refusal came is a matter of time.
        await Record.ExceptionAsync(writing.AsTask);
        Assert.Equal(GrpcStatusCode.ResourceExhausted, exception.StatusCode);
    }

    private static WatchRequest Message(long id) => new() { CancelRequest = new WatchCancelRequest { WatchId = id } };

    private static async Task EchoAsync(RpcStream<WatchRequest, WatchResponse> stream)
    {
        while (await stream.ReadAsync() is { } request)
        {
            await stream.WriteAsync(new WatchResponse { WatchId = request.CancelRequest?.WatchId ?? 0 });
        }
    }

    private static async Task CountDownAsync(
        SnapshotRequest request, RpcStream<SnapshotRequest, SnapshotResponse> stream)
    {
        for (var i = 3UL; i > 0; i--)
        {
            await stream.WriteAsync(new SnapshotResponse { RemainingBytes = i });
        }
    }

    private Task<EtcdStream<WatchRequest, WatchResponse>> OpenAsync() => new GrpcTransport(_http, int.MaxValue)
        .OpenAsync<WatchRequest, WatchResponse>(_server!.Url, Path, WatchResponse.Parser, WaitLimit, _deadline.Token);

    private Task<WatchResponse?> ReadAsync(EtcdStream<WatchRequest, WatchResponse> stream) =>
        stream.ReadAsync(_deadline.Token).AsTask();
}
