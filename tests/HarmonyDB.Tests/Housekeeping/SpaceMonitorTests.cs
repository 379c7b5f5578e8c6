using HarmonyDB.Housekeeping;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

public sealed class SpaceMonitorTests
{
    [Theory]
    [InlineData(0, 900, 100, 1000, true)]
    [InlineData(0, 900, 100, 20, false)]
    [InlineData(0, 900, 5000, 1000, false)]
    [InlineData(1000, 900, 5000, 1000, true)]
    [InlineData(1000, 500, 5000, 1000, false)]
    public void ShouldWarn_OnlyWhenRoomIsShortAndHistoryDominates(
        long quota, long used, long free, long changes, bool warns)
    {
        var space = new StoreSpace(FileBytes: 900, used, free);
        Assert.Equal(warns, new SpaceMonitor(quota).ShouldWarn(TimeSpan.Zero, space, keys: 10, changes));
    }

    [Theory]
    [InlineData(false, 1100, 0, 1000, true)]
    [InlineData(true, 1100, 0, 1000, false)]
    [InlineData(false, 1000, 0, 1000, false)]
    [InlineData(false, 5000, 0, 20, false)]
    [InlineData(false, 5000, 3000, 1000, false)]
    public void ShouldWarn_WithoutCompaction_OnceHistoryPassesAGibibyteAndDominates(
        bool compacts, long usedMebibytes, long streamMebibytes, long changes, bool warns)
    {
        var space = new StoreSpace(usedMebibytes << 20, usedMebibytes << 20, DiskFreeBytes: 1L << 40);
        var monitor = new SpaceMonitor(0) { CompactsItself = compacts };
        Assert.Equal(warns, monitor.ShouldWarn(TimeSpan.Zero, space, keys: 10, changes, streamMebibytes << 20));
    }

    [Fact]
    public void ShouldWarn_RepeatsEveryTenMinutes()
    {
        var monitor = new SpaceMonitor(0);
        IEnumerable<int> warned = Enumerable.Range(0, 25)
            .Where(minute => monitor.ShouldWarn(TimeSpan.FromMinutes(minute), new StoreSpace(900, 900, 0), 1, 100));
        Assert.Equal([0, 10, 20], warned);
    }
}
