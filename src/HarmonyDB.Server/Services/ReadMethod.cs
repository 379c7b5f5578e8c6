using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Services;

/// <summary>One message in, one out that may be large (S1): what it takes of the node's memory counts until the connection has taken it.</summary>
internal sealed class ReadMethod<TRequest, TResponse> : RpcMethod
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    // A smaller answer leaves with the end of its call, which spares it a flush; it does not count any more while it waits for its caller.
    private const long FlushedFromBytes = 8 * 1024;

    // A smaller answer is sent as a whole.
    private const long LargeFromBytes = 128 * 1024;

    private readonly MessageParser<TRequest> _parser;
    private readonly AnswerBudget _answers;
    private readonly TimeSpan _sendTimeout;
    private readonly Func<TRequest, AnswerShare, CancellationToken, Task<TResponse>> _handler;
    private readonly Func<TResponse, IEnumerable<IMessage>>? _split;

    /// <param name="path">The path of the method.</param>
    /// <param name="parser">Reads the request.</param>
    /// <param name="answers">What the answer's memory counts in.</param>
    /// <param name="sendTimeout">How long a caller may take nothing of an answer before it is cut off.</param>
    /// <param name="handler">Answers.</param>
    /// <param name="split">Makes pieces of a large answer; null when it cannot be sent but as a whole, and so is there twice.</param>
    public ReadMethod(
        string path,
        MessageParser<TRequest> parser,
        AnswerBudget answers,
        TimeSpan sendTimeout,
        Func<TRequest, AnswerShare, CancellationToken, Task<TResponse>> handler,
        Func<TResponse, IEnumerable<IMessage>>? split = null)
        : base(path)
    {
        _parser = parser;
        _answers = answers;
        _sendTimeout = sendTimeout;
        _handler = handler;
        _split = split;
    }

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(_parser);
        var isInPieces = _split is not null && call.SendsPieces;
        using var share = _answers.Begin(copies: isInPieces ? 1 : 2);
        TResponse response;
        using (call.Work(request))
        {
            response = await _handler(request, share, call.Cancellation);
        }

        if (share.Bytes < FlushedFromBytes)
        {
            call.Write(response);
            return;
        }

        var isLarge = share.Bytes >= LargeFromBytes;
        await using var timeout = new SendTimeout(_sendTimeout, call.Abort, isLarge && isInPieces ? 0 : share.Bytes);
        if (isLarge)
        {
            await call.WritePiecesAsync(response, Pieces(response, timeout, call.Cancellation));
        }
        else
        {
            call.Write(response);
            await call.FlushAsync();
        }
    }

    // The next piece is asked for when the connection has taken the one before. Protobuf merges what it reads one after the other, so their bytes in a row are a message's.
    private IEnumerable<Action<IBufferWriter<byte>>> Pieces(TResponse response, SendTimeout timeout, CancellationToken cancellation)
    {
        foreach (var piece in _split?.Invoke(response) ?? [response])
        {
            cancellation.ThrowIfCancellationRequested();
            timeout.Restart(piece.CalculateSize());
            yield return piece.WriteTo;
        }
    }
}
