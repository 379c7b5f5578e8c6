using System.Buffers;
using System.Net;
using Google.Protobuf;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Tests;

/// <summary>A request body with one message that never ends, like that of a client that may send more.</summary>
internal sealed class OpenEndedContent(IMessage message) : HttpContent
{
    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, default);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        var frame = new ArrayBufferWriter<byte>();
        GrpcFrame.Write(frame, message);
        await stream.WriteAsync(frame.WrittenMemory, cancellationToken);
        await stream.FlushAsync(cancellationToken);
        await Task.Delay(Timeout.Infinite, cancellationToken);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
