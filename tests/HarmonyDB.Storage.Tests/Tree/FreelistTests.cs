using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

public sealed class FreelistTests
{
    [Fact]
    public void B13_HundredThousandFreeExtents_SurviveTheMapAndCostWhatChanged()
    {
        const int PageCount = 200_002;
        using SimulatedDisk disk = StoreFixture.CreateDisk(maximumFileBytes: 1L << 30);
        using IDiskFile diskFile = disk.Open("/data/file", DiskFileMode.CreateNew);
        diskFile.Allocate(PageCount * 4096L);
        using var file = new StoreFile(diskFile, 4096);
        var freelist = new Freelist(2, 4096) { Capacity = static () => PageCount };
        freelist.Allocate(PageCount - 2);
        freelist.Apply(3, [], new RetiredList());
        freelist.Commit();

        // Every second page is freed, so that no two free pages are neighbours.
        var freed = new RetiredList();
        for (ulong page = 3; page < PageCount; page += 2)
        {
            freed.Add(page, 1, 3);
        }

        freelist.Apply(4, [], freed);
        freelist.Reclaim([]);
        SpaceMapChange change = freelist.CreateMap(4, SpaceMap.Empty(4096));
        long freeCount = 100_000 - change.Written.Count;
        Assert.Equal((freeCount, PageCount), (freelist.FreeCount, (int)freelist.PageCount));
        Assert.Equal(8, change.Written.Count);
        change.Write(file);
        Freelist loaded = Load(file, change.Map, freelist.PageCount);
        Assert.Equal(freeCount, loaded.FreeCount);
        Assert.Equal(100_000, loaded.UsedCount);
        Assert.Equal(freelist.PageCount, loaded.PageCount);

        // One more commit, which changes one page near the end: one chunk and the index page above it.
        freelist.Apply(5, [], Retired(PageCount - 2, 3));
        freelist.Reclaim([]);
        SpaceMapChange next = freelist.CreateMap(5, change.Map);
        Assert.Equal(2, next.Written.Count);
        next.Write(file);
        Assert.Equal(99_999, Load(file, next.Map, freelist.PageCount).UsedCount);
        Assert.Equal(100_000, Load(file, change.Map, freelist.PageCount).UsedCount);

        // B2: a map that leads to a page of another kind, outside the file, or to a page that is older than it should
        // be.
        SpaceMap.Entry root = change.Map.Root;
        Assert.Throws<StoreDamagedException>(
            () => SpaceMap.Read(file, Meta(new SpaceMap.Entry(2, 4), freelist.PageCount), new PageBitmap()));
        Assert.Throws<StoreDamagedException>(() =>
            SpaceMap.Read(file, Meta(root with { Page = PageCount + 5000 }, freelist.PageCount), new PageBitmap()));
        Assert.Throws<StoreDamagedException>(
            () => SpaceMap.Read(file, Meta(root with { Transaction = 3 }, freelist.PageCount), new PageBitmap()));
        Assert.Throws<StoreDamagedException>(() => SpaceMap.Read(file, Meta(root, 32_512), new PageBitmap()));
    }

    [Fact]
    public void CreateMap_TakenBack_LeavesNoPageBehind()
    {
        var freelist = new Freelist(2, 4096);
        freelist.Allocate(1000);
        freelist.Apply(3, [], new RetiredList());
        freelist.Commit();
        SpaceMap empty = SpaceMap.Empty(4096);
        SpaceMapChange change = freelist.CreateMap(3, empty);
        freelist.UndoMap(change, empty);
        Assert.Equal(1, freelist.FreeCount);
        Assert.Equal(change.Written, freelist.CreateMap(3, empty).Written);
    }

    [Fact]
    public void CreateMap_TakenBackForWantOfSpace_LeavesNoPageBeyondTheFile()
    {
        var freelist = new Freelist(2, 4096) { Capacity = static () => 1002 };
        freelist.Allocate(1000);
        freelist.Apply(3, [], new RetiredList());
        freelist.Commit();
        SpaceMap empty = SpaceMap.Empty(4096);
        freelist.UndoMap(freelist.CreateMap(3, empty), empty);
        Assert.Equal((1002ul, 0), (freelist.PageCount, freelist.FreeCount));
    }

    [Theory]
    [InlineData(32, true)]
    [InlineData(31, false)]
    public void AllocateRoot_FreePagesAreScattered_TakesNeighboursFromTheHeadroom(ulong headroom, bool areNeighbours)
    {
        var freelist = new Freelist(2, 4096) { Capacity = () => 2002 + headroom };
        freelist.Allocate(2000);
        freelist.Commit();
        for (ulong page = 2; page < 2002; page += 10)
        {
            freelist.Release(page, 1);
        }

        ulong[] roots = [freelist.AllocateRoot(), freelist.AllocateRoot(), freelist.AllocateRoot()];
        Assert.Equal<ulong[]>(areNeighbours ? [2002, 2003, 2004] : [2, 12, 22], roots);
    }

    [Fact]
    public void B6_SeveralReadersOfOneState_KeepWhatItNeeds()
    {
        var freelist = new Freelist(2, 4096);
        ulong page = freelist.Allocate(1);
        freelist.Commit();
        freelist.Retire(10, Retired(99, 1));
        freelist.Retire(12, Retired(page, 5));
        freelist.Reclaim([2, 10, 10, 10, 10]);
        freelist.Reclaim([2, 10]);
        Assert.Equal(2, freelist.PendingCount);
        freelist.Reclaim([2]);
        Assert.Equal(1, freelist.PendingCount);
        Assert.Equal(1, freelist.FreeCount);
    }

    [Theory]
    [InlineData(4, 7, new ulong[] { 3, 7 }, true)]
    [InlineData(4, 7, new ulong[] { 4 }, false)]
    [InlineData(4, 7, new ulong[] { 3, 6, 9 }, false)]
    [InlineData(4, 7, new ulong[] { }, true)]
    public void Reclaim_FreesExactlyWhatNoPinnedStateNeeds(ulong birth, ulong unlinkedBy, ulong[] pins, bool isFree)
    {
        var freelist = new Freelist(2, 4096);
        ulong page = freelist.Allocate(1);
        freelist.Commit();
        freelist.Retire(unlinkedBy, Retired(page, birth));
        freelist.Reclaim(pins);
        Assert.Equal(isFree ? 1 : 0, freelist.FreeCount);
    }

    [Fact]
    public void Merge_PagesOfManyTransactions_TakeOneEntryPerWordAndPin_AndAreFreedAsBefore()
    {
        const int Pages = 64_000;
        static ulong BirthOf(ulong page) => 1 + (page * 7919 % 99);
        var retired = new RetiredList();
        for (ulong page = 0; page < Pages; page++)
        {
            retired.Add(page, 1, BirthOf(page));
        }

        retired.Merge([30, 30, 60, 120], newest: 99);

        Assert.Equal(Pages, retired.PageCount);
        Assert.InRange(retired.Entries.Length, Pages / 64, 3 * Pages / 64);
        var freed = new PageBitmap();
        foreach (ulong pin in (ulong[])[99, 60, 30, 0])
        {
            retired.RemoveWrittenAfter(pin, page => Assert.True(freed.Add(page)));
            for (ulong page = 0; page < Pages; page++)
            {
                Assert.Equal(BirthOf(page) > pin, freed.Contains(page));
            }
        }
    }

    [Fact]
    public void Add_SamePageAllocatedAndReleasedAgainAndAgain_ListStaysShort()
    {
        var allocated = new AllocatedPages();
        allocated.Add(5);
        for (int i = 0; i < 10_000; i++)
        {
            allocated.Add(700);
            allocated.Set.Remove(700);
        }

        Assert.InRange(allocated.Words.Length, 1, 100);
        allocated.Clear();
        Assert.Equal(0, allocated.Set.Count);
    }

    private static RetiredList Retired(ulong page, ulong birth)
    {
        var retired = new RetiredList();
        retired.Add(page, 1, birth);
        return retired;
    }

    private static Freelist Load(StoreFile file, SpaceMap map, ulong pageCount)
    {
        var used = new PageBitmap();
        SpaceMap read = SpaceMap.Read(file, Meta(map.Root, pageCount), used);
        Assert.Equal(map.Pages, read.Pages);
        var loaded = new Freelist(pageCount, 4096);
        loaded.Load(used, read, 9, new PageBitmap(), null, 9);
        return loaded;
    }

    private static MetaPage Meta(SpaceMap.Entry root, ulong pageCount) => new()
    {
        PageSizeBytes = 4096,
        StoreId = Guid.Empty,
        TxId = 9,
        Mark = 0,
        Root = 0,
        TreeCount = 0,
        PageCount = pageCount,
        MapRoot = root.Page,
        MapTxId = root.Transaction,
    };
}
