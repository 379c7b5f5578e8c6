using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Log segments and the reserve grow with the data.</summary>
public sealed class GrowthTests : IDisposable
{
    private const long MiB = 1 << 20;

    private static readonly byte[] Payload = new byte[1_000_000];

    private readonly SimulatedDisk _disk = new(seed: 1);

    public void Dispose() => _disk.Dispose();

    [Theory]
    [InlineData("", 0, 4)]
    [InlineData("", 31, 16)]
    [InlineData("", 64, 64)]
    [InlineData("", 5000, 64)]
    [InlineData("limits.max-request-bytes = 3MiB", 0, 8)]
    [InlineData("log.segment-bytes = 64MiB", 0, 64)]
    [InlineData("log.segment-bytes = 3MiB", 5000, 3)]
    public void SegmentSize_FollowsSettingsAndData(string setting, long data, long expected) =>
        Assert.Equal(expected * MiB, SegmentSizes.Of(TestSettings.Read($"harmony {{ {setting} }}")).For(data * MiB));

    [Fact]
    public void LogGrows_ReserveAndSegmentsFollow_AlsoAfterACrash()
    {
        using (NodeFiles files = Open())
        {
            Assert.InRange(_disk.UsedBytes, 12 * MiB, 16 * MiB);
            Append(files, 9);
            Assert.Equal(((4 + 4 + 8) * MiB, 32 * MiB), (files.Log.LengthBytes, files.Reserve.HeldBytes));
            _disk.Crash();
        }

        using NodeFiles again = Open();
        Assert.Equal((9ul, 16 << 20, 32 * MiB), (again.Log.LastIndex, again.Log.SegmentBytes, again.Reserve.HeldBytes));
    }

    [Fact]
    public void StoreGrows_TheReserveFollows_AndAPreparedSegmentIsStillUsed()
    {
        using NodeFiles files = Open();
        Append(files, 3);
        files.Log.PrepareNextSegment()!.Run();
        using (WriteTransaction write = files.Store.BeginWrite())
        {
            write.OpenTree("large"u8).Put("key"u8, new byte[5 * MiB]);
            write.Commit(Durability.Flushed);
        }

        files.TakeReserve();
        Assert.Equal(16 * MiB, files.Reserve.HeldBytes);

        Append(files, 2);
        Assert.Equal((8 * MiB, 2), (files.Log.LengthBytes, FolderFixture.Segments(_disk).Length));
    }

    [Fact]
    public void ReserveCannotGrow_TheDiskIsFull_AndEachShareStillHoldsASegment()
    {
        using NodeFiles files = Open();

        // Only a volume of this size lets the reserve grow. The store's free pages fill it.
        using (WriteTransaction write = files.Store.BeginWrite())
        {
            write.OpenTree("large"u8).Put("key"u8, new byte[116 * MiB]);
            write.Commit(Durability.Flushed);
        }

        using (WriteTransaction write = files.Store.BeginWrite())
        {
            write.OpenTree("large"u8).Delete("key"u8);
            write.Commit(Durability.Flushed);
        }

        _disk.CapacityBytes = _disk.UsedBytes + (4 * MiB);

        Append(files, 5);

        Assert.False(files.Reserve.IsHeld);
        for (int share = 0; share < SpaceReserve.Shares; share++)
        {
            Assert.Throws<DiskFullException>(files.Log.RollSegment);
            Assert.True(files.Reserve.GiveUp());
            files.Log.RollSegment();
        }

        files.Log.TruncatePrefix(files.Log.LastIndex + 1);
        files.TakeReserve();
        Assert.True(files.Reserve.IsHeld);
    }

    [Fact]
    public void DirectoryWithLargerSegments_KeepsItsSizes()
    {
        Open("harmony.log.segment-bytes = 8MiB").Dispose();

        using NodeFiles files = Open();

        Assert.Equal((8 << 20, 16 * MiB), (files.Log.SegmentBytes, files.Reserve.HeldBytes));
    }

    [Fact]
    public void SmallVolume_LimitsSegments_AndALargerReserveOfAnEarlierRun()
    {
        _disk.CapacityBytes = 100 * MiB;
        Open("harmony.log.segment-bytes = 16MiB").Dispose();

        using NodeFiles files = Open();
        Append(files, 18);

        Assert.Equal((4 << 20, 8 * MiB, true), (files.Log.SegmentBytes, files.Reserve.HeldBytes, files.Reserve.IsHeld));
    }

    private static void Append(NodeFiles files, int entries)
    {
        for (int i = 0; i < entries; i++)
        {
            files.Log.Append(null, [new LogEntry(files.Log.LastIndex + 1, 1, (byte)EntryKind.Noop, Payload)]);
            files.GrowReserve();
        }

        files.Log.Flush();
    }

    private NodeFiles Open(string settings = "") =>
        DirectoryOpener.Open(TestSettings.Read(settings), _disk, () => FolderFixture.BirthId(1));
}
