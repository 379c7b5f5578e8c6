namespace HarmonyDB.Keyspace;

/// <summary>
/// Numbers of variable length in stored records: seven bits a byte, lowest first, the eighth set on all bytes but the
/// last.
/// </summary>
internal static class Varint
{
    /// <summary>The most bytes that a number takes.</summary>
    public const int BytesMax = 10;

    /// <summary>Reads a number and moves past it.</summary>
    /// <exception cref="KeyspaceCorruptException">It is truncated.</exception>
    public static ulong Read(ref ReadOnlySpan<byte> rest)
    {
        ulong number = 0;
        for (var i = 0; i < BytesMax && i < rest.Length; i++)
        {
            var part = rest[i];
            number |= (ulong)(part & 0x7f) << (7 * i);
            if (part < 0x80)
            {
                rest = rest[(i + 1)..];
                return number;
            }
        }

        throw new KeyspaceCorruptException($"A stored record is truncated: {rest.Length} bytes are left.");
    }

    /// <summary>Writes a number.</summary>
    /// <param name="destination">At least <see cref="BytesMax"/> long, or as long as the number needs.</param>
    /// <param name="number">The number.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(Span<byte> destination, ulong number)
    {
        var at = 0;
        while (number >= 0x80)
        {
            destination[at++] = (byte)(number | 0x80);
            number >>= 7;
        }

        destination[at++] = (byte)number;
        return at;
    }
}
