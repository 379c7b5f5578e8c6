using System.Numerics;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Ways to the earlier changes of a key. Its changes are numbered from 1, and each one points to those whose numbers come of clearing the lowest bits of its own, one after the
/// other: 13 (1101) to 12 (1100) and 8 (1000). With these and its predecessor any earlier change is found in a number of steps that grows with the logarithm of how many there are.
/// </summary>
/// <remarks>
/// Stored: the length of the rest, 0 for the first change; its number; for each pointer, from new to old, the number of revisions before the one before it, and its sub-revision; all of
/// variable length. What is pointed to may be compacted: nobody who may read a revision after it goes there. Made over the store's memory without a copy.
/// </remarks>
internal readonly ref struct SkipPointers
{
    /// <summary>Length of the stored form, at most.</summary>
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

    /// <summary>The number of the change that has them; 0 in the default value, for none.</summary>
    public ulong Number { get; }

    /// <summary>Reads the stored form and moves past it.</summary>
    /// <exception cref="KeyspaceCorruptException">It is cut short.</exception>
    public static SkipPointers Read(scoped ref ReadOnlySpan<byte> rest)
    {
        var bytes = Varint.Read(ref rest);
        if (bytes == 0)
        {
            return new SkipPointers(1, []);
        }

        if (bytes > (ulong)rest.Length)
        {
            throw new KeyspaceCorruptException($"The pointers of a change have {bytes} bytes, of which {rest.Length} are there.");
        }

        var stored = rest[..(int)bytes];
        rest = rest[(int)bytes..];
        return new SkipPointers(Varint.Read(ref stored), stored);
    }

    /// <summary>What is stored behind them.</summary>
    /// <exception cref="KeyspaceCorruptException">They are cut short.</exception>
    public static ReadOnlySpan<byte> PassOver(ReadOnlySpan<byte> stored)
    {
        if (!stored.IsEmpty && stored[0] == 0)
        {
            return stored[1..];
        }

        Read(ref stored);
        return stored;
    }

    /// <summary>Writes the pointers of the change that follows on this one.</summary>
    /// <param name="destination">At least <see cref="StoredBytesMax"/> long.</param>
    /// <param name="next">When that change happens.</param>
    /// <param name="at">When this one happened.</param>
    /// <returns>Bytes written.</returns>
    /// <exception cref="KeyspaceCorruptException">A pointer is damaged.</exception>
    public int WriteNext(Span<byte> destination, HistoryKey next, HistoryKey at)
    {
        if (Number == 0)
        {
            destination[0] = 0;
            return 1;
        }

        // One more clears the ones at the end of the number: that many of this change and those it points to are passed over.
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
    /// <param name="at">When this change happened: after the revision.</param>
    /// <param name="revision">The revision.</param>
    /// <returns>When it happened; <paramref name="at"/> if there is none.</returns>
    /// <exception cref="KeyspaceCorruptException">A pointer is damaged.</exception>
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
