using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Counts of ranges, with the sums that the store remembers.</summary>
public sealed class StoreCountTests
{
    // Four entries fill a leaf, so that few keys make three levels.
    private const int ValueBytes = 900;
    private const int Keys = 6000;

    [Theory]
    [InlineData(1, long.MaxValue)]
    [InlineData(2, 64 << 10)]
    public void Count_SeededWritesAbortsAndOldSnapshots_EqualsTheModel(int seed, long maxDirtyBytes)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreFixture.CreateDisk(maximumFileBytes: 256L << 20);
        using Store store = StoreFixture.Open(disk, maxDirtyBytes: maxDirtyBytes);
        StoreFixture.Fill(store, 0, Keys, ValueBytes);
        var model = new SortedSet<int>(Enumerable.Range(0, Keys));
        var snapshots = new Queue<(ReadTransaction Reader, SortedSet<int> Model)>();
        for (int round = 0; round < 200; round++)
        {
            using (WriteTransaction writer = store.BeginWrite())
            {
                TreeWriter tree = writer.OpenTree(StoreFixture.TreeName);
                var changed = new SortedSet<int>(model);
                for (int step = random.Next(1, 4); step > 0; step--)
                {
                    Change(tree, changed, random);
                    AssertCounts(changed, (start, end) => tree.CountRange(start, end), random);
                }

                if (random.Next(4) > 0)
                {
                    writer.Commit(random.Next(4) == 0 ? Durability.Flushed : Durability.Deferred);
                    model = changed;
                }
            }

            snapshots.Enqueue((store.BeginRead(), model));
            foreach ((ReadTransaction reader, SortedSet<int> expected) in snapshots)
            {
                AssertCounts(expected, (start, end) => Count(reader, start, end), random);
            }

            // Without old readers, the next transactions reuse the pages.
            for (int kept = round % 50 < 10 ? 4 : 0; snapshots.Count > kept;)
            {
                snapshots.Dequeue().Reader.Dispose();
            }
        }
    }

    [Fact]
    public void Count_Repeated_ReadsOnlyTheEndsAndTheChangedBranches()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        StoreFixture.Fill(store, 0, Keys, ValueBytes);

        Assert.InRange(PagesReadByCount(store, Keys - 200), Keys / 5, Keys);
        Assert.InRange(PagesReadByCount(store, Keys - 200), 1, 6);

        StoreFixture.Put(store, Durability.Flushed, ([.. StoreFixture.Key(Keys / 2), 1], [1]));
        Assert.InRange(PagesReadByCount(store, Keys - 199), 7, 400);
        Assert.InRange(PagesReadByCount(store, Keys - 199), 1, 6);
    }

    [Fact]
    public void Count_CorruptLeaf_FailsEachTime()
    {
        var file = DamagedFile.Create();
        int[] leaves = file.NewestLeaves();
        file.Page(leaves[leaves.Length / 2])[PageHeader.CountOffset] ^= 1;
        using SimulatedDisk disk = file.OnDisk();
        using Store store = StoreFixture.Open(disk, checks: false);
        using ReadTransaction reader = store.BeginRead();

        Assert.Throws<StoreDamagedException>(() => Count(reader, [], []));
        Assert.Throws<StoreDamagedException>(() => Count(reader, [], []));
    }

    [Fact]
    public void SubtreeCounts_ThreadsReplaceEachOthersCounts_NoneIsWrong()
    {
        var counts = new SubtreeCounts(sets: 1);
        Parallel.For(0, 4, seed =>
        {
            var random = new Random(seed);
            for (int i = 0; i < 500_000; i++)
            {
                int number = random.Next(1, 9);
                var key = new SubtreeCounts.Key(2, (ulong)number, 0, 10);
                if (!counts.TryGet(key, out long count))
                {
                    counts.Add(key, number);
                }
                else if (count != number)
                {
                    Assert.Fail($"The count of {key} is {count}.");
                }
            }
        });
    }

    private static void Change(TreeWriter tree, SortedSet<int> model, Random random)
    {
        int first = random.Next(Keys);
        int length = random.Next(20) == 0 ? 300 : random.Next(1, 4);
        if (random.Next(2) == 0)
        {
            tree.DeleteRange(StoreFixture.Key(first), StoreFixture.Key(first + length));
            model.ExceptWith(Enumerable.Range(first, length));
            return;
        }

        foreach (int number in Enumerable.Range(first, length))
        {
            tree.Put(StoreFixture.Key(number), new byte[ValueBytes]);
            model.Add(number);
        }
    }

    // Fixed bounds find remembered sums. Random ones may be equal, or in the wrong order.
    private static void AssertCounts(SortedSet<int> model, Func<byte[], byte[], long> count, Random random)
    {
        int any = random.Next(Keys);
        (int?, int?)[] ranges =
            [(null, null), (100, 5900), (any, null), (null, any), (any, random.Next(Keys)), (any, any + (any % 9))];
        foreach ((int? start, int? end) in ranges)
        {
            Assert.Equal(model.Count(key => !(key < start) && !(key >= end)), count(Bound(start), Bound(end)));
        }

        static byte[] Bound(int? number) => number is { } key ? StoreFixture.Key(key) : [];
    }

    private static long Count(ReadTransaction reader, byte[] start, byte[] end)
    {
        Assert.True(reader.TryOpenTree(StoreFixture.TreeName, out TreeReader tree));
        return tree.CountRange(start, end);
    }

    // A reader marks each page of the file that it reads as verified.
    private static int PagesReadByCount(Store store, long expected)
    {
        using ReadTransaction reader = store.BeginRead();
        reader.ExpireVerified();
        Assert.Equal(expected, Count(reader, StoreFixture.Key(100), StoreFixture.Key(Keys - 100)));
        Snapshot state = reader.Snapshot;
        return Enumerable.Range(0, (int)state.PageCount).Count(page => state.Mapping.IsVerified((ulong)page));
    }
}
