using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>
/// B22: a store at its limit, whichever that is, can be emptied as soon as no reader is left, and used again.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class StoreFullTests
{
    public static TheoryData<int, bool> Seeds
    {
        get
        {
            var seeds = new TheoryData<int, bool>();
            for (int seed = 1; seed <= 8; seed++)
            {
                seeds.Add(seed, seed % 2 == 0);
            }

            return seeds;
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void B22_StoreAtItsLimit_CanDeleteOnceItsReadersHaveEnded(int seed, bool isDiskFull)
    {
        var random = new Random(seed);
        for (int pages = 40; pages < 1400; pages += 1 + (pages / 8))
        {
            string when = $"Seed {seed}, {pages} pages.";
            using SimulatedDisk disk = StoreFixture.CreateDisk();
            Store store = Open(disk, pages, isDiskFull);
            var readers = new List<ReadTransaction>();
            int keyCount = 10 * pages;
            int refused = 0;
            for (int step = 0; refused < 60 && step < 4000; step++)
            {
                refused += Step(store, random, readers, keyCount) ? 0 : 1;
                if (random.Next(200) == 0)
                {
                    readers.ForEach(static reader => reader.Dispose());
                    readers.Clear();
                    store.Dispose();
                    store = Open(disk, pages, isDiskFull);
                }
            }

            Assert.True(refused == 60, when);
            readers.ForEach(static reader => reader.Dispose());
            try
            {
                Empty(store, random, keyCount);
                StoreFixture.Fill(store, 0, 5, 100);
                StoreFixture.AssertHealthy(store);
                Assert.True(store.Statistics.FileBytes <= pages * 4096L, when);
            }
            catch (IOException exception)
            {
                Assert.Fail($"{when} {exception}");
            }

            store.Dispose();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void B22_DeletesThatAReaderMadeUseUpAllRoom_GoOnOnceItHasEnded(bool isDiskFull)
    {
        const int KeysPerLeaf = 12;
        for (int pages = 200; pages < 400; pages += 7)
        {
            using SimulatedDisk disk = StoreFixture.CreateDisk();
            using Store store = Open(disk, pages, isDiskFull);
            int filled = 0;
            while (Record.Exception(() => StoreFixture.Fill(store, filled, filled + KeysPerLeaf, 300)) is null)
            {
                filled += KeysPerLeaf;
            }

            // Each copies another leaf, which the reader keeps, and so does the durable state.
            ReadTransaction reader = store.BeginRead();
            int next = 0;
            while (next < filled && Record.Exception(() => Delete(store, next)) is null)
            {
                next += KeysPerLeaf;
            }

            Assert.InRange(next, KeysPerLeaf, filled - KeysPerLeaf);
            reader.Dispose();
            for (; next < filled; next += KeysPerLeaf)
            {
                Delete(store, next);
            }

            StoreFixture.AssertHealthy(store);
        }
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1 << 20, 100)]
    public void B22_StoreThatWasCompacted_CanDeleteWhenOthersFillTheDisk(long reserveBytes, int deletesPerTransaction)
    {
        const int KeysPerLeaf = 18;
        for (int left = deletesPerTransaction * KeysPerLeaf; left < 2000; left += 100)
        {
            using SimulatedDisk disk = StoreFixture.CreateDisk();
            using Store store = Store.Open(
                StoreFixture.StorePath, new StoreOptions { Disk = disk, ReserveBytes = reserveBytes });
            StoreFixture.Fill(store, 0, 4000, 200);
            using (WriteTransaction transaction = store.BeginWrite())
            {
                transaction.OpenTree(StoreFixture.TreeName).DeleteRange(StoreFixture.Key(left), StoreFixture.Key(4000));
                transaction.Commit(Durability.Flushed);
            }

            Assert.True(store.Compact().IsFinished);
            disk.CapacityBytes = store.Statistics.FileBytes;
            using (WriteTransaction transaction = store.BeginWrite())
            {
                TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
                for (int i = 0; i < deletesPerTransaction; i++)
                {
                    Assert.True(tree.Delete(StoreFixture.Key(i * KeysPerLeaf)));
                }

                transaction.Commit(Durability.Flushed);
            }

            StoreFixture.AssertHealthy(store);
        }
    }

    [Fact]
    public void B22_StoreThatWasRestored_CanDeleteWhenOthersFillTheDisk()
    {
        for (int count = 1; count < 4000; count += 1 + count)
        {
            using SimulatedDisk disk = StoreFixture.CreateDisk();
            using var backup = new MemoryStream();
            using (Store store = StoreFixture.Open(disk))
            {
                StoreFixture.Fill(store, 0, count, 200);
                store.Backup(backup);
            }

            disk.Delete(StoreFixture.StorePath);
            backup.Position = 0;
            StoreBackup.Restore(backup, StoreFixture.StorePath, disk);
            disk.CapacityBytes = disk.UsedBytes;
            using Store restored = StoreFixture.Open(disk);
            using (WriteTransaction transaction = restored.BeginWrite())
            {
                Assert.True(transaction.OpenTree(StoreFixture.TreeName).Delete(StoreFixture.Key(count / 2)));
                transaction.Commit(Durability.Flushed);
            }

            StoreFixture.AssertHealthy(restored);
        }
    }

    private static void Delete(Store store, int key)
    {
        using WriteTransaction transaction = store.BeginWrite();
        Assert.True(transaction.OpenTree(StoreFixture.TreeName).Delete(StoreFixture.Key(key)));
        transaction.Commit(Durability.Deferred);
    }

    private static Store Open(SimulatedDisk disk, int pages, bool isDiskFull)
    {
        disk.CapacityBytes = isDiskFull ? pages * 4096L : long.MaxValue;
        return Store.Open(
            StoreFixture.StorePath,
            new StoreOptions { Disk = disk, MaximumBytes = isDiskFull ? long.MaxValue : pages * 4096L });
    }

    private static bool Step(Store store, Random random, List<ReadTransaction> readers, int keyCount)
    {
        if (readers.Count < 4 && random.Next(8) == 0)
        {
            readers.Add(store.BeginRead());
        }
        else if (readers.Count > 0 && random.Next(20) == 0)
        {
            readers[0].Dispose();
            readers.RemoveAt(0);
        }

        try
        {
            if (random.Next(6) == 0)
            {
                store.Checkpoint();
                return true;
            }

            using WriteTransaction transaction = store.BeginWrite();
            TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
            bool deletes = random.Next(4) == 0;
            for (int i = random.Next(1, 20); i > 0; i--)
            {
                byte[] key = StoreFixture.Key(random.Next(keyCount));
                if (deletes)
                {
                    tree.Delete(key);
                }
                else
                {
                    tree.Put(key, StoreFixture.Bytes(random.Next(12) == 0 ? 6000 : 300, 1));
                }
            }

            transaction.Commit(random.Next(3) == 0 ? Durability.Flushed : Durability.Deferred);
            return true;
        }
        catch (Exception exception) when (exception is DiskFullException or StoreSizeLimitException)
        {
            return false;
        }
    }

    private static void Empty(Store store, Random random, int keyCount)
    {
        bool deletesRanges = random.Next(2) == 0;
        for (int i = 0; i < keyCount; i += deletesRanges ? 100 : 1)
        {
            using WriteTransaction transaction = store.BeginWrite();
            TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
            bool isDeleted = deletesRanges
                ? tree.DeleteRange(StoreFixture.Key(i), StoreFixture.Key(i + 100)) > 0
                : tree.Delete(StoreFixture.Key(i));
            if (isDeleted)
            {
                transaction.Commit(random.Next(2) == 0 ? Durability.Flushed : Durability.Deferred);
            }
        }
    }
}
