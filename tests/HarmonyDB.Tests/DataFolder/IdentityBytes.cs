using System.Buffers.Binary;
using System.Numerics;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// Makes up identity files as docs/internals/format.md has them, apart from the code that reads them.
/// </summary>
internal static class IdentityBytes
{
    /// <summary>The same file with another format version and a checksum that is right.</summary>
    public static byte[] WithFormat(byte[] identity, uint format)
    {
        byte[] bytes = [.. identity];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), format);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(124), Checksum(bytes.AsSpan(0, 124)));
        return bytes;
    }

    /// <summary>
    /// The same segment of a log, or the same store, with another format version in its header or its meta pages and
    /// checksums that are right.
    /// </summary>
    /// <param name="file">The file.</param>
    /// <param name="headers">
    /// Where in it the headers begin, where in each the checksum is, and where the list behind it ends that the
    /// checksum covers, too.
    /// </param>
    public static byte[] WithFormat(byte[] file, uint format, params (int Offset, int Checksum, int ListEnd)[] headers)
    {
        byte[] bytes = [.. file];
        foreach ((int offset, int checksum, int listEnd) in headers)
        {
            Span<byte> header = bytes.AsSpan(offset);
            BinaryPrimitives.WriteUInt32LittleEndian(header[8..], format);
            byte[] covered = [.. header[..checksum], .. header[(checksum + 4)..Math.Max(checksum + 4, listEnd)]];
            BinaryPrimitives.WriteUInt32LittleEndian(header[checksum..], Checksum(covered));
        }

        return bytes;
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes)
    {
        uint crc = uint.MaxValue;
        foreach (byte b in bytes)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return ~crc;
    }
}
