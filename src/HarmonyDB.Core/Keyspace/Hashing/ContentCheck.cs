using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Compares a store's content with its state hash, which finds damage under valid checksums.</summary>
internal static class ContentCheck
{
    /// <summary>The flag that accepts a mismatch, for messages.</summary>
    public const string Override = "To take it as it is, with some wrong data, use --skip-hash-check (SkipHashCheck).";

    /// <summary>The same as the other overload, for a closed file.</summary>
    public static string? FindMismatch(Disk disk, string path, CancellationToken token)
    {
        using var store = Store.Open(path, new StoreOptions { Disk = disk, ReadOnly = true, MaximumReaders = 1 });
        return FindMismatch(store, token);
    }

    /// <summary>Reads all content, and returns a sentence if it does not match.</summary>
    /// <returns>Null also if the store has no keyspace of a known format.</returns>
    public static string? FindMismatch(Store store, CancellationToken token)
    {
        using ReadTransaction read = store.BeginRead();
        ulong? recorded = null;
        try
        {
            recorded = read.Mark == 0 ? null : KeyspaceReader.Hash(read).Value;
            ulong? computed = recorded is null ? null : KeyspaceReader.ComputeHash(read, token).Value;
            return computed == recorded
                ? null
                : $"The content does not match its recorded state hash ({computed:x16} instead of {recorded:x16}).";
        }
        catch (KeyspaceCorruptException e)
        {
            return recorded is null ? null : e.Message;
        }
    }

    /// <summary>Records the hash of the content as it is, so that scans and new members accept it.</summary>
    public static void Accept(Store store, CancellationToken token)
    {
        if (FindMismatch(store, token) is null)
        {
            return;
        }

        byte[] record = new byte[StateRecord.Bytes];
        try
        {
            using ReadTransaction read = store.BeginRead();
            StateHash hash = KeyspaceReader.ComputeHash(read, token);
            StateRecord.Write(record, KeyspaceReader.State(read) with { Hash = hash });
        }
        catch (KeyspaceCorruptException)
        {
            // It has no hash then. The other records can still be read from the restored store.
            return;
        }

        using WriteTransaction write = store.BeginWrite();
        write.OpenTree(KeyspaceLayout.SystemTree).Put(KeyspaceLayout.StateKey, record);
        write.Commit(Durability.Deferred);
    }
}
