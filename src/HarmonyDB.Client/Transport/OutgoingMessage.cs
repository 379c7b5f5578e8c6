using Google.Protobuf;
using Grpc.Core;

namespace HarmonyDB.Server.Client;

/// <summary>A request message that records whether it may have left the process.</summary>
/// <remarks>
/// Grpc.Net.Client serializes a request only when an HTTP/2 stream is ready to take it. A message that was never
/// serialized was therefore never sent.
/// </remarks>
internal sealed class OutgoingMessage(IMessage message)
{
    public static readonly Marshaller<OutgoingMessage> Marshaller =
        new(
            (outgoing, context) => outgoing.Serialize(context),
            _ => throw new InvalidOperationException("A client receives no requests."));

    private Progress _progress;

    private enum Progress
    {
        Waiting,
        Serialized,
        Withdrawn,
    }

    /// <summary>Prevents the message from being sent, unless it is too late.</summary>
    /// <returns>True if no byte of it was sent or ever will be.</returns>
    public bool TryWithdraw() =>
        Interlocked.CompareExchange(ref _progress, Progress.Withdrawn, Progress.Waiting) != Progress.Serialized;

    private void Serialize(SerializationContext context)
    {
        if (Interlocked.CompareExchange(ref _progress, Progress.Serialized, Progress.Waiting) == Progress.Withdrawn)
        {
            throw new OperationCanceledException();
        }

        context.SetPayloadLength(message.CalculateSize());
        message.WriteTo(context.GetBufferWriter());
        context.Complete();
    }
}
