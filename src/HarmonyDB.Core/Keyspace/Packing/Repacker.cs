using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Where a <see cref="Repacker"/> continues. The default is the beginning.</summary>
/// <param name="Tree">An index of <see cref="PackedTree.All"/>.</param>
/// <param name="Key">The next key.</param>
internal readonly record struct RepackPosition(int Tree, byte[]? Key)
{
    public bool IsEnd => Tree == PackedTree.All.Count;
}

/// <summary>Splits the values that were stored before cluster version 5. Content and hashes stay the same.</summary>
internal static class Repacker
{
    private const int MaxStepBytes = 4 << 20;

    // What an entry counts as at least, and at most unless it is read.
    private const int MinEntryBytes = 64;
    private const int MaxSkippedBytes = 1 << 10;

    /// <summary>Runs one bounded step in a write transaction of its own, and returns the next position.</summary>
    public static RepackPosition Step(Store store, RepackPosition start)
    {
        byte[] name = PackedTree.All[start.Tree].Name;
        RepackPosition next = new(start.Tree + 1, null);
        using (ReadTransaction read = store.BeginRead())
        {
            if (!KeyspaceReader.State(read).Replay.PacksValues || new TreeView(read, name).IsEmpty)
            {
                return next;
            }
        }

        var rule = new PackingRule(store.PageSizeBytes) { IsEnabled = true };
        using WriteTransaction write = store.BeginWrite();
        var tree = new PackingWriter(write, name, rule);
        using Cursor cursor = tree.Tree.OpenCursor();
        (int bytes, bool hasChanged) = (0, false);
        for (bool found = cursor.SeekCeiling(start.Key); found && bytes < MaxStepBytes; found = cursor.Next())
        {
            int length = cursor.ValueLength;
            bool splits = rule.Splits(cursor.Key.Length, length);
            bytes += cursor.Key.Length
                + (splits ? length + store.PageSizeBytes : Math.Clamp(length, MinEntryBytes, MaxSkippedBytes));
            if (splits)
            {
                tree.Put(cursor.Key, cursor.Value.ToArray());
                hasChanged = true;
            }
        }

        next = cursor.IsOnEntry ? start with { Key = cursor.Key.ToArray() } : next;
        if (hasChanged)
        {
            // Flushed, so that later steps can use the pages that it frees.
            write.Commit(Durability.Flushed);
        }

        return next;
    }
}
