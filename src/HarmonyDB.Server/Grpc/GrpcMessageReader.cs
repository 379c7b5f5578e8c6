using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Grpc;

/// <summary>Reads the messages of a request body, one after the other.</summary>
internal sealed class GrpcMessageReader
{
    private readonly PipeReader _body;
    private readonly long _messageBytesMax;
    private readonly PartialMessageBudget? _arriving;
    private readonly RpcMetrics? _metrics;

    /// <param name="body">Where the messages are.</param>
    /// <param name="messageBytesMax">Longest message, in bytes.</param>
    /// <param name="arriving">Counts the bytes of partly received messages; may be null.</param>
    /// <param name="metrics">Counts the bytes of messages; may be null.</param>
    public GrpcMessageReader(
        PipeReader body, long messageBytesMax, PartialMessageBudget? arriving = null, RpcMetrics? metrics = null)
    {
        _metrics = metrics;
        _arriving = arriving;
        _body = body;
        _messageBytesMax = messageBytesMax;
    }

    /// <inheritdoc cref="RpcCall.ObservePartialMessages"/>
    public Action<long>? PartArrived { get; set; }

    /// <summary>The next message, or null at the end of the body.</summary>
    /// <exception cref="GrpcStatusException">The data is not a message, or exceeds the limit.</exception>
    public async ValueTask<TMessage?> ReadAsync<TMessage>(
        MessageParser<TMessage> parser, CancellationToken cancellationToken)
        where TMessage : class, IMessage<TMessage>
    {
        using var message = new PartialMessageBudget.Message(_arriving, cancellationToken);
        while (true)
        {
            var arrived = await message.ReadAsync(_body);
            if (GrpcFrame.TryRead(arrived.Buffer, _messageBytesMax, out var bytes))
            {
                _metrics?.Received(bytes.Length);
                var parsed = Parse(parser, bytes);
                _body.AdvanceTo(bytes.End);
                return parsed;
            }

            if (arrived.IsCompleted)
            {
                return arrived.Buffer.IsEmpty
                    ? null
                    : throw new GrpcStatusException(GrpcStatusCode.Internal, "grpc: the body ends inside a message");
            }

            message.Keep(arrived.Buffer.Length);
            PartArrived?.Invoke(arrived.Buffer.Length);
            _body.AdvanceTo(arrived.Buffer.Start, arrived.Buffer.End);
        }
    }

    /// <summary>
    /// The message of a body that has fully arrived and holds nothing else, as most calls' bodies do at the start. Null
    /// for any other body, of which nothing is consumed.
    /// </summary>
    /// <exception cref="GrpcStatusException">The data is not a message, or exceeds the limit.</exception>
    public TMessage? TryReadOnlyMessage<TMessage>(MessageParser<TMessage> parser)
        where TMessage : class, IMessage<TMessage>
    {
        if (!_body.TryRead(out var arrived))
        {
            return null;
        }

        if (arrived.IsCompleted && GrpcFrame.TryRead(arrived.Buffer, _messageBytesMax, out var bytes)
            && arrived.Buffer.Length == GrpcFrame.PrefixBytes + bytes.Length)
        {
            _metrics?.Received(bytes.Length);
            var message = Parse(parser, bytes);
            _body.AdvanceTo(bytes.End);
            return message;
        }

        _body.AdvanceTo(arrived.Buffer.Start);
        return null;
    }

    /// <summary>Parses one message.</summary>
    /// <exception cref="GrpcStatusException">It is malformed.</exception>
    public static TMessage Parse<TMessage>(MessageParser<TMessage> parser, ReadOnlySequence<byte> bytes)
        where TMessage : class, IMessage<TMessage>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (Exception exception)
            when (exception is InvalidProtocolBufferException or IndexOutOfRangeException or ArgumentException)
        {
            // The last two for lengths close to 2 GiB, which overflow in the decoder (protobuf issue 26856).
            var code = IsTooDeep(exception) ? GrpcStatusCode.InvalidArgument : GrpcStatusCode.Internal;
            throw new GrpcStatusException(code, $"grpc: the message does not parse: {exception.Message}");
        }
    }

    // Only its message distinguishes this exception from others.
    private static bool IsTooDeep(Exception exception) =>
        exception.Message.Contains("too many levels of nesting", StringComparison.Ordinal);
}
