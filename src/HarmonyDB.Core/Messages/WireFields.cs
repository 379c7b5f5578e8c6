namespace HarmonyDB.Messages;

/// <summary>
/// Reads a message's fields in place and in order. It takes a field only as protobuf encodes it, and otherwise consumes
/// nothing, so a message is understood if no bytes remain.
/// </summary>
internal static class WireFields
{
    /// <summary>The wire type of bytes and messages, in a tag. That of varints is 0.</summary>
    public const byte Delimited = 2;

    // 63 bits, which cannot overflow.
    private const int NumberBytesMax = 9;

    /// <summary>Takes a varint; 0, which is never encoded, if another field comes next or it is overlong.</summary>
    public static ulong TakeNumber(scoped ref ReadOnlySpan<byte> rest, byte tag)
    {
        if (rest.IsEmpty || rest[0] != tag)
        {
            return 0;
        }

        ulong number = 0;
        for (var i = 1; i < rest.Length && i <= NumberBytesMax && rest[i] != 0; i++)
        {
            number |= (ulong)(rest[i] & 0x7F) << (7 * (i - 1));
            if (rest[i] < 0x80)
            {
                rest = rest[(i + 1)..];
                return number;
            }
        }

        return 0;
    }

    /// <summary>The same for a varint that may have its 64th bit set.</summary>
    public static ulong TakeUnsigned(scoped ref ReadOnlySpan<byte> rest, byte tag)
    {
        const int Last = NumberBytesMax + 1;
        if (rest.Length <= Last || rest[0] != tag || rest[Last] != 1 || rest[1..Last].ContainsAnyInRange<byte>(0, 0x7F))
        {
            return TakeNumber(ref rest, tag);
        }

        ulong number = 0;
        for (var i = Last; i > 0; i--)
        {
            number = (number << 7) | (rest[i] & 0x7FUL);
        }

        rest = rest[(Last + 1)..];
        return number;
    }

    /// <summary>Takes bytes or a message, unless it is empty.</summary>
    public static bool TryTakeField(scoped ref ReadOnlySpan<byte> rest, byte tag, out ReadOnlySpan<byte> field)
    {
        field = default;
        var content = rest;
        var length = TakeNumber(ref content, tag);
        if (length == 0 || length > (ulong)content.Length)
        {
            return false;
        }

        field = content[..(int)length];
        rest = content[field.Length..];
        return true;
    }

    /// <summary>Takes optional bytes; empty if another field comes next.</summary>
    public static ReadOnlySpan<byte> TakeField(scoped ref ReadOnlySpan<byte> rest, byte tag) =>
        TryTakeField(ref rest, tag, out var field) ? field : [];

    /// <summary>Passes the items of a repeated field, and returns their number.</summary>
    public static int SkipFields(scoped ref ReadOnlySpan<byte> rest, byte tag)
    {
        var count = 0;
        while (TryTakeField(ref rest, tag, out _))
        {
            count++;
        }

        return count;
    }
}
