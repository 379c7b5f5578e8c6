using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>How much of the log is kept: what is asked for, what followers need up to a length, and no more.</summary>
public sealed class LogWriterTests
{
    private const int SegmentBytes = 16 << 10;
    private const ulong Entries = 60;

    [Theory]
    [InlineData(60, 0, 1)]
    [InlineData(1, 0, 1)]
    [InlineData(1, long.MaxValue, 5)]
    [InlineData(1, 3 * SegmentBytes, 3)]
    [InlineData(30, long.MaxValue, 3)]
    [InlineData(30, 2 * SegmentBytes, 2)]
    public void Truncate_FollowerNeedsOlderEntries_AreKeptUpToTheLengthThatMayBe(
        ulong neededFrom, long followersRetainBytes, int segments)
    {
        using var disk = new SimulatedDisk(seed: 1, maximumFileBytes: 64 << 10);
        using SegmentedLog log = SegmentedLog.Open(
            disk, "/log", new LogOptions { OwnerId = 1, SegmentBytes = SegmentBytes, MaximumEntryBytes = 8 << 10 });
        var writer = new LogWriter(log);
        Fill(writer);
        Assert.Equal(5 * SegmentBytes, log.LengthBytes);

        int deleted = Truncate(writer, log, new TruncateLogEffect(new LogIndex(Entries), RetainBytes: 0)
        {
            FollowersNeedFrom = new LogIndex(neededFrom),
            FollowersRetainBytes = followersRetainBytes,
        });

        Assert.Equal(segments * SegmentBytes, log.LengthBytes);
        Assert.Equal(5 - segments, deleted);
    }

    [Theory]
    [InlineData(false, 5)]
    [InlineData(true, 1)]
    public void W5_Truncate_DeletingNeedsSpaceAndThereIsNone_GivesTheReserveUpOrLeavesItForLater(
        bool hasReserve, int segments)
    {
        using var disk = new SimulatedDisk(seed: 1, maximumFileBytes: 64 << 10) { CopiesOnWrite = true };
        using SegmentedLog log = SegmentedLog.Open(
            disk, "/log", new LogOptions { OwnerId = 1, SegmentBytes = SegmentBytes, MaximumEntryBytes = 8 << 10 });
        using var reserve = new SpaceReserve(disk, "/", SegmentBytes);
        Assert.True(reserve.TryTake(SegmentBytes));
        var writer = new LogWriter(log, hasReserve ? reserve : null);
        Fill(writer);
        disk.CapacityBytes = disk.UsedBytes;
        var all = new TruncateLogEffect(
            new LogIndex(Entries), RetainBytes: 0)
        { FollowersNeedFrom = new LogIndex(Entries) };

        int deleted = Truncate(writer, log, all);
        Assert.Equal(5 - segments, deleted);
        Assert.Equal(segments * SegmentBytes, log.LengthBytes);

        disk.CapacityBytes = long.MaxValue;
        Truncate(writer, log, all);
        Assert.Equal(SegmentBytes, log.LengthBytes);
    }

    [Fact]
    public void Truncate_AfterARelease_KeepsOnlyWhatAFollowerOrTheArchiveNeeds()
    {
        using var disk = new SimulatedDisk(seed: 1, maximumFileBytes: 64 << 10);
        using SegmentedLog log = SegmentedLog.Open(
            disk, "/log", new LogOptions { OwnerId = 1, SegmentBytes = SegmentBytes, MaximumEntryBytes = 8 << 10 });
        var writer = new LogWriter(log);
        Fill(writer);
        var all = new TruncateLogEffect(new LogIndex(Entries + 1), RetainBytes: 1 << 30) { KeepsUnarchived = true };
        Assert.Equal(0, Truncate(writer, log, all));

        Assert.True(writer.TryRelease());

        Truncate(writer, log, all with { FollowersNeedFrom = new LogIndex(20) });
        Assert.InRange(log.FirstIndex, 2ul, 20ul);
        Truncate(writer, log, all, new LogHold(40, 1 << 30));
        Assert.InRange(log.FirstIndex, 21ul, 40ul);
        Truncate(writer, log, all);
        Assert.Equal(Entries + 1, log.FirstIndex);
    }

    private static int Truncate(LogWriter writer, SegmentedLog log, TruncateLogEffect truncate, LogHold? hold = null)
    {
        int deleted = 0;
        while (writer.Truncate(truncate, hold) is { } first)
        {
            Assert.Equal(log.FirstIndex, first.Value);
            Assert.True(++deleted < 10, "It never ends.");
        }

        return deleted;
    }

    private static void Fill(LogWriter writer)
    {
        for (ulong index = 1; index <= Entries; index++)
        {
            writer.Append(new AppendEffect(
                index, null, [new Entry(new LogIndex(index), new Term(1), EntryKind.Noop, new byte[900])],
                MustFlush: true));
        }

        writer.Flush();
    }
}
