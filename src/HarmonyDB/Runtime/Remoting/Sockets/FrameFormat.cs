using System.Buffers;
using System.Buffers.Binary;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>The framing of the DotNetty transport: a payload's length in four bytes, then the payload.</summary>
internal readonly record struct FrameFormat(int MaxPayloadBytes, bool IsBigEndian)
{
    public const int HeaderBytes = 4;

    private const int TlsRecordBytes = 16 << 10;

    /// <summary>The size of the frame that begins with these bytes; that of a header until it is complete.</summary>
    /// <exception cref="InvalidDataException">The frame is too large.</exception>
    public int FrameBytes(ReadOnlySpan<byte> start)
    {
        uint length = BinaryPrimitives.TryReadUInt32LittleEndian(start, out uint header) ? InOrder(header) : 0;
        return length <= MaxPayloadBytes
            ? HeaderBytes + (int)length
            : throw new InvalidDataException(
                "what came in on the peer port is not a peer's message. The sender may be a client at the wrong port, "
                + "a peer with a cluster key or TLS while this node has none, or one with a larger maximum-frame-size");
    }

    public void Write(Stream stream, ReadOnlySpan<byte> payload)
    {
        // Each write becomes a TLS record, so the header shares one with the start of its payload.
        byte[] first = ArrayPool<byte>.Shared.Rent(TlsRecordBytes);
        int shared = Math.Min(payload.Length, TlsRecordBytes - HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(first, InOrder((uint)payload.Length));
        payload[..shared].CopyTo(first.AsSpan(HeaderBytes));
        stream.Write(first, 0, HeaderBytes + shared);
        ArrayPool<byte>.Shared.Return(first);
        if (shared < payload.Length)
        {
            stream.Write(payload[shared..]);
        }
    }

    private uint InOrder(uint value) => IsBigEndian ? BinaryPrimitives.ReverseEndianness(value) : value;
}
