using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Keys that do not fit into a node.</summary>
public sealed class StoreLongKeyTests
{
    private const int Inline = 1280;
    private static readonly string CopyPath = Path.GetFullPath("/data/copy.hdb");

    private static readonly Comparer<byte[]> Order =
        Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    [Theory]
    [InlineData(1, long.MaxValue, true)]
    [InlineData(2, 0, true)]
    [InlineData(3, long.MaxValue, false)]
    public void Store_RandomChangesOfKeysAroundTheInlineLimit_EqualsSortedDictionary(
        int seed, long maxDirtyBytes, bool mapsBeyondEnd)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(
            mapsBeyondEnd ? disk : new MapFaultDisk(disk), maxDirtyBytes: maxDirtyBytes);
        var random = new Random(seed);
        var model = new SortedDictionary<byte[], byte[]>(Order);
        for (int round = 0; round < 8; round++)
        {
            using (WriteTransaction transaction = store.BeginWrite())
            {
                TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
                for (int i = 0; i < 250; i++)
                {
                    Change(tree, model, random, grows: round % 4 < 2);
                }

                transaction.Commit(Durability.Deferred);
            }

            AssertHolds(store, model);
            AssertSearches(store, model, random);
        }
    }

    [Fact]
    public void Put_KeyAboveTheLimit_NamesTheLimitAndLeavesTheTransactionUsable()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        using WriteTransaction transaction = store.BeginWrite();
        TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);

        var error = Assert.Throws<ArgumentOutOfRangeException>(() => tree.Put(new byte[32_769], default));

        Assert.Contains("32768", error.Message, StringComparison.Ordinal);
        tree.Put(new byte[32_768], default);
        transaction.Commit(Durability.Deferred);
    }

    [Fact]
    public void Format_RisesWithTheFirstDurableLongKey_AndNeverFalls()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using (Store store = StoreFixture.Open(disk))
        {
            StoreFixture.Put(store, Durability.Flushed, (new byte[Inline], []));
            using (WriteTransaction aborted = store.BeginWrite())
            {
                aborted.OpenTree(StoreFixture.TreeName).Put(new byte[Inline + 1], default);
            }

            StoreFixture.Put(store, Durability.Flushed, ([1], []));
            Assert.Equal(1, Backup(store)[8]);
            StoreFixture.Put(store, Durability.Deferred, (new byte[Inline + 1], []));
            Assert.Equal([2, 2], Versions(disk));
            Assert.Equal(2, Backup(store)[8]);

            store.Checkpoint();
            Assert.Equal([2, 3], Versions(disk));
        }

        using Store reopened = StoreFixture.Open(disk);
        using (WriteTransaction transaction = reopened.BeginWrite())
        {
            transaction.OpenTree(StoreFixture.TreeName).DeleteRange(default, default);
            transaction.Commit(Durability.Flushed);
        }

        Assert.Equal([3, 3], Versions(disk));
    }

    [Theory]
    [InlineData("backup")]
    [InlineData("dump")]
    [InlineData("copy")]
    [InlineData("salvage")]
    public void Tool_KeysUpToTheLongestThatAFileHolds_AreAllInTheNewStore(string tool)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        var model = Model(100);
        model[StoreFixture.Bytes(StoreLimits.MaxKeyBytes, 7)] = [7];
        var options = new StoreOptions { Disk = disk, MaxKeyBytes = StoreLimits.MaxKeyBytes };
        using (Store store = Store.Open(StoreFixture.StorePath, options))
        {
            StoreFixture.Put(store, Durability.Flushed, [.. model.Select(static entry => (entry.Key, entry.Value))]);
            CopyWith(tool, store, disk);
        }

        using Store copy = Store.Open(CopyPath, new StoreOptions { Disk = disk });
        AssertHolds(copy, model);
    }

    [Fact]
    public void Compact_LongKeysAtTheEndOfTheFile_MovesThoseOfLeavesAndBranches()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        var model = Model(200);
        StoreFixture.Put(store, Durability.Flushed, ([0xFE], new byte[8 << 20]));
        StoreFixture.Put(store, Durability.Flushed, [.. model.Select(static entry => (entry.Key, entry.Value))]);
        StoreFixture.Put(store, Durability.Flushed, ([0xFE], model[[0xFE]] = []));

        Assert.True(store.Compact(maximumPagesPerStep: 50).IsFinished);

        Assert.InRange(store.Statistics.PageCount - store.Statistics.UsedPageCount, 0, 100);
        AssertHolds(store, model);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void DamagedKeyRun_IsNeverServed_IsReportedAndSalvageKeepsTheRest(bool isSeparator)
    {
        byte[][] keys = [.. Enumerable.Range(0, 300)
            .Select(static i => (byte[])[.. new byte[Inline], .. StoreFixture.Key(i)])];
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        OverflowReference run;
        byte[] damagedKey;
        using (Store store = StoreFixture.Open(disk))
        {
            StoreFixture.Put(store, Durability.Flushed, [.. keys.Select(static key => (key, key[^2..]))]);
            using ReadTransaction reader = store.BeginRead();
            reader.TryOpenTree(StoreFixture.TreeName, out TreeReader tree);
            NodePage root = reader.Pages.GetNode(tree.Root, 1);
            NodePage node = isSeparator ? root : reader.Pages.GetNode(root.Child(1), 0);
            Assert.True(node.TryGetLongKey(1, out run, out _));
            damagedKey = reader.Pages.KeyToArray(node, 1);
        }

        disk.FlipBits(StoreFixture.StorePath, ((long)run.FirstPageId * 4096) + 100, 1);

        using (Store store = StoreFixture.Open(disk, checks: false))
        {
            Assert.Throws<StoreDamagedException>(() => StoreFixture.Get(store, damagedKey));
            Assert.Contains(store.Check().Problems, problem => problem.StartsWith(
                $"Page {run.FirstPageId}:", StringComparison.Ordinal));
            var scrubber = new Scrubber(store);
            Assert.False(scrubber.Step(long.MaxValue));
            Assert.Equal(run.FirstPageId, Assert.Single(scrubber.Report.Damage).Page.Value);
        }

        SalvagedTree salvaged = Assert.Single(StoreSalvage.Run(StoreFixture.StorePath, CopyPath, disk).Trees);
        Assert.Equal(isSeparator ? (300, 0) : (299, 1), (salvaged.CopiedRecords, salvaged.LostRanges.Count));
    }

    private static void CopyWith(string tool, Store store, SimulatedDisk disk)
    {
        using ReadTransaction reader = store.BeginRead();
        using var stream = new MemoryStream();
        switch (tool)
        {
            case "backup":
                store.Backup(stream);
                stream.Position = 0;
                StoreBackup.Restore(stream, CopyPath, disk);
                break;
            case "dump":
                StoreDump.Write(store, reader, stream);
                stream.Position = 0;
                using (Store target = Store.Open(CopyPath, new StoreOptions { Disk = disk }))
                {
                    StoreDump.Load(target, stream);
                }

                break;
            case "copy":
                StoreCopy.Run(store, reader, CopyPath, disk);
                break;
            default:
                StoreSalvage.Run(StoreFixture.StorePath, CopyPath, disk);
                break;
        }
    }

    // Runs of one byte that end around the inline limit or far behind it, and a few bytes that tell them apart.
    private static byte[] NextKey(Random random)
    {
        int shared = random.Next(8) switch
        {
            0 => random.Next(1, 5),
            1 => random.Next(1, Inline),
            2 => random.Next(20) == 0 ? StoreLimits.DefaultMaxKeyBytes - 3 : 3000,
            _ => Inline + random.Next(-5, 3),
        };
        byte[] end = random.GetItems<byte>([0, 1, 0xFF], random.Next(4));
        byte[] key = [.. StoreFixture.Bytes(shared, random.GetItems<byte>([0, 1, 0xFF], 1)[0]), .. end];
        return shared < Inline - 5 && random.Next(2) == 0 ? [.. key, .. new byte[Inline]] : key;
    }

    private static SortedDictionary<byte[], byte[]> Model(int count)
    {
        var random = new Random(count);
        var model = new SortedDictionary<byte[], byte[]>(Order);
        while (model.Count < count)
        {
            model[NextKey(random)] = StoreFixture.Bytes(random.Next(40), (byte)model.Count);
        }

        return model;
    }

    private static void Change(TreeWriter tree, SortedDictionary<byte[], byte[]> model, Random random, bool grows)
    {
        bool isNew = model.Count == 0 || (grows && random.Next(4) > 0);
        byte[] key = isNew ? NextKey(random) : model.Keys.ElementAt(random.Next(model.Count));
        int dice = random.Next(100);
        if (dice < (grows ? 90 : 35))
        {
            if (dice % 2 == 0)
            {
                Assert.Equal(model.ContainsKey(key), tree.TryGetForPut(key, out _));
            }

            model[key] = StoreFixture.Bytes(random.Next(40), (byte)dice);
            tree.Put(key, model[key]);
        }
        else if (dice < 99)
        {
            Assert.Equal(model.Remove(key), tree.Delete(key));
        }
        else
        {
            byte[][] rest = [.. model.Keys.SkipWhile(other => Order.Compare(other, key) < 0)];
            int count = random.Next(Math.Min(rest.Length, 40) + 1);
            Assert.Equal(count, tree.DeleteRange(key, count < rest.Length ? rest[count] : default));
            Array.ForEach(rest[..count], removed => model.Remove(removed));
        }
    }

    private static void AssertHolds(Store store, SortedDictionary<byte[], byte[]> model)
    {
        StoreFixture.AssertHealthy(store);
        using ReadTransaction reader = store.BeginRead();
        StoreModel.AssertEqual(model, StoreFixture.ReadAll(reader));
    }

    private static void AssertSearches(Store store, SortedDictionary<byte[], byte[]> model, Random random)
    {
        using ReadTransaction reader = store.BeginRead();
        reader.TryOpenTree(StoreFixture.TreeName, out TreeReader tree);
        using Cursor cursor = tree.OpenCursor();
        byte[][] keys = [.. model.Keys];
        ReadOnlyMemory<byte>[] sought = [.. Enumerable.Range(0, 100).Select(_ => NextKey(random)), .. keys.Take(50)];
        var values = new ValueReference[sought.Length];
        tree.GetMany(sought, values);
        for (int i = 0; i < sought.Length; i++)
        {
            byte[] key = sought[i].ToArray();
            int found = Array.BinarySearch(keys, key, Order);
            int ceiling = found < 0 ? ~found : found;
            Assert.Equal((found >= 0, found >= 0), (tree.TryGet(key, out _), values[i].IsFound));
            Assert.Equal(ceiling, tree.CountRange(default, key));
            Assert.Equal(ceiling < keys.Length, cursor.SeekCeiling(key));
            Assert.True(ceiling == keys.Length || cursor.Key.SequenceEqual(keys[ceiling]));
            using KeyRange below = tree.RangeDescending(default, key);
            Assert.Equal(ceiling > 0, below.MoveNext());
            Assert.True(ceiling == 0 || below.Current.Key.SequenceEqual(keys[ceiling - 1]));
        }
    }

    private static byte[] Backup(Store store)
    {
        using var stream = new MemoryStream();
        store.Backup(stream);
        return stream.ToArray();
    }

    private static int[] Versions(SimulatedDisk disk)
    {
        byte[] file = StoreCrashTests.ReadFile(disk);
        return [.. new int[] { file[8], file[4096 + 8] }.Order()];
    }
}
