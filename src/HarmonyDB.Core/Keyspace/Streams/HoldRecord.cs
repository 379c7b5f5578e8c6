using System.Globalization;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The totals of the deleted events that a journal keeps for one <see cref="ProjectionReader"/>. In the tree of holds,
/// it has the position 0, and each of those events follows it under its own position.
/// </summary>
/// <param name="Journal">The journal's name.</param>
/// <param name="Holder">The reader's id.</param>
/// <param name="Totals">The projection and its totals.</param>
internal sealed record HoldRecord(byte[] Journal, long Holder, ProjectionHold Totals)
{
    /// <summary>The prefix of its keys.</summary>
    public StreamKey Prefix => new StreamKey(Journal).With(Holder);

    /// <summary>What follows the two totals in its value.</summary>
    public byte[] Label => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{Totals.Name}/{Totals.Version}"));

    /// <summary>The records of all journals in a snapshot.</summary>
    public static List<HoldRecord> All(ReadTransaction snapshot) =>
        Read(new TreeView(snapshot, StreamLayout.NameOf(StreamTree.Holds)), []);

    /// <summary>The records under a prefix of the tree. Each takes one seek, however many events it has.</summary>
    /// <exception cref="KeyspaceCorruptException">One cannot be decoded.</exception>
    public static List<HoldRecord> Read(TreeView tree, ReadOnlySpan<byte> prefix)
    {
        List<HoldRecord> records = [];
        if (tree.IsEmpty)
        {
            return records;
        }

        using Cursor cursor = tree.OpenCursor();
        bool found = prefix.IsEmpty ? cursor.SeekFirst() : cursor.SeekCeiling(prefix);
        while (found && cursor.Key.StartsWith(prefix))
        {
            var journal = new StreamKey(StreamKey.JournalOf(cursor.Key));
            journal.TryReadNext(cursor.Key, out long holder);
            records.Add(new HoldRecord([.. StreamKey.JournalOf(cursor.Key)], holder, Decode(cursor.Value)));
            found = cursor.SeekCeiling(journal.With(holder + 1).Span);
        }

        return records;
    }

    /// <exception cref="KeyspaceCorruptException">It is not the value of such a record.</exception>
    public static ProjectionHold Decode(ReadOnlySpan<byte> stored)
    {
        (long events, long bytes) = ((long)Varint.Read(ref stored), (long)Varint.Read(ref stored));
        return Encoding.UTF8.GetString(stored).Split('/') is [var name, var number]
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int version)
                ? new ProjectionHold(name, version, events, bytes)
                : throw new KeyspaceCorruptException("The totals of a projection's held events cannot be decoded.");
    }

    /// <summary>Whether a snapshot has a held event that its projection has passed.</summary>
    public static bool AnyIsPassed(ReadTransaction snapshot)
    {
        var tree = new TreeView(snapshot, StreamLayout.NameOf(StreamTree.Holds));
        foreach (IGrouping<string, HoldRecord> journal in Read(tree, []).GroupBy(r => Convert.ToHexString(r.Journal)))
        {
            var keys = new KeyspaceView(snapshot, KeyspaceReader.State(snapshot));
            List<ProjectionReader> readers = ProjectionReader.HoldersOf(keys, journal.First().Journal);
            if (journal.Any(record => record.FirstPassed(tree, readers) is not null))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The position of its first event, if the projection has passed that or is gone; else null.</summary>
    public long? FirstPassed(TreeView tree, List<ProjectionReader> readers)
    {
        StreamKey prefix = Prefix;
        using Cursor cursor = tree.OpenCursor();
        return cursor.SeekCeiling(prefix.With(1).Span) && prefix.TryReadNext(cursor.Key, out long position)
            && position <= (readers.Find(reader => reader.Id == Holder)?.Progress.Position ?? long.MaxValue)
                ? position
                : null;
    }
}
