using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Grpc.Core;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>A progress request on a remote watch gets a response, whatever happens to the connection.</summary>
public sealed class WatchProgressTests : ServerFixture
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly WatchProgress _progress = new();
    private readonly Channel<Opened> _opened = Channel.CreateUnbounded<Opened>();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Request_ConnectionBreaksBeforeTheAnswer_IsMadeAgain()
    {
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await using var watch = Watch(client);
        Assert.True(await watch.MoveNextAsync());
        var first = await _opened.Reader.ReadAsync();
        var next = watch.MoveNextAsync().AsTask();
        _progress.Request();
        await first.Asked.Task;
        first.Answers.Writer.Complete(new RequestTimeoutException("The node makes its store anew."));

        var second = await _opened.Reader.ReadAsync();
        await second.Asked.Task;
        second.Answers.Writer.TryWrite(new WatchResponse(new ResponseHeader(0xC1, 7, 1, 3), []));
        Assert.True(await next);
        Assert.True(watch.Current.IsProgress);

        // A request that got its response is not repeated.
        next = watch.MoveNextAsync().AsTask();
        second.Answers.Writer.Complete(new RequestTimeoutException("The node makes its store anew."));
        var third = await _opened.Reader.ReadAsync();
        third.Answers.Writer.TryWrite(new WatchResponse(
            default, [new WatchEvent(WatchEventType.Put, new KeyValue("a"u8.ToArray(), default, 2, 2, 1, 0), null)]));
        Assert.True(await next);
        Assert.False(watch.Current.IsProgress);
        Assert.False(third.Asked.Task.IsCompleted);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Request_MadeAgainBeforeTheAnswer_ConnectionBreaksAfterIt_IsMadeOnceMore()
    {
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await using var watch = Watch(client);
        Assert.True(await watch.MoveNextAsync());
        var first = await _opened.Reader.ReadAsync();
        _progress.Request();
        await first.Asked.Task;
        _progress.Request();
        first.Answers.Writer.TryWrite(new WatchResponse(new ResponseHeader(0xC1, 7, 1, 3), []));
        Assert.True(await watch.MoveNextAsync());
        var next = watch.MoveNextAsync().AsTask();
        first.Answers.Writer.Complete(new RequestTimeoutException("The node makes its store anew."));

        var second = await _opened.Reader.ReadAsync();
        await second.Asked.Task;
        second.Answers.Writer.TryWrite(new WatchResponse(new ResponseHeader(0xC1, 7, 1, 3), []));
        Assert.True(await next);
    }

    [Fact]
    public void Request_MadeThreeTimes_ConnectionBreaksAfterTwoAnswers_IsMadeOnceMore()
    {
        using var requests = new ProgressRequests(_progress);
        using var first = StreamOf(new SentMessages());
        requests.ContinueOn(first);
        _progress.Request();
        _progress.Request();
        _progress.Request();
        requests.Received(new Wire.WatchResponse { WatchId = -1 });
        requests.Received(new Wire.WatchResponse { WatchId = -1 });

        var asked = new SentMessages();
        using var second = StreamOf(asked);
        requests.ContinueOn(second);
        Assert.Equal(1, asked.Count);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Request_WithoutAConnection_IsMadeWhenThereIsOne()
    {
        Database.Leader = 0;
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [Server.Endpoint.ToString()],
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        });
        await using var watch = Watch(client);
        var created = watch.MoveNextAsync().AsTask();
        _progress.Request();
        Database.Leader = 7;
        Assert.True(await created);
        await (await _opened.Reader.ReadAsync()).Asked.Task;
    }

    private static EtcdStream<Wire.WatchRequest, Wire.WatchResponse> StreamOf(SentMessages sent) => new(
        new Uri("http://127.0.0.1"),
        new AsyncDuplexStreamingCall<OutgoingMessage, Wire.WatchResponse>(sent, null!, null!, null!, null!, () => { }),
        CancellationToken.None);

    private IAsyncEnumerator<WatchResponse> Watch(HarmonyDbClient client)
    {
        Database.Watch = ServeAsync;
        return client.WatchAsync(new WatchRequest("a"u8.ToArray()) { Progress = _progress }).GetAsyncEnumerator();
    }

    private async IAsyncEnumerable<WatchResponse> ServeAsync(
        WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var opened = new Opened();
        request.Progress!.Requested += () => opened.Asked.TrySetResult();
        _opened.Writer.TryWrite(opened);
        yield return new WatchResponse(default, []) { IsCreated = true };
        await foreach (var answer in opened.Answers.Reader.ReadAllAsync(cancellationToken))
        {
            yield return answer;
        }
    }

    private sealed class SentMessages : IClientStreamWriter<OutgoingMessage>
    {
        public int Count { get; private set; }

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(OutgoingMessage message) => Task.FromResult(++Count);

        public Task CompleteAsync() => Task.CompletedTask;
    }

    private sealed class Opened
    {
        /// <summary>Done when the node was asked how far it is.</summary>
        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Channel<WatchResponse> Answers { get; } = Channel.CreateUnbounded<WatchResponse>();
    }
}
