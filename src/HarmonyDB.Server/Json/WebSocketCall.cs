using System.IO.Pipelines;
using System.Net.WebSockets;
using Google.Protobuf;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Json;

/// <summary>
/// A streaming call over a WebSocket, as etcd's gateway serves it: the caller sends JSON values, and gets one text
/// message for each response. A failure is the last message.
/// </summary>
internal sealed class WebSocketCall : JsonCall
{
    // A browser cannot set headers, so it offers the subprotocols "Bearer" and its token.
    private const string Bearer = "Bearer";

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly WebSocket _socket;
    private readonly Pipe _received = new();
    private readonly Queue<ReadOnlyMemory<byte>> _unsent = new();

    private WebSocketCall(HttpContext http, WebSocket socket, long bodyBytesMax, PartialMessageBudget arriving)
        : base(http, isStreaming: true, bodyBytesMax, arriving) => _socket = socket;

    protected override PipeReader Body => _received.Reader;

    /// <summary>Accepts the WebSocket, and serves a method on it until either side closes it.</summary>
    public static async Task ServeAsync(HttpContext http, RpcInvoker invoker, string method, long bodyBytesMax)
    {
        using WebSocket socket = await http.WebSockets.AcceptWebSocketAsync(TokenOf(http) is null ? null : Bearer);
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        http.RequestAborted = gone.Token;
        var call = new WebSocketCall(http, socket, bodyBytesMax, invoker.Arriving);
        Task receiving = call.ReceiveAsync(gone);
        try
        {
            await invoker.RespondAsync(call, method);
        }
        finally
        {
            // Waits for the caller's close frame: a reset could discard the last messages.
            await call._received.Reader.CompleteAsync();
            gone.CancelAfter(CloseTimeout);
            await receiving;
        }
    }

    public override string? Header(string name) =>
        base.Header(name) ?? (name == "authorization" ? TokenOf(Http) : null);

    public override ValueTask StartAsync() => ValueTask.CompletedTask;

    public override void Write(IMessage message)
    {
        ReadOnlyMemory<byte> text = JsonGateway.ToObject("result", json => ProtoJson.Write(json, message))
            .WrittenMemory;
        _unsent.Enqueue(text);
        UnsentBytes += text.Length;
    }

    // Cancelling a send aborts the socket, and the caller would not learn why the call ends. So it gets time to finish.
    public override async ValueTask FlushAsync()
    {
        using var timeout = new CancellationTokenSource();
        await using (Cancellation.Register(() => timeout.CancelAfter(CloseTimeout)))
        {
            await SendAsync(timeout.Token);
        }

        Cancellation.ThrowIfCancellationRequested();
    }

    public override async ValueTask EndAsync(GrpcStatus status)
    {
        if (status.Code is not (GrpcStatusCode.Ok or GrpcStatusCode.Cancelled))
        {
            _unsent.Enqueue(
                JsonGateway.ToObject("error", json => JsonGateway.WriteFailure(json, status)).WrittenMemory);
        }

        using var timeout = new CancellationTokenSource(CloseTimeout);
        try
        {
            await SendAsync(timeout.Token);
            await _socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, timeout.Token);
        }
        catch (Exception e) when (IsGone(e) || e is GrpcStatusException)
        {
            Abort();
        }
    }

    // A WebSocket has no half-close that could show that no other message follows.
    public override async ValueTask<TMessage> ReadOnlyMessageAsync<TMessage>(MessageParser<TMessage> parser) =>
        await ReadAsync(parser) ?? throw new GrpcStatusException(GrpcStatus.CallerGone);

    private static string? TokenOf(HttpContext http) =>
        http.WebSockets.WebSocketRequestedProtocols is [Bearer, var token] ? token : null;

    private static bool IsGone(Exception e) =>
        e is WebSocketException or IOException or OperationCanceledException or ObjectDisposedException;

    private async ValueTask SendAsync(CancellationToken cancellationToken)
    {
        UnsentBytes = 0;
        try
        {
            while (_unsent.TryDequeue(out ReadOnlyMemory<byte> text))
            {
                await _socket.SendAsync(text, WebSocketMessageType.Text, endOfMessage: true, cancellationToken);
            }
        }
        catch (Exception e) when (IsGone(e) && e is not OperationCanceledException)
        {
            throw new GrpcStatusException(GrpcStatus.CallerGone);
        }
    }

    // Apart from the method's reads: cancelling one would abort the socket, and pings and the close frame need a
    // reader.
    private async Task ReceiveAsync(CancellationTokenSource gone)
    {
        PipeWriter body = _received.Writer;
        try
        {
            while (await _socket.ReceiveAsync(body.GetMemory(), gone.Token)
                is { MessageType: not WebSocketMessageType.Close } part)
            {
                body.Advance(part.Count);
                await body.FlushAsync(gone.Token);
            }
        }
        catch (Exception e) when (IsGone(e))
        {
            // The call ends as with a close frame.
        }

        await gone.CancelAsync();
        await body.CompleteAsync(new IOException("The WebSocket is closed."));
    }
}
