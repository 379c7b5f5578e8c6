using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Damage under a valid checksum, as a release up to 0.6.0 could leave it.</summary>
internal static class SealedDamage
{
    /// <summary>Changes the last byte of the first key's value in a closed store.</summary>
    public static void Add(string path, byte change = 1)
    {
        using var store = Store.Open(path, new StoreOptions());
        Add(store, change);
    }

    public static void Add(Store store, byte change = 1)
    {
        using WriteTransaction write = store.BeginWrite();
        TreeWriter latest = write.OpenTree(KeyspaceLayout.LatestTree);
        using (Cursor cursor = latest.OpenCursor())
        {
            Assert.True(cursor.SeekFirst());
            byte[] altered = cursor.Value.ToArray();
            altered[^1] ^= change;
            latest.Put(cursor.Key.ToArray(), altered);
        }

        write.Commit(Durability.Flushed);
    }
}
