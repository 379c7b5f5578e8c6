using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Reads of the leases in a snapshot of the store, on the caller's thread.</summary>
internal static class LeaseReader
{
    /// <summary>Finds a lease.</summary>
    /// <exception cref="KeyspaceCorruptException">Its record is corrupt.</exception>
    public static bool TryGet(ReadTransaction transaction, long lease, out LeaseRecord record)
    {
        Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
        KeyspaceLayout.WriteLeaseId(id, lease);
        if (transaction.TryOpenTree(KeyspaceLayout.LeasesTree, out var leases) && leases.TryGet(id, out var stored))
        {
            record = LeaseRecord.Read(stored);
            return true;
        }

        record = default;
        return false;
    }

    /// <summary>All leases, in the order of their ids.</summary>
    /// <exception cref="KeyspaceCorruptException">A record is corrupt.</exception>
    public static List<(long Id, LeaseRecord Record)> All(ReadTransaction transaction)
    {
        var found = new List<(long, LeaseRecord)>();
        if (transaction.TryOpenTree(KeyspaceLayout.LeasesTree, out var leases))
        {
            using var cursor = leases.OpenCursor();
            for (var isAt = cursor.SeekCeiling([]); isAt; isAt = cursor.Next())
            {
                found.Add((KeyspaceLayout.ReadLeaseId(cursor.Key), LeaseRecord.Read(cursor.Value)));
            }
        }

        return found;
    }

    /// <summary>Copies of the keys attached to a lease, in key order.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="share">The budget share that the copies are charged to; null for none.</param>
    /// <exception cref="TooManyRequestsException">They do not fit the budget.</exception>
    public static List<ReadOnlyMemory<byte>> Keys(ReadTransaction transaction, long lease, AnswerShare? share = null)
    {
        var found = new List<ReadOnlyMemory<byte>>();
        if (transaction.TryOpenTree(KeyspaceLayout.LeaseKeysTree, out var keys))
        {
            Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
            KeyspaceLayout.WriteLeaseId(id, lease);
            using var cursor = keys.OpenCursor();
            if (share is not null)
            {
                // Reserve the whole size before the first copy, as other reads do.
                var (count, bytes) = (0L, 0L);
                for (var isAt = cursor.SeekCeiling(id); isAt && cursor.Key.StartsWith(id); isAt = cursor.Next())
                {
                    count++;
                    bytes += cursor.Key.Length - id.Length;
                }

                share.Take(count, bytes);
            }

            for (var isAt = cursor.SeekCeiling(id); isAt && cursor.Key.StartsWith(id); isAt = cursor.Next())
            {
                found.Add(cursor.Key[id.Length..].ToArray());
            }
        }

        return found;
    }

    /// <summary>Measures the keys attached to a lease, and stops once they reach a limit.</summary>
    public static LeaseSize Measure(ReadTransaction transaction, long lease, LeaseSize limit)
    {
        LeaseSize size = default;
        if (transaction.TryOpenTree(KeyspaceLayout.LeaseKeysTree, out var keys))
        {
            var latest = new TreeView(transaction, KeyspaceLayout.LatestTree);
            Span<byte> id = stackalloc byte[KeyspaceLayout.LeaseIdBytes];
            KeyspaceLayout.WriteLeaseId(id, lease);
            using var cursor = keys.OpenCursor();
            var isAt = cursor.SeekCeiling(id);
            for (; isAt && cursor.Key.StartsWith(id) && !size.Reaches(limit); isAt = cursor.Next())
            {
                var key = cursor.Key[id.Length..];
                size += new LeaseSize(1, key.Length + (latest.TryGet(key, out var stored) ? stored.Length : 0));
            }
        }

        return size;
    }

    /// <summary>Adds leases and their keys to a hash of the content.</summary>
    public static void AddTo(ref StateHash hash, ReadTransaction transaction)
    {
        hash.AddTree(transaction, KeyspaceLayout.LeasesTree, KeyspaceLayout.LeasesHashPart);
        hash.AddTree(transaction, KeyspaceLayout.LeaseKeysTree, KeyspaceLayout.LeaseKeysHashPart);
    }
}
