using Google.Protobuf;

namespace HarmonyDB.Messages;

/// <summary>Writes messages for the log and for peers.</summary>
internal static class WireWriter
{
    /// <summary>
    /// Encodes a message into an array of its exact size. The array is not zeroed first, since batches are large.
    /// </summary>
    public static byte[] ToBytes(IMessage message)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(message.CalculateSize());
        message.WriteTo(bytes.AsSpan());
        return bytes;
    }
}
