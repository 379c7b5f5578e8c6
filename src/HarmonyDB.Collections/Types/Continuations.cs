using System.Buffers.Text;
using System.Security.Cryptography;

namespace HarmonyDB.Collections;

/// <summary>Writes and reads the text that continues a scan: its position, and a hash of what it selects.</summary>
internal static class Continuations
{
    private const int HashBytes = 6;

    public static string Write(ReadOnlySpan<byte> position, ReadOnlySpan<byte> selection) =>
        $"{Base64Url.EncodeToString(position)}.{HashOf(selection)}";

    /// <summary>Returns the position.</summary>
    /// <exception cref="ArgumentException">It is no continuation of that selection.</exception>
    public static byte[] Read(string continuation, ReadOnlySpan<byte> selection) =>
        continuation.Split('.') is [var position, var hash] && Base64Url.IsValid(position) && hash == HashOf(selection)
            ? Base64Url.DecodeFromChars(position)
            : throw new ArgumentException(
                "The continuation is not from a page of this collection with the same index, bounds and direction. "
                + "Keep those for all pages, also a bound that comes from the clock, or start at the first page.",
                nameof(continuation));

    private static string HashOf(ReadOnlySpan<byte> selection) =>
        Base64Url.EncodeToString(SHA256.HashData(selection).AsSpan(0, HashBytes));
}
