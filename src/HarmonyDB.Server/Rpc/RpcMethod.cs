using Google.Protobuf;

namespace HarmonyDB.Server.Rpc;

/// <summary>A method of a service. What it throws becomes the status of the call.</summary>
internal abstract class RpcMethod
{
    protected RpcMethod(string path)
    {
        Path = path;
    }

    /// <summary><c>/package.Service/Method</c>.</summary>
    public string Path { get; }

    /// <summary>Whether it responds with any number of messages.</summary>
    public virtual bool IsStreaming => false;

    /// <summary>
    /// Whether calls of it last for as long as the caller likes, so that they are counted separately and end when the
    /// server stops.
    /// </summary>
    public virtual bool IsLongLived => IsStreaming;

    public abstract Task InvokeAsync(RpcCall call);
}

/// <summary>A unary method that converts the handler's result itself, which saves a task for each call.</summary>
internal sealed class UnaryMethod<TRequest, TResult, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TRequest> _parser;
    private readonly Func<TRequest, CancellationToken, Task<TResult>> _handler;
    private readonly Func<TResult, TResponse> _toResponse;

    public UnaryMethod(
        string path,
        MessageParser<TRequest> parser,
        Func<TRequest, CancellationToken, Task<TResult>> handler,
        Func<TResult, TResponse> toResponse)
        : base(path)
    {
        _parser = parser;
        _handler = handler;
        _toResponse = toResponse;
    }

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(_parser);
        TResult result;
        using (call.Work(request))
        {
            result = await _handler(request, call.Cancellation);
        }

        call.Write(_toResponse(result));
    }
}

/// <summary>One message in, one message out.</summary>
internal sealed class UnaryMethod<TRequest, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TRequest> _parser;
    private readonly Func<TRequest, CancellationToken, Task<TResponse>> _handler;

    public UnaryMethod(
        string path, MessageParser<TRequest> parser, Func<TRequest, CancellationToken, Task<TResponse>> handler)
        : base(path)
    {
        _parser = parser;
        _handler = handler;
    }

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(_parser);
        TResponse response;
        using (call.Work(request))
        {
            response = await _handler(request, call.Cancellation);
        }

        call.Write(response);
    }
}

/// <summary>One message in, and one out when what the caller waits for has happened.</summary>
internal sealed class WaitingMethod<TRequest, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TRequest> _parser;
    private readonly Func<TRequest, CancellationToken, Task<TResponse>> _handler;

    public WaitingMethod(
        string path, MessageParser<TRequest> parser, Func<TRequest, CancellationToken, Task<TResponse>> handler)
        : base(path)
    {
        _parser = parser;
        _handler = handler;
    }

    public override bool IsLongLived => true;

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(_parser);
        call.Write(await _handler(request, call.Cancellation));
    }
}
