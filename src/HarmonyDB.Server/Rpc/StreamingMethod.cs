using Google.Protobuf;

namespace HarmonyDB.Server.Rpc;

/// <summary>Any number of messages in, any number out, both at once. The call ends when the handler does.</summary>
internal sealed class StreamingMethod<TRequest, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TRequest> _parser;
    private readonly Func<RpcStream<TRequest, TResponse>, Task> _handler;

    public StreamingMethod(
        string path, MessageParser<TRequest> parser, Func<RpcStream<TRequest, TResponse>, Task> handler)
        : base(path)
    {
        _parser = parser;
        _handler = handler;
    }

    public override bool IsStreaming => true;

    public override async Task InvokeAsync(RpcCall call)
    {
        await call.StartAsync();
        using var stream = new RpcStream<TRequest, TResponse>(call, _parser);
        await _handler(stream);
    }
}

/// <summary>One message in, any number out.</summary>
internal sealed class ServerStreamingMethod<TRequest, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TRequest> _parser;
    private readonly Func<TRequest, RpcStream<TRequest, TResponse>, Task> _handler;

    public ServerStreamingMethod(
        string path, MessageParser<TRequest> parser, Func<TRequest, RpcStream<TRequest, TResponse>, Task> handler)
        : base(path)
    {
        _parser = parser;
        _handler = handler;
    }

    public override bool IsStreaming => true;

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(_parser);
        using var stream = new RpcStream<TRequest, TResponse>(call, _parser);
        await _handler(request, stream);
    }
}
