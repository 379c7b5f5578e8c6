using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Grpc;

/// <summary>
/// How gRPC puts messages into a body: a compression byte, the length as a big-endian 32-bit number, the message.
/// </summary>
internal static class GrpcFrame
{
    public const int PrefixBytes = 5;

    private const int SmallBytesMax = 1024;
    private const int MaxVarintBytes = 5;

    /// <summary>Finds the first message in what has arrived.</summary>
    /// <returns>False when more must arrive first. Nothing is allocated for a message that may never arrive.</returns>
    /// <exception cref="GrpcStatusException">
    /// The message is compressed, or announced as longer than <paramref name="messageBytesMax"/>.
    /// </exception>
    public static bool TryRead(ReadOnlySequence<byte> arrived, long messageBytesMax, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (arrived.Length < PrefixBytes)
        {
            return false;
        }

        Span<byte> copy = stackalloc byte[PrefixBytes];
        scoped var prefix = arrived.FirstSpan;
        if (prefix.Length < PrefixBytes)
        {
            arrived.Slice(0, PrefixBytes).CopyTo(copy);
            prefix = copy;
        }

        if (prefix[0] != 0)
        {
            throw new GrpcStatusException(
                GrpcStatusCode.Unimplemented,
                "grpc: the message is compressed, and compression is not supported; "
                    + "send it with the identity encoding");
        }

        var length = BinaryPrimitives.ReadUInt32BigEndian(prefix[1..PrefixBytes]);
        if (length > messageBytesMax)
        {
            throw new GrpcStatusException(
                GrpcStatusCode.ResourceExhausted,
                $"grpc: received message larger than max ({length} vs. {messageBytesMax})");
        }

        if (arrived.Length - PrefixBytes < length)
        {
            return false;
        }

        message = arrived.Slice(PrefixBytes, length);
        return true;
    }

    /// <returns>How long the message is, in bytes.</returns>
    public static int Write(IBufferWriter<byte> body, IMessage message)
    {
        var bytes = message.CalculateSize();
        Span<byte> prefix = stackalloc byte[PrefixBytes];
        SetPrefix(prefix, bytes);
        Write(body, prefix, message, bytes);
        return bytes;
    }

    /// <summary>
    /// Begins a field whose value is a message of <paramref name="valueBytes"/>, and writes its head.
    /// </summary>
    /// <returns>The size of the head, in bytes.</returns>
    public static int WriteField(IBufferWriter<byte> body, int fieldNumber, int valueBytes, IMessage head)
    {
        Span<byte> prefix = stackalloc byte[2 * MaxVarintBytes];
        var length = SetVarint(prefix, WireFormat.MakeTag(fieldNumber, WireFormat.WireType.LengthDelimited));
        length += SetVarint(prefix[length..], (uint)valueBytes);
        var bytes = head.CalculateSize();
        Write(body, prefix[..length], head, bytes);
        return bytes;
    }

    /// <summary>Begins a message of a length.</summary>
    public static void WritePrefix(IBufferWriter<byte> body, int messageBytes)
    {
        SetPrefix(body.GetSpan(PrefixBytes), messageBytes);
        body.Advance(PrefixBytes);
    }

    private static void Write(IBufferWriter<byte> body, ReadOnlySpan<byte> prefix, IMessage message, int bytes)
    {
        if (bytes > SmallBytesMax)
        {
            body.Write(prefix);
            message.WriteTo(body);
            return;
        }

        // One write, since each costs the connection's writer a lock and some accounting.
        var frame = body.GetSpan(prefix.Length + bytes);
        prefix.CopyTo(frame);
        message.WriteTo(frame.Slice(prefix.Length, bytes));
        body.Advance(prefix.Length + bytes);
    }

    private static int SetVarint(Span<byte> destination, uint value)
    {
        var length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            destination[length++] = (byte)(value | 0x80);
        }

        destination[length] = (byte)value;
        return length + 1;
    }

    private static void SetPrefix(Span<byte> frame, int messageBytes)
    {
        frame[0] = 0;
        BinaryPrimitives.WriteUInt32BigEndian(frame[1..], checked((uint)messageBytes));
    }
}
