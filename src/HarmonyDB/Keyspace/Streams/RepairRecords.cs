using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>The newest records of a journal's repairs. They name streams by number, so a purge leaves no id.</summary>
internal static class RepairRecords
{
    private const int MaxRecords = 10_000;

    /// <summary>Stores a record under the next number.</summary>
    public static void Add(StreamTrees trees, in StreamKey journal, RepairEntry entry) =>
        Put(trees, journal, LastNumber(trees, journal) + 1, entry);

    /// <summary>Stores another journal's record under its number, unless that number has been reached.</summary>
    public static void Import(StreamTrees trees, in StreamKey journal, RepairEntry entry, long stream)
    {
        if (entry.Number > LastNumber(trees, journal))
        {
            var stored = new RepairEntry(entry) { Number = 0, Stream = ByteString.Empty, StreamNumber = stream };
            Put(trees, journal, entry.Number, stored);
        }
    }

    /// <summary>Decodes a stored record.</summary>
    /// <exception cref="KeyspaceCorruptException">It is not one.</exception>
    public static RepairEntry Read(ReadOnlySpan<byte> stored)
    {
        try
        {
            return RepairEntry.Parser.ParseFrom(stored);
        }
        catch (InvalidProtocolBufferException)
        {
            throw new KeyspaceCorruptException("The record of a repair cannot be decoded.");
        }
    }

    private static long LastNumber(StreamTrees trees, in StreamKey journal)
    {
        using Cursor cursor = trees[StreamTree.Repairs].OpenCursor();
        return cursor.SeekFloor(journal.With(long.MaxValue).Span) && journal.TryReadNext(cursor.Key, out long number)
            ? number
            : 0;
    }

    private static void Put(StreamTrees trees, in StreamKey journal, long number, RepairEntry entry)
    {
        trees.Put(StreamTree.Repairs, journal.With(number).Span, [], entry.ToByteArray());
        if (trees.TryFirst(StreamTree.Repairs, journal, 0, out long oldest, out _) && oldest <= number - MaxRecords)
        {
            trees.Delete(StreamTree.Repairs, journal.With(oldest).Span);
        }
    }
}
