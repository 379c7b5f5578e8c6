using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Xunit;
using Wire = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Tests;

/// <summary>Details of the transport that etcd's client libraries depend on.</summary>
public sealed class ThirdPartyClientTests : ServerFixture
{
    private const int MaxWatches = 12_000;

    private static readonly Wire.WatchRequest Create = new() { CreateRequest = new() { Key = ByteString.CopyFrom(1) } };

    public ThirdPartyClientTests() => Database.Watch = (_, cancellation) => EventsAsync([], cancellation);

    private protected override HarmonyServerOptions Options { get; } = new() { Port = 0, MaxWatches = MaxWatches };

    [Fact]
    public async Task JsonStream_MessagesOfAnySize_AreOneChunkEach()
    {
        int[] sizes = [1, .. Enumerable.Range(2_850, 250), 5_000, 49_000, 65_536, 1 << 20];
        Database.Watch = (_, cancellation) => EventsAsync(sizes, cancellation);
        using var socket = await ConnectAsync();
        const string Body = """{"create_request":{"key":"YQ=="}}""";
        await socket.SendAsync(Encoding.ASCII.GetBytes(
            $"POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: {Body.Length}\r\n\r\n{Body}"));
        using var response = new StreamReader(new NetworkStream(socket), Encoding.ASCII);
        while (await response.ReadLineAsync() is not (null or ""))
        {
        }

        for (var i = 0; i <= sizes.Length; i++)
        {
            var size = await response.ReadLineAsync().WaitAsync(WaitLimit);
            var chunk = new char[int.Parse(size!, NumberStyles.HexNumber, CultureInfo.InvariantCulture)];
            await response.ReadBlockAsync(chunk);
            await response.ReadLineAsync();

            Assert.Equal('\n', chunk[^1]);
            using var message = JsonDocument.Parse(chunk);
            Assert.Equal(i > 0, message.RootElement.GetProperty("result").TryGetProperty("events", out _));
        }
    }

    [Theory]
    [InlineData(EtcdMethods.Put, false)]
    [InlineData(EtcdMethods.RangeStream, false)]
    [InlineData(EtcdMethods.Put, true)]
    public async Task Error_IsTrailersOnly_UnlessAWriteMayHaveHappened(string method, bool mayHaveHappened)
    {
        Database.Failure = mayHaveHappened ? new OutcomeUnknownException("lost") : new RequestTimeoutException("none");
        using var request = GrpcRequest(
            method, Frame(new Wire.PutRequest { Key = ByteString.CopyFrom(1) }.ToByteArray()));

        using var response = await Http.SendAsync(request);

        Assert.Equal(GrpcStatusCode.Unavailable, StatusOf(response).Code);
        Assert.Equal(mayHaveHappened, response.TrailingHeaders.Any());
        Assert.Equal(!mayHaveHappened, response.Headers.Contains(GrpcStatus.CodeHeader));
    }

    [Fact]
    public async Task HalfClose_WithAWatchOpen_EndsWithoutAReset()
    {
        var watching = new TaskCompletionSource();
        Database.Watch = (_, cancellation) =>
        {
            watching.SetResult();
            return EventsAsync([], cancellation);
        };
        using var socket = await ConnectAsync();
        (string Name, string Value)[] fields =
            [(":method", "POST"), (":scheme", "http"), (":path", EtcdMethods.Watch),
                ("content-type", "application/grpc")];
        var headers = Encoding.ASCII.GetBytes(string.Concat(
            fields.Select(field => $"\0{(char)field.Name.Length}{field.Name}{(char)field.Value.Length}{field.Value}")));
        var data = Frame(Create.ToByteArray());
        await socket.SendAsync((byte[])
        [
            .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8,
            0, 0, 0, 4, 0, 0, 0, 0, 0, // SETTINGS
            0, 0, (byte)headers.Length, 1, 4, 0, 0, 0, 1, .. headers, // HEADERS
            0, 0, (byte)data.Length, 0, 0, 0, 0, 0, 1, .. data, // DATA
        ]);
        await watching.Task.WaitAsync(WaitLimit);

        using var stream = new NetworkStream(socket);

        socket.Shutdown(SocketShutdown.Send);

        Assert.Null(await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null).WaitAsync(WaitLimit)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Call_BesideOverAThousandStreamsOfItsConnection_IsAnswered()
    {
        var transport = new GrpcTransport(Http, int.MaxValue);
        var streams = await Task.WhenAll(Enumerable.Range(0, 1_100).Select(_ => OpenAsync(transport)));

        Assert.Equal(GrpcStatus.Ok, await PostAsync(EtcdMethods.Status, Frame([])));

        Array.ForEach(streams, stream => stream.Dispose());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Watches_OfOneStream_AreLimitedOnlyByTheServersCapacity()
    {
        using var stream = await OpenAsync(new GrpcTransport(Http, int.MaxValue));
        var large = new Wire.WatchRequest { CreateRequest = new() { Key = ByteString.CopyFrom(new byte[1 << 20]) } };
        const int Small = MaxWatches - 1025;
        var writing = Task.Run(async () =>
        {
            foreach (var request in Enumerable.Repeat(Create, Small - 1).Append(large).Append(Create))
            {
                await stream.WriteAsync(request);
            }
        });
        for (var i = 0; i <= Small; i++)
        {
            Assert.False((await stream.ReadAsync())!.Canceled);
        }

        Assert.Equal("etcdserver: too many requests", (await stream.ReadAsync())!.CancelReason);

        await writing;
        await stream.WriteAsync(new Wire.WatchRequest { CancelRequest = new() { WatchId = 0 } });
        await stream.WriteAsync(Create);
        Assert.True((await stream.ReadAsync())!.Canceled);
        Assert.False((await stream.ReadAsync())!.Canceled);
    }

    private static async IAsyncEnumerable<WatchResponse> EventsAsync(
        int[] valueBytes, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new WatchResponse(default, []) { IsCreated = true };
        foreach (var bytes in valueBytes)
        {
            var put = new KeyValue("a"u8.ToArray(), new byte[bytes], 2, 2, 1, 0);
            yield return new WatchResponse(default, [new WatchEvent(WatchEventType.Put, put, null)]);
        }

        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private Task<EtcdStream<Wire.WatchRequest, Wire.WatchResponse>> OpenAsync(GrpcTransport transport) =>
        transport.OpenAsync(
            Server.Url, EtcdMethods.Watch, Wire.WatchResponse.Parser, WaitLimit, default, Create, goesOn: true);
}
