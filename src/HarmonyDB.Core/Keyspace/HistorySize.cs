using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Estimates of how much history a snapshot of the store has, and how much a delete would add.</summary>
internal static class HistorySize
{
    // An event and a tombstone, each without its key, in pages that are half full.
    private const int DeleteOverheadBytes = 128;

    /// <summary>The number of keys, and the number of entries in the history.</summary>
    public static (long Keys, long Changes) Count(ReadTransaction transaction) => (
        transaction.TryOpenTree(KeyspaceLayout.LatestTree, out TreeReader latest) ? latest.Count : 0,
        transaction.TryOpenTree(KeyspaceLayout.HistoryTree, out TreeReader history) ? history.Count : 0);

    /// <summary>The bytes that deleting a range adds until the next compaction. Stops counting above a limit.</summary>
    public static long OfDelete(ReadTransaction transaction, RangeBounds range, long limit)
    {
        var latest = new TreeView(transaction, KeyspaceLayout.LatestTree);
        if (range.IsEmpty || latest.IsEmpty)
        {
            return 0;
        }

        HistoryKey swept = KeyspaceReader.State(transaction).Swept;
        long bytes = 0;
        using var cursor = latest.OpenCursor();
        for (bool found = cursor.SeekCeiling(range.Start);
            found && range.IsBeforeEnd(cursor.Key);
            found = cursor.Next())
        {
            // A value that a compaction has removed from the history goes back into it.
            ReadOnlySpan<byte> stored = latest.Whole(cursor.Value);
            int value = KeyRecord.ReadLatest(stored).ModifiedAt < swept ? stored.Length : 0;
            bytes += DeleteOverheadBytes + (4L * cursor.Key.Length) + (2L * value);
            if (bytes > limit)
            {
                break;
            }
        }

        return bytes;
    }

    /// <summary>The same for the keys of a lease.</summary>
    public static long OfRevoke(ReadTransaction transaction, long lease, long limit)
    {
        if (!transaction.TryOpenTree(KeyspaceLayout.LeaseKeysTree, out TreeReader keys))
        {
            return 0;
        }

        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        long bytes = 0;
        using var cursor = keys.OpenCursor();
        for (bool found = cursor.SeekCeiling(id);
            found && bytes <= limit && cursor.Key.StartsWith(id);
            found = cursor.Next())
        {
            bytes += OfDelete(transaction, RangeBounds.Of(cursor.Key[id.Length..], []), limit);
        }

        return bytes;
    }
}
