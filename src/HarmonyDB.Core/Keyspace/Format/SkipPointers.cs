using System.Numerics;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Pointers to a key's earlier changes. Its changes are numbered from 1. Each points to the changes whose numbers
/// result from clearing its own lowest set bits one by one: 13 (1101) points to 12 (1100) and 8 (1000). With these and
/// its predecessor, any earlier change is found in a logarithmic number of steps.
/// </summary>
/// <remarks>
/// Stored as varints: the length of the rest, 0 for the first change; its number; and for each pointer, newest first,
/// the revision distance from the previous one and the sub-revision. A target may be compacted, but no read of an
/// uncompacted revision follows such a pointer. A zero-copy view of the store's memory.
/// </remarks>
internal readonly ref struct SkipPointers
{
    /// <summary>The maximum length of the stored form.</summary>
    public const int StoredBytesMax = LengthBytesMax + Varint.BytesMax + (PointersMax * PointerBytesMax);

    private const int LengthBytesMax = 2;
    private const int PointersMax = 63;
    private const int PointerBytesMax = Varint.BytesMax + 5;

    private readonly ReadOnlySpan<byte> _pointers;

    private SkipPointers(ulong number, ReadOnlySpan<byte> pointers)
    {
        Number = number;
        _pointers = pointers;
    }

    /// <summary>The number of the change that they belong to; 0 in the default value, for none.</summary>
    public ulong Number { get; }

    /// <summary>Reads the stored form and moves past it.</summary>
    /// <exception cref="KeyspaceCorruptException">It is truncated.</exception>
    public static SkipPointers Read(scoped ref ReadOnlySpan<byte> rest)
    {
        var bytes = Varint.Read(ref rest);
        if (bytes == 0)
        {
            return new SkipPointers(1, []);
        }

        if (bytes > (ulong)rest.Length)
        {
            throw new KeyspaceCorruptException(
                $"The pointers of a change have {bytes} bytes, of which {rest.Length} are there.");
        }

        var stored = rest[..(int)bytes];
        rest = rest[(int)bytes..];
        return new SkipPointers(Varint.Read(ref stored), stored);
    }

    /// <summary>The bytes that follow the pointers.</summary>
    /// <exception cref="KeyspaceCorruptException">They are truncated.</exception>
    public static ReadOnlySpan<byte> PassOver(ReadOnlySpan<byte> stored)
    {
        if (!stored.IsEmpty && stored[0] == 0)
        {
            return stored[1..];
        }

        Read(ref stored);
        return stored;
    }

    /// <summary>Writes the pointers of the change that follows this one.</summary>
    /// <param name="destination">At least <see cref="StoredBytesMax"/> long.</param>
    /// <param name="next">The position of that change.</param>
    /// <param name="at">The position of this change.</param>
    /// <returns>Bytes written.</returns>
    /// <exception cref="KeyspaceCorruptException">A pointer is corrupt.</exception>
    public int WriteNext(Span<byte> destination, HistoryKey next, HistoryKey at)
    {
        if (Number == 0)
        {
            destination[0] = 0;
            return 1;
        }

        // Incrementing the number clears its trailing ones. That many entries, of this change and its pointers, are
        // skipped.
        var pointed = at;
        var older = _pointers;
        var passed = BitOperations.TrailingZeroCount(~Number);
        while (passed > 0 && !older.IsEmpty)
        {
            pointed = ReadPointer(ref older, pointed);
            passed--;
        }

        var body = destination[LengthBytesMax..];
        var length = Varint.Write(body, checked(Number + 1));
        if (passed == 0)
        {
            length += Varint.Write(body[length..], (ulong)(next.Revision - pointed.Revision));
            length += Varint.Write(body[length..], pointed.SubRevision);
            older.CopyTo(body[length..]);
            length += older.Length;
        }

        var lengthBytes = Varint.Write(destination, (ulong)length);
        body[..length].CopyTo(destination[lengthBytes..]);
        return lengthBytes + length;
    }

    /// <summary>The oldest change pointed to that happened after a revision.</summary>
    /// <param name="at">The position of this change, which is after the revision.</param>
    /// <param name="revision">The revision.</param>
    /// <returns>Its position; <paramref name="at"/> if there is none.</returns>
    /// <exception cref="KeyspaceCorruptException">A pointer is corrupt.</exception>
    public HistoryKey OldestAfter(HistoryKey at, long revision)
    {
        var rest = _pointers;
        while (!rest.IsEmpty)
        {
            var older = ReadPointer(ref rest, at);
            if (older.Revision <= revision)
            {
                break;
            }

            at = older;
        }

        return at;
    }

    private static HistoryKey ReadPointer(scoped ref ReadOnlySpan<byte> rest, HistoryKey before)
    {
        var revision = before.Revision - (long)Varint.Read(ref rest);
        var pointed = new HistoryKey(revision, checked((uint)Varint.Read(ref rest)));
        return revision > KeyspaceLayout.FirstRevision && pointed < before
            ? pointed
            : throw new KeyspaceCorruptException($"A change points from {before} to {pointed}.");
    }
}
