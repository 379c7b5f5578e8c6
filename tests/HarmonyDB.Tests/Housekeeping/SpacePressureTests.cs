using HarmonyDB.Housekeeping;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

/// <summary>Early compaction and the recovery of a full member. Sizes are in MiB, and the limit is 100.</summary>
public sealed class SpacePressureTests
{
    [Theory]
    [InlineData(1, 17, true)]
    [InlineData(1, 17, false)]
    [InlineData(80, 3, true)]
    public void SteadyRewrites_NeverFillTheStore_AndKeepRecentHistory(int live, int keptMinimum, bool hasQuota)
    {
        var early = new EarlyCompaction();
        long compacted = 0;
        for (long revision = 1; revision < 1000; revision++)
        {
            long used = live + revision - compacted;
            Assert.InRange(used, 0, 95);
            SpacePressure onDisk = new(new StoreSpace(used << 20, used << 20, (100 - used) << 20), 0, false);
            early.Observe(hasQuota ? Quota(used, used) : onDisk, revision, compacted, isSweeping: false);
            if (early.Due is { } target)
            {
                Assert.InRange(used, 70, 95);
                Assert.InRange(target, compacted + 1, revision - keptMinimum);
                compacted = target;
            }
        }
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(100, 50L)]
    public void FullDisk_CostsAllHistory_UnlessTheStoreIsTiny(long size, long? due)
    {
        var early = new EarlyCompaction();
        early.Observe(new(new StoreSpace(size << 20, size << 20, 128 << 20), 0, true), 50, 0, isSweeping: false);
        Assert.Equal(due, early.Due);
    }

    [Fact]
    public void OverQuota_ShrinksOnceThatHelps_AndClearsOnlyItsOwnAlarm()
    {
        var recovery = new SpaceRecovery();
        Assert.Equal(SpaceRemedy.None, At(0, file: 110, used: 10, hasAlarm: false));
        Assert.Equal(SpaceRemedy.None, At(1, file: 110, used: 105));
        Assert.Equal(SpaceRemedy.Shrink, At(2, file: 110, used: 10));
        Assert.Equal(SpaceRemedy.None, At(3, file: 110, used: 10));
        Assert.Equal(SpaceRemedy.Shrink, At(32, file: 110, used: 10));
        Assert.Equal(SpaceRemedy.Disarm, At(33, file: 11, used: 10));
        Assert.Equal(SpaceRemedy.None, At(34, file: 11, used: 10, hasAlarm: false));
        Assert.Equal(SpaceRemedy.None, At(35, file: 11, used: 10));

        SpaceRemedy At(int second, long file, long used, bool hasAlarm = true) =>
            recovery.Due(TimeSpan.FromSeconds(second), Quota(file, used), hasAlarm, isBusy: false);
    }

    private static SpacePressure Quota(long file, long used) =>
        new(new StoreSpace(file << 20, used << 20, 1L << 40), 100 << 20, IsDiskFull: false);
}
