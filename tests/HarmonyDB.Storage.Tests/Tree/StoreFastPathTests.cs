using System.Buffers.Binary;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Gives the same commands to a store with the fast paths of inserts and to one without.</summary>
public sealed class StoreFastPathTests
{
    [Theory]
    [InlineData(1, 4096, 0, long.MaxValue)]
    [InlineData(2, 4096, 30, long.MaxValue)]
    [InlineData(3, 4096, 5, 96 << 10)]
    [InlineData(4, 4096, 1274, long.MaxValue)]
    [InlineData(5, 4096, 1279, 64 << 10)]
    [InlineData(6, 65536, 2, 1 << 20)]
    [Trait("Speed", "Slow")]
    public void FastPaths_MixedCommands_GiveTheSameResults(int seed, int pageBytes, int prefixBytes, long maxDirtyBytes)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk((ulong)seed, 256L << 20);
        using Store fast = Open(disk, usesFastPaths: true, pageBytes, maxDirtyBytes);
        using Store general = Open(disk, usesFastPaths: false, pageBytes, maxDirtyBytes);
        var random = new Random(seed);
        for (int round = 0; round < 10; round++)
        {
            using ReadTransaction fastBefore = fast.BeginRead(), generalBefore = general.BeginRead();
            using (WriteTransaction first = fast.BeginWrite(), second = general.BeginWrite())
            {
                var trees = new Twins(
                    first.OpenTree(StoreFixture.TreeName), second.OpenTree(StoreFixture.TreeName), random, prefixBytes);
                for (int i = 0; i < (prefixBytes < 1000 ? 16 : 4); i++)
                {
                    trees.PutSeries();
                }

                if (round % 4 != 2)
                {
                    Durability durability = round % 3 == 0 ? Durability.Flushed : Durability.Deferred;
                    first.Commit(durability);
                    second.Commit(durability);
                }
            }

            using ReadTransaction fastAfter = fast.BeginRead(), generalAfter = general.BeginRead();
            AssertSame(generalBefore, fastBefore);
            AssertSame(generalAfter, fastAfter);
            StoreFixture.AssertHealthy(fast);
        }
    }

    [Fact]
    public void FastPaths_RunThatReachesASeparator_ContinuesInTheNextLeaf()
    {
        // Every gap between two leaves is filled once, also where their parents differ.
        const int Count = 2000;
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        StoreFixture.Fill(store, 0, Count, valueBytes: 900);
        Assert.Equal(3, Assert.Single(store.Check().Trees).Levels);
        for (int i = 1; i < Count; i++)
        {
            using WriteTransaction transaction = store.BeginWrite();
            TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
            tree.Put([.. StoreFixture.Key(i - 1), 0], []);
            tree.Put(StoreFixture.Key(i), [1]);
            Assert.Equal(Count + 1, tree.Count);
        }
    }

    [Theory]
    [InlineData(int.MaxValue, 1, 1.01)]
    [InlineData(int.MaxValue, 10, 1.01)]
    [InlineData(int.MaxValue, 50, 1.01)]
    [InlineData(int.MaxValue, 120, 1.01)]
    [InlineData(int.MaxValue, 300, 1.01)]
    [InlineData(100, 1, 1.01)]
    [InlineData(100, 50, 1.01)]
    [InlineData(4, 20, 1.01)]
    [InlineData(1, 1000, 0.85)]
    public void FastPaths_RunsInTheMiddle_TakeNoMoreLeaves(int places, int runLength, double maxRatio)
    {
        Assert.InRange((double)CountLeaves(usesFastPaths: true) / CountLeaves(usesFastPaths: false), 0.5, maxRatio);

        long CountLeaves(bool usesFastPaths)
        {
            using SimulatedDisk disk = StoreFixture.CreateDisk();
            using Store store = Open(disk, usesFastPaths);
            var random = new Random(7);
            (byte[] key, byte[] value) = (new byte[8], new byte[100]);
            using WriteTransaction transaction = store.BeginWrite();
            TreeWriter tree = transaction.OpenTree(StoreFixture.TreeName);
            for (int i = 0; i < 30_000; i++)
            {
                if (i % runLength == 0)
                {
                    tree.Put([0xFF], []);
                    BinaryPrimitives.WriteInt32BigEndian(key, random.Next(places));
                }

                BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(4), i);
                tree.Put(key, value);
            }

            transaction.Commit(Durability.Deferred);
            return Assert.Single(store.Check().Trees).LeafPageCount;
        }
    }

    [Theory]
    [InlineData(0, 20_000)]
    [InlineData(1400, 600)]
    public void FastPaths_RandomInserts_GiveTheSameEntriesInNoMoreBytes(int middleBytes, int count)
    {
        // Long keys that begin with the same byte differ only beyond their stubs.
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store fast = Open(disk, usesFastPaths: true), general = Open(disk, usesFastPaths: false);
        var random = new Random(8);
        for (int round = 0; round < 10; round++)
        {
            var entries = new (byte[] Key, byte[] Value)[count / 10];
            for (int i = 0; i < entries.Length; i++)
            {
                entries[i] = (new byte[middleBytes + 12], new byte[random.Next(200)]);
                random.NextBytes(entries[i].Key);
                random.NextBytes(entries[i].Value);
                entries[i].Key.AsSpan(1, middleBytes).Clear();
            }

            Durability durability = round % 3 == 0 ? Durability.Flushed : Durability.Deferred;
            StoreFixture.Put(fast, durability, entries);
            StoreFixture.Put(general, durability, entries);
        }

        using ReadTransaction actual = fast.BeginRead(), expected = general.BeginRead();
        AssertSame(expected, actual);
        StoreFixture.AssertHealthy(fast);
        Assert.InRange(fast.Check().Trees[0].LeafUsedBytes, 1, general.Check().Trees[0].LeafUsedBytes * 1.001);
    }

    private static Store Open(
        Disk disk, bool usesFastPaths, int pageBytes = 4096, long maxDirtyBytes = long.MaxValue) => Store.Open(
            usesFastPaths ? "/data/fast.hdb" : "/data/general.hdb",
            new StoreOptions
            {
                Disk = disk,
                PageSizeBytes = pageBytes,
                MaxDirtyBytes = maxDirtyBytes,
                UsesFastPaths = usesFastPaths,
                ChecksOnDispose = true,
            });

    private static void AssertSame(ReadTransaction expected, ReadTransaction actual)
    {
        List<(byte[] Key, byte[] Value)> wanted = StoreFixture.ReadAll(expected), found = StoreFixture.ReadAll(actual);
        Assert.Equal(wanted.Count, found.Count);
        for (int i = 0; i < wanted.Count; i++)
        {
            Assert.True(wanted[i].Key.AsSpan().SequenceEqual(found[i].Key), "A key differs.");
            Assert.True(wanted[i].Value.AsSpan().SequenceEqual(found[i].Value), "A value differs.");
        }
    }

    /// <summary>The same tree in both stores.</summary>
    private sealed class Twins(TreeWriter fast, TreeWriter general, Random random, int prefixBytes)
    {
        private const int KeyCount = 1 << 17;

        /// <summary>Puts ascending, descending or random keys, with other commands between them.</summary>
        internal void PutSeries()
        {
            int number = random.Next(KeyCount);
            int step = Pick(1, 1, 1, 7, -1, 0, 0);
            int maxValueBytes = Pick(1, 30, 200, 200, 1100);
            int interruptEvery = Pick(10, 200, 5000);
            bool hasTails = random.Next(3) == 0;
            for (int left = Pick(5, 100, 900); left > 0; left--)
            {
                number = step == 0 ? random.Next(KeyCount) : number + step;
                byte[] key = Key(number, hasTails ? Pick(0, 1, 2, 3, 4, 9, 40, 300, 1400) : 0);
                if (random.Next(2) == 0)
                {
                    Seek(key);
                }

                if (random.Next(interruptEvery) == 0)
                {
                    Interrupt(number + random.Next(-3, 4));
                }

                byte[] value = new byte[random.Next(maxValueBytes)];
                random.NextBytes(value);
                fast.Put(key, value);
                general.Put(key, value);
                Assert.Equal(general.Count, fast.Count);
            }
        }

        private void Interrupt(int number)
        {
            byte[] key = Key(number);
            switch (random.Next(4))
            {
                case 0:
                    Assert.Equal(general.Delete(key), fast.Delete(key));
                    break;
                case 1:
                    byte[] start = Key(number - random.Next(100));
                    Assert.Equal(general.DeleteRange(start, key), fast.DeleteRange(start, key));
                    break;
                case 2:
                    Assert.Equal(
                        Record.Exception(() => general.Append(key, [1]))?.Message,
                        Record.Exception(() => fast.Append(key, [1]))?.Message);
                    break;
                default:
                    Seek(key);
                    break;
            }
        }

        private void Seek(byte[] key)
        {
            Assert.Equal(
                general.TryGetForPut(key, out ReadOnlySpan<byte> expected),
                fast.TryGetForPut(key, out ReadOnlySpan<byte> actual));
            Assert.True(expected.SequenceEqual(actual), "The value before a put differs.");
        }

        private byte[] Key(int number, int tailBytes = 0) =>
        [
            .. StoreFixture.Bytes(prefixBytes, 9),
            (byte)(number >> 16),
            (byte)(number >> 8),
            (byte)number,
            .. new byte[tailBytes],
        ];

        private int Pick(params ReadOnlySpan<int> choices) => choices[random.Next(choices.Length)];
    }
}
