using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Pages that the device cannot read: touched in a mapping, they would end the process.</summary>
public sealed class UnreadablePagesTests
{
    private const int Records = 400;
    private const int LargeRecord = 1000;
    private const int LargeValueBytes = 30_000;

    [Fact]
    public void B24_AnyPageThatTheDeviceCannotRead_IsDamageAndTheOthersAreRead()
    {
        byte[] file = CreateFile();
        int damagedReads = 0;
        for (int page = 2; page < file.Length / 4096; page++)
        {
            using SimulatedDisk disk = StoreCrashTests.WithFile(file);
            disk.MakeUnreadable(StoreFixture.StorePath, (page * 8) + (page % 8));
            int readable = 0;
            try
            {
                using Store store = StoreFixture.Open(disk, checks: false);
                foreach (int record in Enumerable.Range(0, Records).Append(LargeRecord))
                {
                    readable += TryGet(store, record) ? 1 : 0;
                }
            }
            catch (StoreDamagedException damage)
            {
                // The map of used pages, which a store needs to open.
                Assert.Contains("the device cannot read it", damage.Message, StringComparison.Ordinal);
                readable = Records + 1;
            }

            damagedReads += Records + 1 - readable;
        }

        // Each record has a leaf and, with the others, a root and a tree of trees above it.
        Assert.InRange(damagedReads, 3 * (Records + 1), 4 * (Records + 1));
    }

    [Fact]
    public void B24_DeviceThatReadsNothingForSeconds_IsWaitedFor()
    {
        using SimulatedDisk inner = StoreCrashTests.WithFile(CreateFile());
        var disk = new MapFaultDisk(inner);
        using Store store = StoreFixture.Open(disk, checks: false);
        disk.Outage = TimeSpan.FromSeconds(3);
        Assert.True(TryGet(store, 7));
        Assert.True(disk.Outage <= TimeSpan.Zero);

        // While the store is open, it is unknown whether the device can read other pages: the page cache would serve
        // them.
        disk.Outage = TimeSpan.FromHours(1);
        StoreDamagedException damage = Assert.Throws<StoreDamagedException>(
            () => StoreFixture.Get(store, StoreFixture.Key(Records - 1)));
        Assert.True(damage.IsUnreadable);
        store.Dispose();
        Assert.Throws<DeviceFailedException>(
            () => StoreFileCheck.IsReadable(StoreFixture.StorePath, disk, damage.Page));
        disk.Outage = TimeSpan.Zero;
        Assert.True(StoreFileCheck.IsReadable(StoreFixture.StorePath, disk, damage.Page));
        inner.MakeUnreadable(StoreFixture.StorePath, (long)damage.Page.Value * 8);
        Assert.False(StoreFileCheck.IsReadable(StoreFixture.StorePath, disk, damage.Page));
    }

    [Fact]
    public void B24_ScrubAndCheck_FindThePageThatTheDeviceCannotRead()
    {
        byte[] file = CreateFile();
        int leaf = new DamagedFile(file).NewestLeaves()[1];
        using SimulatedDisk disk = StoreCrashTests.WithFile(file);
        disk.MakeUnreadable(StoreFixture.StorePath, leaf * 8);
        using Store store = StoreFixture.Open(disk, checks: false);
        Assert.Contains(store.Check().Problems, problem =>
            problem.Contains($"{leaf}", StringComparison.Ordinal)
            && problem.Contains("cannot read", StringComparison.Ordinal));
        var scrubber = new Scrubber(store);
        while (scrubber.Step(1 << 20))
        {
        }

        Assert.Equal((ulong)leaf, Assert.Single(scrubber.Report.Damage).Page.Value);
    }

    private static bool TryGet(Store store, int record)
    {
        try
        {
            Assert.Equal(ValueOf(record), StoreFixture.Get(store, StoreFixture.Key(record)));
            return true;
        }
        catch (StoreDamagedException damage)
        {
            Assert.True(damage.IsUnreadable);
            return false;
        }
    }

    private static byte[] ValueOf(int record) =>
        StoreFixture.Bytes(record == LargeRecord ? LargeValueBytes : 100, (byte)record);

    /// <summary>Two levels of records, and one with pages of its own.</summary>
    private static byte[] CreateFile()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using (Store store = StoreFixture.Open(disk))
        {
            StoreFixture.Fill(store, 0, Records, 100);
            StoreFixture.Put(store, Durability.Flushed, (StoreFixture.Key(LargeRecord), ValueOf(LargeRecord)));
        }

        return StoreCrashTests.ReadFile(disk);
    }
}
