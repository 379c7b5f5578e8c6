using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>What streams of watches take of a node, and when they give it back.</summary>
[Trait("Speed", "Slow")]
public sealed class WatchStreamTests : ServerFixture
{
    // A caller takes 64 KiB without reading.
    private const int PartBytes = 60 * 1024;

    private readonly TaskCompletionSource _happens = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ends = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false })
    { Timeout = Timeout.InfiniteTimeSpan };

    // Watches that have the first part of the revision, and those that asked for the second.
    private volatile int _begun;
    private volatile int _gathered;
    private volatile int _over;
    private int _eventsOfPart = 1;

    [Fact]
    public async Task LastWatchIsCancelledWithTheLastWord_EndsTheStream()
    {
        Database.Watch = (_, cancellation) => CreatedAsync(cancellation);
        using var stream = await OpenAsync(Server);
        await stream.WriteAsync(Create("a"));
        Assert.True((await ReadAsync(stream))!.Created);
        await stream.WriteAsync(new Wire.WatchRequest { CancelRequest = new Wire.WatchCancelRequest() });
        await stream.CompleteWritingAsync();
        Assert.True((await ReadAsync(stream))!.Canceled);
        Assert.Null(await ReadAsync(stream));
    }

    [Theory]
    [InlineData(WholeRevisions.Max + 1, 1, WholeRevisions.Max)]
    [InlineData(1, 2, 1)]
    public async Task S1_LargeRevision_CallersTakeNoFragments_IsGatheredForAFewAtATime(
        int streams, int watchesOfEach, int atATime)
    {
        Database.Watch = TellInPartsAsync;
        var callers = await WatchAsync(Server, streams, watchesOfEach);
        _happens.SetResult();
        await UntilAsync(() => _begun == streams * watchesOfEach && _gathered >= atATime);

        // A caller that does not wait has requested more by the end of this.
        await Client.StatusAsync(Server.Url);
        Assert.Equal(atATime, _gathered);
        _ends.SetResult();

        // All at once: a watch that waits for a slot gets it when another has finished reading.
        await Task.WhenAll(callers.Select(async caller =>
        {
            for (var i = 0; i < watchesOfEach; i++)
            {
                Assert.Equal(
                    (2, false), await ReadAsync(caller) is { } whole ? (whole.Events.Count, whole.Fragment) : default);
            }
        }));
    }

    [Fact]
    public async Task S1_LargeRevision_WaitsForAPlace_OtherWatchesOfTheStreamGoOn()
    {
        Database.Watch = (request, cancellation) =>
            request.Key.Span[0] == 'a' ? TellInPartsAsync(request, cancellation) : CreatedAsync(cancellation);
        await WatchAsync(Server, WholeRevisions.Max, 1);
        _happens.SetResult();
        await UntilAsync(() => _gathered == WholeRevisions.Max);
        var last = Assert.Single(await WatchAsync(Server, 1, 1));
        await UntilAsync(() => _begun == WholeRevisions.Max + 1);
        await Client.StatusAsync(Server.Url);
        await last.WriteAsync(Create("b"));
        Assert.True((await ReadAsync(last))!.Created);
    }

    [Fact]
    public async Task S1_LargeRevision_WaitsForTheTurnOfItsStream_LeavesThePlaceToOthers()
    {
        var fragmentsEnd = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Database.Watch = (request, cancellation) =>
            TellInPartsAsync(request, request.Key.Span[0] == 'a' ? _ends.Task : fragmentsEnd.Task, cancellation);
        var first = await WatchAsync(Server, WholeRevisions.Max, 1);
        _happens.SetResult();
        await UntilAsync(() => _gathered == WholeRevisions.Max);
        var busy = await WatchAsync(Server, WholeRevisions.Max, 1);
        await UntilAsync(() => _begun == 2 * WholeRevisions.Max);
        var inFragments = Create("b");
        inFragments.CreateRequest.Fragment = true;
        foreach (var caller in busy)
        {
            await caller.WriteAsync(inFragments);
            Assert.True((await ReadAsync(caller))!.Created);
            Assert.True((await ReadAsync(caller))!.Fragment);
        }

        var last = await WatchAsync(Server, 1, 1);
        _ends.SetResult();
        foreach (var caller in first.Concat(last))
        {
            Assert.Equal(2, (await ReadAsync(caller))!.Events.Count);
        }

        fragmentsEnd.SetResult();
        foreach (var caller in busy)
        {
            Assert.Equal(
                [1, 2],
                new[] { await ReadAsync(caller), await ReadAsync(caller) }.Select(response => response!.Events.Count));
        }
    }

    [Fact]
    public async Task S1_LargeRevision_CallersTakeNothingOfIt_MakeRoomForOthers()
    {
        // As a whole it would have more time than this test.
        _eventsOfPart = 25;
        Database.Watch = TellInPartsAsync;
        _ends.SetResult();
        var methods = EtcdApi.CreateMethods(Database, new AnswerBudget(1), TimeSpan.FromSeconds(5));
        await using var server = await HarmonyServer.StartAsync(
            Database, methods, new HarmonyServerOptions { Port = 0 }, default);
        await WatchAsync(server, WholeRevisions.Max, 1);
        _happens.SetResult();
        await UntilAsync(() => _gathered == WholeRevisions.Max);
        var last = Assert.Single(await WatchAsync(server, 1, 1));
        Assert.Equal(2 * _eventsOfPart, (await ReadAsync(last))!.Events.Count);
    }

    [Fact]
    public async Task S1_LargeRevision_CallerTakesItTooSlowly_IsCutOff()
    {
        var wholes = new WholeRevisions(TimeSpan.FromMilliseconds(200));
        using var turn = new SemaphoreSlim(1, 1);
        var cutOff = new TaskCompletionSource();
        await using var parts = CreatedAsync(CancellationToken.None).GetAsyncEnumerator();
        Assert.True(await parts.MoveNextAsync());
        await wholes.EnterAsync(turn, CancellationToken.None);
        await wholes.SendAsync(1, parts, (_, _) => new ValueTask(cutOff.Task), () => cutOff.TrySetResult())
            .AsTask()
            .WaitAsync(WaitLimit);
    }

    [Fact]
    public async Task S2_LargeEvent_CallerTakesNothingOfIt_HasItLater()
    {
        // A large revision that is cut off shows that there was time.
        Database.Watch = (request, cancellation) =>
            SendLargeAsync(request, 10 * PartBytes, isFragment: request.Key.Span[0] == 'b', cancellation);
        _happens.SetResult();
        _ends.SetResult();
        var methods = EtcdApi.CreateMethods(Database, new AnswerBudget(1), TimeSpan.FromMilliseconds(100));
        await using var server = await HarmonyServer.StartAsync(
            Database, methods, new HarmonyServerOptions { Port = 0 }, default);
        var caller = Assert.Single(await WatchAsync(server, 1, 1));
        await UntilAsync(() => _begun == 1);
        using var other = await OpenAsync(server);
        await other.WriteAsync(Create("b"));
        await UntilAsync(() => _over == 1);
        Assert.Equal(10 * PartBytes, (await ReadAsync(caller))!.Events[0].Kv.Value.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task S2_LargeEvents_WaitForTheTurnOfAStreamThatNobodyReads_AreBounded(bool areFragments)
    {
        const int Watches = 10;
        Database.Watch = (request, cancellation) => SendLargeAsync(request, 16 << 20, areFragments, cancellation);
        var caller = Assert.Single(await WatchAsync(Server, 1, Watches));
        _happens.SetResult();
        await UntilAsync(() => _over == Watches);
        await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(caller));
    }

    [Fact]
    public async Task S2_LargeEvent_ThereIsNoRoom_StreamEndsWithTheReasonInstead()
    {
        Database.Watch = (request, cancellation) =>
            SendLargeAsync(request, 10 * PartBytes, isFragment: false, cancellation);
        _happens.SetResult();
        var watch = new StreamingMethod<Wire.WatchRequest, Wire.WatchResponse>(
            EtcdMethods.Watch, Wire.WatchRequest.Parser, async stream =>
            {
                await using var caller = new StreamCaller(() => { });
                var large = new LargeResponses(0, TimeSpan.FromDays(1));
                using var watches = new WatchStream(
                    Database, stream, new WholeRevisions(WaitLimit), large, new(1), caller);
                await watches.RunAsync();
            });
        var methods = new RpcMethodTable(Wire.RpcReflection.Descriptor.Services, [watch]);
        await using var server = await HarmonyServer.StartAsync(
            Database, methods, new HarmonyServerOptions { Port = 0 }, default);
        var told = Assert.Single(await WatchAsync(server, 1, 1));
        Assert.Equal(
            "etcdserver: too many large events wait for watchers",
            (await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(told))).Detail);
    }

    private static Wire.WatchRequest Create(string key) =>
        new() { CreateRequest = new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8(key) } };

    private static async Task<Wire.WatchResponse?> ReadAsync(
        EtcdStream<Wire.WatchRequest, Wire.WatchResponse> stream) =>
        await stream.ReadAsync().AsTask().WaitAsync(WaitLimit);

    private static async IAsyncEnumerable<WatchResponse> CreatedAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new WatchResponse(default, []) { IsCreated = true };
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }

    /// <summary>Opens streams with as many watches each, which are created when this returns.</summary>
    private async Task<List<EtcdStream<Wire.WatchRequest, Wire.WatchResponse>>> WatchAsync(
        HarmonyServer server, int streams, int watchesOfEach)
    {
        var callers = new List<EtcdStream<Wire.WatchRequest, Wire.WatchResponse>>();
        for (var i = 0; i < streams; i++)
        {
            callers.Add(await OpenAsync(server));
            for (var j = 0; j < watchesOfEach; j++)
            {
                await callers[i].WriteAsync(Create("a"));
                Assert.True((await ReadAsync(callers[i]))!.Created);
            }
        }

        return callers;
    }

    private IAsyncEnumerable<WatchResponse> TellInPartsAsync(
        WatchRequest request, CancellationToken cancellationToken) =>
        TellInPartsAsync(request, _ends.Task, cancellationToken);

    private async IAsyncEnumerable<WatchResponse> TellInPartsAsync(
        WatchRequest request, Task ends, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var put = new WatchEvent(WatchEventType.Put, new KeyValue(request.Key, new byte[PartBytes], 2, 2, 1, 0), null);
        var part = new WatchResponse(default, [.. Enumerable.Repeat(put, _eventsOfPart)]);
        yield return new WatchResponse(default, []) { IsCreated = true };
        await _happens.Task.WaitAsync(cancellationToken);
        Interlocked.Increment(ref _begun);
        yield return part with { IsFragment = true };
        Interlocked.Increment(ref _gathered);
        await ends.WaitAsync(cancellationToken);
        yield return part;
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }

    private async IAsyncEnumerable<WatchResponse> SendLargeAsync(
        WatchRequest request,
        int valueBytes,
        bool isFragment,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            yield return new WatchResponse(default, []) { IsCreated = true };
            await _happens.Task.WaitAsync(cancellationToken);
            var put = new WatchResponse(default,
            [
                new WatchEvent(WatchEventType.Put, new KeyValue(request.Key, new byte[valueBytes], 2, 2, 1, 0), null),
            ]);
            Interlocked.Increment(ref _begun);
            yield return put with { IsFragment = isFragment };
            await _ends.Task.WaitAsync(cancellationToken);
            yield return put;
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        }
        finally
        {
            Interlocked.Increment(ref _over);
        }
    }

    private async Task<EtcdStream<Wire.WatchRequest, Wire.WatchResponse>> OpenAsync(HarmonyServer server) =>
        await new GrpcTransport(_http, int.MaxValue).OpenAsync<Wire.WatchRequest, Wire.WatchResponse>(
            server.Url, EtcdMethods.Watch, Wire.WatchResponse.Parser, WaitLimit, default);
}
