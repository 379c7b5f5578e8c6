using System.Globalization;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using HarmonyDB.Server.Etcd;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;

namespace HarmonyDB.Server.Tests;

/// <summary>The JSON gateway's streams over a WebSocket, on a node with authentication.</summary>
[Collection(nameof(TraceTests))]
public sealed class WebSocketTests(AuthNode node) : IClassFixture<AuthNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(WaitLimit);
    private readonly ClientWebSocket _socket = new() { Options = { Proxy = null, CollectHttpResponseDetails = true } };

    public void Dispose()
    {
        _socket.Dispose();
        _deadline.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Watch_DeliversEventsAndProgress_AndClosesInOrder(bool isTokenASubprotocol)
    {
        string token = await node.LogInAsync("root");
        if (isTokenASubprotocol)
        {
            _socket.Options.AddSubProtocol("Bearer");
            _socket.Options.AddSubProtocol(token);
        }
        else
        {
            _socket.Options.SetRequestHeader("Authorization", token);
        }

        await ConnectAsync("watch");
        await SendAsync("""{"create_request":{"key":"d3M="}}""");
        Assert.True((bool?)(await ReceiveAsync())["result"]!["created"]);

        PutResponse put = await node.Root.PutAsync(
            new() { Key = Bytes("ws"), Value = Bytes(new string('v', 200_000)) });
        JsonNode value = (await ReceiveAsync())["result"]!["events"]![0]!["kv"]!["value"]!;
        Assert.Equal(200_000, Convert.FromBase64String((string)value!).Length);

        await SendAsync("""{"progress_request":{}}""");
        Assert.Equal($"{put.Header.Revision}", (string?)(await ReceiveAsync())["result"]!["header"]!["revision"]);
        await _socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, _deadline.Token);
        Assert.Equal(WebSocketCloseStatus.NormalClosure, _socket.CloseStatus);
    }

    [Theory]
    [InlineData("lease/keepalive", """{"ID":1}""", "user name is empty")]
    [InlineData("watch", "{no}", "not valid JSON")]
    public async Task Failure_IsTheLastMessage(string route, string request, string error)
    {
        await ConnectAsync(route);
        await SendAsync(request);

        Assert.Contains(error, (string?)(await ReceiveAsync())["error"]!["message"], StringComparison.Ordinal);
        Assert.Equal(
            WebSocketMessageType.Close, (await _socket.ReceiveAsync(new byte[1], _deadline.Token)).MessageType);
    }

    [Theory]
    [InlineData("watch", "http://other.example", HttpStatusCode.Forbidden)]
    [InlineData("kv/put", null, HttpStatusCode.MethodNotAllowed)]
    public async Task ForeignPageOrUnaryMethod_IsNotUpgraded(string route, string? origin, HttpStatusCode status)
    {
        _socket.Options.SetRequestHeader("Origin", origin);

        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync(route));
        Assert.Equal(status, _socket.HttpStatusCode);
    }

    [Fact]
    public async Task ServerStops_TheWatchEndsAsUnavailable()
    {
        await using HarmonyServer server = await node.ServeAsync();
        await WatchAsync(server, "a");

        Task stopping = server.StopAsync();
        Assert.Equal(14, (int?)(await ReceiveAsync())["error"]!["grpc_code"]);
        await _socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, _deadline.Token);
        await stopping;
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ServerStops_DuringASend_TheWatchHasNoGapAndEndsAsUnavailable()
    {
        await using HarmonyServer server = await node.ServeAsync();
        await WatchAsync(server, "b");

        // More than the connection's buffers hold.
        for (int i = 0; i < 50; i++)
        {
            await node.Root.PutAsync(new() { Key = Bytes("b"), Value = Bytes(new string('v', 200_000)) });
        }

        Task stopping = server.StopAsync();
        List<int> versions = [];
        JsonNode message;
        while ((message = await ReceiveAsync())["result"] is { } result)
        {
            versions.AddRange(result["events"]!.AsArray().Select(change => VersionOf(change!["kv"]!)));
        }

        Assert.Equal(14, (int?)message["error"]!["grpc_code"]);
        Assert.Equal(Enumerable.Range(1, versions.Count), versions);
        await _socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, _deadline.Token);
        await stopping;
    }

    private static int VersionOf(JsonNode keyValue) =>
        int.Parse((string)keyValue["version"]!, CultureInfo.InvariantCulture);

    // Returns when the watch has been created.
    private async Task WatchAsync(HarmonyServer server, string key)
    {
        _socket.Options.SetRequestHeader("Authorization", await node.LogInAsync("root", server.Url));
        await ConnectAsync("watch", server.Url);
        await SendAsync($$$"""{"create_request":{"key":"{{{Bytes(key).ToBase64()}}}"}}""");
        await ReceiveAsync();
    }

    private Task ConnectAsync(string route, Uri? url = null) =>
        _socket.ConnectAsync(new Uri($"ws://{(url ?? node.Url).Authority}/v3/{route}"), _deadline.Token);

    private Task SendAsync(string json) =>
        _socket.SendAsync(Encoding.UTF8.GetBytes(json), WebSocketMessageType.Text, true, _deadline.Token);

    private async Task<JsonNode> ReceiveAsync()
    {
        await using var message = WebSocketStream.CreateReadableMessageStream(_socket);
        return (await JsonNode.ParseAsync(message, cancellationToken: _deadline.Token))!;
    }
}
