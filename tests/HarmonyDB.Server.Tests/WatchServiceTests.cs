using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>The watches of a stream: requests, responses, their order, and how watches end.</summary>
public sealed class WatchServiceTests : ServerFixture
{
    private readonly Dictionary<string, Channel<WatchResponse>> _told = [];
    private readonly List<WatchRequest> _requests = [];
    private readonly List<string> _ended = [];
    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false })
    { Timeout = Timeout.InfiniteTimeSpan };

    [Fact]
    public async Task Create_SaysSo_AndPassesEverythingOn()
    {
        using var stream = await OpenAsync();
        var request = Create("k", watchId: 7);
        request.CreateRequest.RangeEnd = ByteString.CopyFromUtf8("l");
        request.CreateRequest.StartRevision = 9;
        request.CreateRequest.PrevKv = true;
        request.CreateRequest.ProgressNotify = true;
        request.CreateRequest.Filters.Add(Wire.WatchCreateRequest.Types.FilterType.Noput);
        await stream.WriteAsync(request);
        var created = await ReadAsync(stream);
        Assert.True(created.Created);
        Assert.Equal(7, created.WatchId);
        Assert.Equal(10, created.Header.Revision);
        var asked = Assert.Single(_requests);
        Assert.Equal(9, asked.StartRevision);
        Assert.True(asked.PreviousKeyValues && asked.ProgressNotify && asked.WithoutPuts && !asked.WithoutDeletes);
        Assert.Equal("l"u8.ToArray(), asked.RangeEnd.ToArray());
    }

    [Fact]
    public async Task Events_OfSeveralWatches_CarryTheirIds()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await stream.WriteAsync(Create("b"));
        Assert.Equal([0, 1], new[] { (await ReadAsync(stream)).WatchId, (await ReadAsync(stream)).WatchId }.Order());
        Tell("b", Events(12, "b"));
        var ofB = await ReadAsync(stream);
        Tell("a", Events(13, "a"));
        var ofA = await ReadAsync(stream);
        Assert.Equal(
            [(1L, 12L, "b"), (0L, 13L, "a")],
            new[] { ofB, ofA }.Select(r => (r.WatchId, r.Header.Revision, r.Events[0].Kv.Key.ToStringUtf8())));
    }

    [Fact]
    public async Task Cancel_IsAnsweredAfterTheLastEvent_AndEndsTheWatch()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        await stream.WriteAsync(new Wire.WatchRequest { CancelRequest = new Wire.WatchCancelRequest { WatchId = 77 } });
        await stream.WriteAsync(new Wire.WatchRequest { CancelRequest = new Wire.WatchCancelRequest() });
        var canceled = await ReadAsync(stream);
        Assert.True(canceled.Canceled);
        Assert.Equal(0, canceled.CompactRevision);
        Assert.Equal(["a"], _ended);
    }

    [Theory]
    [InlineData("b", "a", 0, "mvcc: watcher range is empty")]
    [InlineData("b", "a", 5, "mvcc: watcher range is empty")]
    [InlineData("a", "", 5, "mvcc: duplicate watch ID provided on the WatchStream")]
    public async Task Create_ThatCannotBe_IsCreatedAndCanceledAsInEtcd(string key, string end, long id, string reason)
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("x", watchId: 5));
        await ReadAsync(stream);
        var request = Create(key, id);
        request.CreateRequest.RangeEnd = ByteString.CopyFromUtf8(end);
        await stream.WriteAsync(request);
        var refused = await ReadAsync(stream);
        Assert.True(refused.Created && refused.Canceled);
        Assert.Equal((-1, reason), (refused.WatchId, refused.CancelReason));

        // It has taken no id.
        await stream.WriteAsync(Create("y"));
        Assert.Equal(0, (await ReadAsync(stream)).WatchId);
    }

    [Fact]
    public async Task S3_Compacted_CancelsThatWatchAlone()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        await ReadAsync(stream);
        _told["a"].Writer.Complete(new CompactedRevisionException(3, 8));
        var canceled = await ReadAsync(stream);
        Assert.Equal((0L, true, 8L), (canceled.WatchId, canceled.Canceled, canceled.CompactRevision));
        Tell("b", Events(12, "b"));
        Assert.Equal(1, (await ReadAsync(stream)).WatchId);
    }

    [Fact]
    public async Task Compacted_KeepsItsIdUntilItIsCanceled()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a", watchId: 1));
        await ReadAsync(stream);
        _told["a"].Writer.Complete(new CompactedRevisionException(3, 8));
        Assert.Equal(8, (await ReadAsync(stream)).CompactRevision);

        await stream.WriteAsync(Create("b", watchId: 1));
        Assert.Equal("mvcc: duplicate watch ID provided on the WatchStream", (await ReadAsync(stream)).CancelReason);
        await stream.WriteAsync(Create("b"));
        await stream.WriteAsync(Create("c"));
        Assert.Equal(0, (await ReadAsync(stream)).WatchId);
        Assert.Equal(2, (await ReadAsync(stream)).WatchId);

        // The second has nothing left to cancel.
        var cancel = new Wire.WatchRequest { CancelRequest = new Wire.WatchCancelRequest { WatchId = 1 } };
        await stream.WriteAsync(cancel);
        await stream.WriteAsync(cancel);
        await stream.WriteAsync(Create("d", watchId: 1));
        var canceled = await ReadAsync(stream);
        Assert.Equal((1L, true, 0L), (canceled.WatchId, canceled.Canceled, canceled.CompactRevision));
        Assert.Equal((1L, true), await ReadAsync(stream) is var created ? (created.WatchId, created.Created) : default);
    }

    [Fact]
    public async Task Create_FromBelowZero_IsFromBeforeAnyCompaction()
    {
        using var stream = await OpenAsync();
        var request = Create("a");
        request.CreateRequest.StartRevision = -5;
        await stream.WriteAsync(request);
        Assert.Equal(
            (0L, true, false),
            await ReadAsync(stream) is var created ? (created.WatchId, created.Created, created.Canceled) : default);
        Assert.Equal(1, Assert.Single(_requests).StartRevision);
    }

    [Fact]
    public async Task NodeThatStops_EndsTheStreamWithItsStatus()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        _told["a"].Writer.Complete(new NodeStoppedException("stopped"));
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));
        Assert.Equal(
            (GrpcStatusCode.Unavailable, "etcdserver: server stopped"), (exception.StatusCode, exception.Detail));
    }

    [Fact]
    public async Task NodeThatBeginsAnew_EndsTheStreamWithAStatusAfterWhichClientsResume()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        _told["a"].Writer.Complete(new RequestTimeoutException("not now"));
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));

        // With the text for no leader they would end all watches of the stream.
        Assert.Equal(
            (GrpcStatusCode.Unavailable, "etcdserver: this member makes its store anew"),
            (exception.StatusCode, exception.Detail));
    }

    [Fact]
    public async Task Fragments_AreJoinedUnlessAskedFor()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("whole"));
        var parts = Create("parts");
        parts.CreateRequest.Fragment = true;
        await stream.WriteAsync(parts);
        await ReadAsync(stream);
        await ReadAsync(stream);
        foreach (var key in new[] { "whole", "parts" })
        {
            Tell(key, Events(12, "x") with { IsFragment = true });
            Tell(key, Events(12, "y"));
        }

        var responses = new[] { await ReadAsync(stream), await ReadAsync(stream), await ReadAsync(stream) };
        var whole = Assert.Single(responses, r => r.WatchId == 0);
        Assert.False(whole.Fragment);
        Assert.Equal(2, whole.Events.Count);
        Assert.Equal([true, false], responses.Where(r => r.WatchId == 1).Select(r => r.Fragment));
    }

    [Fact]
    public async Task Fragments_OfARevision_HaveNothingBetweenThem()
    {
        using var stream = await OpenAsync();
        var parts = Create("parts");
        parts.CreateRequest.Fragment = true;
        await stream.WriteAsync(parts);
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        await ReadAsync(stream);

        Tell("parts", Events(12, "x") with { IsFragment = true });
        Assert.True((await ReadAsync(stream)).Fragment);
        Tell("b", Events(13, "b"));
        await UntilAsync(() => _told["b"].Reader.Count == 0);
        Tell("parts", Events(12, "y"));
        Assert.Equal(
            [(0L, false), (1L, false)],
            new[] { await ReadAsync(stream), await ReadAsync(stream) }.Select(r => (r.WatchId, r.Fragment)));

        Tell("parts", Events(14, "x") with { IsFragment = true });
        Assert.True((await ReadAsync(stream)).Fragment);
        await stream.WriteAsync(Create("c"));
        await UntilAsync(() => _requests.Count == 3);
        Tell("parts", Events(14, "y"));
        Assert.Equal(
            [(0L, false), (2L, true)],
            new[] { await ReadAsync(stream), await ReadAsync(stream) }.Select(r => (r.WatchId, r.Created)));
    }

    [Fact]
    public async Task Fragments_WatchEndsBetweenThem_OthersGoOn()
    {
        using var stream = await OpenAsync();
        foreach (var key in new[] { "cancelled", "compacted" })
        {
            var parts = Create(key);
            parts.CreateRequest.Fragment = true;
            await stream.WriteAsync(parts);
            Assert.True((await ReadAsync(stream)).Created);
        }

        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        Tell("cancelled", Events(12, "x") with { IsFragment = true });
        Assert.True((await ReadAsync(stream)).Fragment);
        Tell("b", Events(13, "b"));
        await UntilAsync(() => _told["b"].Reader.Count == 0);
        await stream.WriteAsync(new Wire.WatchRequest { CancelRequest = new Wire.WatchCancelRequest { WatchId = 0 } });
        Assert.Equal(
            [(0L, true), (2L, false)],
            new[] { await ReadAsync(stream), await ReadAsync(stream) }.Select(r => (r.WatchId, r.Canceled)));
        Tell("compacted", Events(12, "x") with { IsFragment = true });
        Assert.True((await ReadAsync(stream)).Fragment);
        _told["compacted"].Writer.Complete(new CompactedRevisionException(12, 20));
        Assert.Equal(20, (await ReadAsync(stream)).CompactRevision);
        Tell("b", Events(14, "b"));
        Assert.Equal(2, (await ReadAsync(stream)).WatchId);
    }

    [Fact]
    public async Task S3_ProgressOnRequest_WaitsForEveryWatchAndSaysTheLeast()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        await ReadAsync(stream);
        await stream.WriteAsync(new Wire.WatchRequest { ProgressRequest = new Wire.WatchProgressRequest() });
        await stream.WriteAsync(Create("c"));
        Assert.True((await ReadAsync(stream)).Created);
        Tell("c", Progress(21));
        Tell("a", Progress(20));
        Tell("b", Events(15, "b"));
        Assert.Equal(1, (await ReadAsync(stream)).WatchId);
        Tell("b", Progress(18));
        var progress = await ReadAsync(stream);
        Assert.Equal((-1L, 18L, 0), (progress.WatchId, progress.Header.Revision, progress.Events.Count));
    }

    [Fact]
    public async Task ProgressOnRequest_IsNotBehindWhatAllWatchesWereToldMeanwhile()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        await ReadAsync(stream);
        await stream.WriteAsync(new Wire.WatchRequest { ProgressRequest = new Wire.WatchProgressRequest() });
        await stream.WriteAsync(Create("c"));
        await ReadAsync(stream);
        Tell("a", Progress(20));
        Tell("a", Events(30, "a"));
        Assert.Equal(30, (await ReadAsync(stream)).Header.Revision);
        Tell("b", Progress(40));
        Tell("c", Progress(50));
        Assert.Equal(
            (-1, 30), await ReadAsync(stream) is var progress ? (progress.WatchId, progress.Header.Revision) : default);
    }

    [Fact]
    public async Task ProgressOnRequest_AnEventWasToldMeanwhile_EachWatchHasItsOwnAnswer()
    {
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        await stream.WriteAsync(new Wire.WatchRequest { ProgressRequest = new Wire.WatchProgressRequest() });
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        Tell("a", Progress(20));
        Tell("a", Events(30, "a"));
        Assert.Equal(30, (await ReadAsync(stream)).Header.Revision);
        Tell("b", Progress(25));
        Assert.Equal(
            [(0L, 30L), (1L, 25L)],
            new[] { await ReadAsync(stream), await ReadAsync(stream) }.Select(r => (r.WatchId, r.Header.Revision)));
    }

    [Fact]
    public async Task ProgressOnRequest_IsNotFromBeforeTheRequest()
    {
        await Database.PutAsync(new PutRequest("a"u8.ToArray(), default));
        await Database.PutAsync(new PutRequest("a"u8.ToArray(), default));
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        await stream.WriteAsync(new Wire.WatchRequest { ProgressRequest = new Wire.WatchProgressRequest() });

        // Once this is created the request is known.
        await stream.WriteAsync(Create("b"));
        await ReadAsync(stream);
        Tell("b", Progress(3));
        Tell("a", Progress(2));
        Tell("a", Events(3, "a"));
        Tell("a", Progress(3));
        Assert.Equal((0, 3), await ReadAsync(stream) is var told ? (told.WatchId, told.Header.Revision) : default);
        Assert.Equal(
            (-1, 3), await ReadAsync(stream) is var progress ? (progress.WatchId, progress.Header.Revision) : default);
    }

    [Fact]
    public async Task ProgressOnRequest_AskedAgainBeforeTheAnswer_IsAnsweredTwice()
    {
        await Database.PutAsync(new PutRequest("a"u8.ToArray(), default));
        using var stream = await OpenAsync();
        await stream.WriteAsync(Create("a"));
        await ReadAsync(stream);
        for (var round = 0; round < 2; round++)
        {
            await stream.WriteAsync(new Wire.WatchRequest { ProgressRequest = new Wire.WatchProgressRequest() });

            // Once this is refused the request is known.
            await stream.WriteAsync(new Wire.WatchRequest
            {
                CreateRequest = new() { Key = ByteString.CopyFromUtf8("b"), RangeEnd = ByteString.CopyFromUtf8("a") },
            });
            Assert.True((await ReadAsync(stream)).Canceled);
            await Database.PutAsync(new PutRequest("a"u8.ToArray(), default));
        }

        Tell("a", Progress(2));
        Assert.Equal((-1, 2), await ReadAsync(stream) is var first ? (first.WatchId, first.Header.Revision) : default);
        Tell("a", Progress(3));
        Assert.Equal(
            (-1, 3), await ReadAsync(stream) is var second ? (second.WatchId, second.Header.Revision) : default);
    }

    [Fact]
    public async Task LastWordOfTheCaller_EndsNoWatch_AsInEtcd()
    {
        using (var stream = await OpenAsync())
        {
            await stream.WriteAsync(Create("a"));
            await stream.CompleteWritingAsync();
            Assert.True((await ReadAsync(stream)).Created);
            Tell("a", Events(12, "a"));
            Assert.Equal(12, (await ReadAsync(stream)).Header.Revision);
            Assert.Empty(_ended);
        }

        await UntilAsync(() => _ended.Count == 1);
    }

    [Fact]
    public async Task Create_SeveralAtOnce_AreAnsweredInTheirOrder()
    {
        const int count = 50;
        using var stream = await OpenAsync();
        for (var i = 0; i < count; i++)
        {
            // Every second watch is invalid, and gets a response without being created.
            var request = Create(i % 2 == 0 ? $"{i}" : "b", watchId: i + 1);
            request.CreateRequest.RangeEnd = ByteString.CopyFromUtf8(i % 2 == 0 ? "" : "a");
            await stream.WriteAsync(request);
        }

        for (var i = 0; i < count; i++)
        {
            Assert.Equal(i % 2 == 0 ? i + 1 : -1, (await ReadAsync(stream)).WatchId);
        }
    }

    [Fact]
    public async Task Watch_ThatTheNodeRefusesAtOnce_EndsTheStreamWithItsStatus()
    {
        using var stream = await OpenAsync();
        Database.Watch = (_, _) => throw new NodeStoppedException("stopped");
        await stream.WriteAsync(Create("a"));
        var exception = await Assert.ThrowsAsync<EtcdException>(() => ReadAsync(stream));
        Assert.Equal(
            (GrpcStatusCode.Unavailable, "etcdserver: server stopped"), (exception.StatusCode, exception.Detail));
    }

    [Fact]
    public async Task Client_WhoseStreamBreaks_GoesOnAfterTheLastWholeRevision()
    {
        Prepare();
        await using var watch = Client.WatchAsync(
            new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8("a"), Fragment = true }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync() && watch.Current.Created);
        Tell("a", Events(12, "a"));
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(12, watch.Current.Events[0].Kv.ModRevision);
        Tell("a", Events(13, "a") with { IsFragment = true });
        _told["a"].Writer.Complete(new NodeStoppedException("stopped"));
        var next = watch.MoveNextAsync();
        await UntilAsync(() => _requests.Count == 2);
        Assert.Equal([0, 13], _requests.Select(r => r.StartRevision));
        Tell("a", Events(13, "a"));
        Assert.True(await next);
        Assert.Equal((13L, 1), (watch.Current.Header.Revision, watch.Current.Events.Count));
    }

    [Fact]
    public async Task S3_Client_RevisionIsCompactedWhileItComes_LearnsThatAndGetsNoHalf()
    {
        Prepare();
        await using var watch = Client.WatchAsync(
            new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8("a"), Fragment = true }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        Tell("a", Events(13, "a") with { IsFragment = true });
        _told["a"].Writer.Complete(new CompactedRevisionException(13, 20));
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(WaitLimit));
        Assert.Equal(
            (true, 20L, 0), (watch.Current.Canceled, watch.Current.CompactRevision, watch.Current.Events.Count));
        Assert.False(await watch.MoveNextAsync());
    }

    [Fact]
    public async Task Client_NextNodeHasAsManyStreamsAsItTakes_GoesOnWhenThereIsRoom()
    {
        Prepare();
        await using var full = await HarmonyServer.StartAsync(
            new FakeDatabase { Watch = (_, _) => throw new TooManyRequestsException("too many") },
            new HarmonyServerOptions { Port = 0 });
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString(), full.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await using var watch = client.WatchAsync(new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8("a") })
            .GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        _told["a"].Writer.Complete(new RequestTimeoutException("not now"));
        var next = watch.MoveNextAsync().AsTask();
        await UntilAsync(() => next.IsCompleted || _requests.Count == 2);
        Assert.False(next.IsCompleted);
        Tell("a", Events(12, "a"));
        Assert.True(await next);
        Assert.Equal(12, watch.Current.Header.Revision);
    }

    private static Wire.WatchRequest Create(string key, long watchId = 0) => new()
    {
        CreateRequest = new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8(key), WatchId = watchId },
    };

    private static ResponseHeader Header(long revision) => new(0xC1, 2, revision, 3);

    private static WatchResponse Progress(long revision) => new(Header(revision), []);

    private static WatchResponse Events(long revision, string key) =>
        new(Header(revision),
        [
            new WatchEvent(
                WatchEventType.Put,
                new KeyValue(System.Text.Encoding.UTF8.GetBytes(key), default, revision, revision, 1, 0),
                null),
        ]);

    private void Tell(string key, WatchResponse response)
    {
        lock (_told)
        {
            Assert.True(_told[key].Writer.TryWrite(response));
        }
    }

    private void Prepare() => Database.Watch = WatchAsync;

    private async Task<EtcdStream<Wire.WatchRequest, Wire.WatchResponse>> OpenAsync()
    {
        Prepare();
        return await new GrpcTransport(_http, int.MaxValue)
            .OpenAsync<Wire.WatchRequest, Wire.WatchResponse>(
                Server.Url, EtcdMethods.Watch, Wire.WatchResponse.Parser, WaitLimit, default);
    }

    private static async Task<Wire.WatchResponse> ReadAsync(EtcdStream<Wire.WatchRequest, Wire.WatchResponse> stream) =>
        (await stream.ReadAsync().AsTask().WaitAsync(WaitLimit))!;

    private async IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var key = System.Text.Encoding.UTF8.GetString(request.Key.Span);
        var told = Channel.CreateUnbounded<WatchResponse>();
        lock (_told)
        {
            _told[key] = told;
            _requests.Add(request);
        }

        try
        {
            yield return new WatchResponse(Header(10), []) { IsCreated = true };
            await foreach (var response in told.Reader.ReadAllAsync(cancellationToken))
            {
                yield return response;
            }
        }
        finally
        {
            _ended.Add(key);
        }
    }
}
