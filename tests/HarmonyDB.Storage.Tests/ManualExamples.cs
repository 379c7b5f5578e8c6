using System.Buffers.Binary;
using System.Text;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests;

/// <summary>The examples of docs/reference/storage.md.</summary>
public sealed class ManualExamples : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-manual-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void Examples_GiveTheResultsOfTheirComments()
    {
        string path = Path.Combine(_directory.FullName, "store");
        string? colour = null;
        IReadOnlyList<byte[]> names;

        using var store = Store.Open(path, new StoreOptions());
        using (WriteTransaction write = store.BeginWrite())
        {
            write.OpenTree("settings"u8).Put("colour"u8, "blue"u8);
            write.Commit(Durability.Flushed);
        }

        using (ReadTransaction read = store.BeginRead())
        {
            if (read.TryOpenTree("settings"u8, out TreeReader tree) && tree.TryGet("colour"u8, out var value))
            {
                colour = Encoding.UTF8.GetString(value);
            }
        }

        using (WriteTransaction write = store.BeginWrite())
        {
            TreeWriter tenants = write.OpenTree("tenants"u8);
            tenants.OpenTree("acme"u8).OpenTree("users"u8).Put("ada"u8, "admin"u8);
            tenants.OpenTree("initech"u8).OpenTree("users"u8).Put("bob"u8, "guest"u8);
            tenants.DeleteTree("initech"u8);  // with its users
            names = tenants.ListTrees();      // acme
            write.Commit(Durability.Flushed);
        }

        using (WriteTransaction write = store.BeginWrite())
        {
            TreeWriter orders = write.OpenTree("orders"u8);
            byte[] key = new byte[8];
            BinaryPrimitives.WriteUInt64BigEndian(key, orders.NextSequence());  // sorts as the numbers do
            orders.Put(key, "two teapots"u8);
            write.Commit(Durability.Flushed);
        }

        using ReadTransaction last = store.BeginRead();
        Assert.Equal("blue", colour);
        Assert.Equal(["acme"], names.Select(Encoding.UTF8.GetString));
        Assert.True(last.TryOpenTree("orders"u8, out TreeReader numbered));
        Assert.True(numbered.TryGet([0, 0, 0, 0, 0, 0, 0, 1], out _));
        Assert.Equal(1UL, numbered.Sequence);
    }
}
