using System.Buffers.Binary;

namespace HarmonyDB.Cli.Output;

/// <summary>One field in Protobuf's wire format.</summary>
/// <param name="Number">Its number in the schema.</param>
/// <param name="WireType">One of the constants here. Groups, which are obsolete, are not read.</param>
/// <param name="Value">The bits of a number.</param>
/// <param name="Bytes">The content of a string, a message, bytes or packed numbers.</param>
internal readonly record struct ProtobufField(uint Number, int WireType, ulong Value, ReadOnlyMemory<byte> Bytes)
{
    public const int Varint = 0;
    public const int Fixed64 = 1;
    public const int LengthDelimited = 2;
    public const int Fixed32 = 5;

    private const int MaxVarintBytes = 10;

    /// <summary>Takes a field from the start of some bytes; null if there is no valid one.</summary>
    public static ProtobufField? Take(ref ReadOnlyMemory<byte> rest)
    {
        if (TakeVarint(ref rest) is not (>= 8 and <= uint.MaxValue and ulong tag))
        {
            return null;
        }

        var field = new ProtobufField((uint)(tag >> 3), (int)(tag & 7), 0, default);
        return field.WireType switch
        {
            Varint when TakeVarint(ref rest) is { } value => field with { Value = value },
            Fixed64 when TakeBytes(ref rest, sizeof(ulong)) is { } bits =>
                field with { Value = BinaryPrimitives.ReadUInt64LittleEndian(bits.Span) },
            Fixed32 when TakeBytes(ref rest, sizeof(uint)) is { } bits =>
                field with { Value = BinaryPrimitives.ReadUInt32LittleEndian(bits.Span) },
            LengthDelimited when TakeVarint(ref rest) is { } length && TakeBytes(ref rest, length) is { } bytes =>
                field with { Bytes = bytes },
            _ => null,
        };
    }

    private static ulong? TakeVarint(ref ReadOnlyMemory<byte> rest)
    {
        ulong value = 0;
        for (int i = 0; i < Math.Min(rest.Length, MaxVarintBytes); i++)
        {
            byte next = rest.Span[i];
            value |= (next & 0x7fUL) << (7 * i);
            if (next < 0x80)
            {
                rest = rest[(i + 1)..];
                return i == MaxVarintBytes - 1 && next > 1 ? null : value;
            }
        }

        return null;
    }

    private static ReadOnlyMemory<byte>? TakeBytes(ref ReadOnlyMemory<byte> rest, ulong length)
    {
        if (length > (ulong)rest.Length)
        {
            return null;
        }

        ReadOnlyMemory<byte> taken = rest[..(int)length];
        rest = rest[taken.Length..];
        return taken;
    }
}
