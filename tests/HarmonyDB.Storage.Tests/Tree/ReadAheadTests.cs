using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>The kernel does not read ahead in the store, so the store requests what it knows that it needs.</summary>
public sealed class ReadAheadTests : IDisposable
{
    private const int Keys = 20_000;
    private const int PageBytes = 4096;

    private readonly MapFaultDisk _disk;
    private readonly Store _store;

    public ReadAheadTests()
    {
        var disk = new SimulatedDisk(1);
        disk.CreateDirectory("/data");
        _disk = new MapFaultDisk(disk);
        using (var store = Store.Open("/data/store", new StoreOptions { Disk = _disk }))
        {
            using WriteTransaction write = store.BeginWrite();
            TreeWriter tree = write.OpenTree("t"u8);
            for (int i = 0; i < Keys; i++)
            {
                tree.Put(KeyOf(i), new byte[200]);
            }

            write.Commit(Durability.Flushed);
        }

        _store = Store.Open("/data/store", new StoreOptions { Disk = _disk });
        (_disk.HasRecentCacheMisses, _disk.Reads) = (true, []);
    }

    [Theory]
    [InlineData("ascending")]
    [InlineData("descending")]
    [InlineData("check")]
    [InlineData("backup")]
    public void AWalk_RequestsNearlyAllItsPagesAhead(string walk)
    {
        using ReadTransaction read = _store.BeginRead();
        read.TryOpenTree("t"u8, out TreeReader tree);
        if (walk == "check")
        {
            Assert.Empty(_store.Check().Problems);
        }
        else if (walk == "backup")
        {
            _store.Backup(Stream.Null);
        }
        else
        {
            Assert.Equal(Keys, Count(walk == "ascending" ? tree.Range([], []) : tree.RangeDescending([], []), Keys));
        }

        (int requested, int used, int unrequested) = Tally();
        Assert.InRange(used, 1_000, requested + 20);
        Assert.InRange(unrequested, 0, 20);
    }

    [Fact]
    public void AShortScan_RequestsFewPages_AndNoneWhileTheCacheHasAll()
    {
        using ReadTransaction read = _store.BeginRead();
        read.TryOpenTree("t"u8, out TreeReader tree);
        Count(tree.Range(KeyOf(5_000), []), 50);
        Assert.InRange(Tally().Requested, 1, 4);

        (_disk.HasRecentCacheMisses, _disk.Reads) = (false, []);
        Count(tree.Range([], []), Keys);
        Assert.Equal(0, Tally().Requested);
    }

    [Fact]
    public void Prefetch_RequestsTheLeavesOfItsKeys_AndNoOthers()
    {
        ReadOnlyMemory<byte>[] keys = [.. Enumerable.Range(0, 300).Select(i => KeyOf(i * 7_919 % Keys))];
        using ReadTransaction read = _store.BeginRead();
        read.TryOpenTree("t"u8, out TreeReader tree);

        tree.Prefetch(keys);
        Assert.All(keys, key => Assert.True(tree.TryGet(key.Span, out _)));

        // Only the roots are read without a request.
        (int requested, int used, int unrequested) = Tally();
        Assert.InRange(unrequested, 1, 2);
        Assert.Equal(used - unrequested, requested);
    }

    public void Dispose() => _store.Dispose();

    private static byte[] KeyOf(int number) => System.Text.Encoding.ASCII.GetBytes($"{number:D8}");

    private static int Count(KeyRange range, int limit)
    {
        int count = 0;
        foreach (KeyRange.Entry entry in range)
        {
            if (++count == limit)
            {
                break;
            }
        }

        return count;
    }

    // In pages: requested, used, and used without an earlier request.
    private (int Requested, int Used, int Unrequested) Tally()
    {
        (HashSet<long> requested, HashSet<long> used, int unrequested) = ([], [], 0);
        foreach ((bool isRequest, long offset, long lengthBytes) in _disk.Reads!)
        {
            for (long page = offset / PageBytes; page < (offset + lengthBytes) / PageBytes; page++)
            {
                unrequested += (isRequest ? requested : used).Add(page) && !requested.Contains(page) ? 1 : 0;
            }
        }

        return (requested.Count, used.Count, unrequested);
    }
}
