namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>
/// Finds the gRPC status in a header block of a response. The connection instructed its peer to keep no dynamic table
/// (SETTINGS_HEADER_TABLE_SIZE 0), so every field stands for itself and the rest need not be understood.
/// </summary>
internal static class HeaderStatus
{
    /// <summary>A response without a status, or with one that is not understood.</summary>
    public const int Missing = -1;

    private const int HuffmanFlag = 0x80;

    // "grpc-status" in the Huffman code of RFC 7541, appendix B: Go's HTTP/2 uses it, Kestrel does not.
    private static readonly byte[] NameCoded = Huffman(
        "100110 101100 101011 00100 010110 01000 01001 00011 01001 101101 01000");

    /// <summary>
    /// The status code of the block, 0 for a call that succeeded; <see cref="Missing"/> if it has none.
    /// </summary>
    /// <exception cref="InvalidDataException">The block is not what the connection asked for.</exception>
    public static int Find(ReadOnlySpan<byte> block)
    {
        while (block.Length > 0)
        {
            var first = block[0];
            if ((first & 0x80) != 0)
            {
                ReadInteger(ref block, 7);
                continue;
            }

            if ((first & 0xE0) == 0x20)
            {
                ReadInteger(ref block, 5);
                continue;
            }

            var nameIndex = ReadInteger(ref block, (first & 0x40) != 0 ? 6 : 4);
            var name = nameIndex == 0 ? ReadText(ref block) : default;
            var value = ReadText(ref block);
            if (name.SequenceEqual("grpc-status"u8) || name.SequenceEqual(NameCoded))
            {
                return value switch
                {
                    [>= (byte)'0' and <= (byte)'9'] => value[0] - '0',
                    [(byte)'1', >= (byte)'0' and <= (byte)'6'] => 10 + value[1] - '0',

                    // Coded it is five bits and padding, no shorter than plain, so peers may send either.
                    [0b0000_0111] => 0,
                    _ => Missing,
                };
            }
        }

        return Missing;
    }

    private static ReadOnlySpan<byte> ReadText(ref ReadOnlySpan<byte> block)
    {
        var length = ReadInteger(ref block, 7);
        var text = block[..length];
        block = block[length..];
        return text;
    }

    private static int ReadInteger(ref ReadOnlySpan<byte> block, int prefixBits)
    {
        var mask = (1 << prefixBits) - 1;
        var value = block[0] & mask;
        block = block[1..];
        for (var shift = 0; value >= mask || shift > 0; shift += 7)
        {
            var next = block[0];
            block = block[1..];
            value += (next & 0x7F) << shift;
            if ((next & HuffmanFlag) == 0)
            {
                break;
            }

            if (shift > 21)
            {
                throw new InvalidDataException("A header block has a number that is too long.");
            }
        }

        return value;
    }

    private static byte[] Huffman(string bits)
    {
        var text = bits.Replace(" ", "", StringComparison.Ordinal);
        return
        [
            .. text.PadRight((text.Length + 7) / 8 * 8, '1')
                .Chunk(8)
                .Select(octet => Convert.ToByte(new string(octet), 2)),
        ];
    }
}
