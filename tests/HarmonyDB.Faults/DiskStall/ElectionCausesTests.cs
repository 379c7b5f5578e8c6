using Xunit;

namespace HarmonyDB.Faults.DiskStall;

public sealed class ElectionCausesTests
{
    private const string Stood =
        "[INFO][2026-11-22T14:00:10.0000000Z][Thread 0019][raft] Candidate in term 3, no leader known. "
        + "A leader was last heard 512 ms ago.";
    private const string Led =
        "[INFO][2026-11-22T14:00:10.1000000Z][Thread 0019][raft] Leader in term 3, leader is n2.";

    [Theory]
    [InlineData("14:00:09.5000000", 300, 0, 0)] // The one that stood, or the leader, had been late before.
    [InlineData("14:00:10.2000000", 450, 0, 0)] // The leader was late at a campaign, and logged it afterwards.
    [InlineData("14:00:08.7000000", 300, 290, 1)] // Long before.
    [InlineData("14:00:10.7000000", 300, 290, 1)] // After it.
    [InlineData("14:00:10.0000000", 2700, 12, 1)] // For as long as the disk stalled: the actor waited for it.
    [InlineData("14:00:10.0000000", 2700, 2600, 0)] // As long, but for want of a processor.
    public void CountUnexplained_TimerRangLate_OnlyWhatItCanHaveCaused(
        string time, int lateMilliseconds, int waitedMilliseconds, int expected)
    {
        var late = $"[WARNING][2026-11-22T{time}Z][Thread 0019][raft] The Raft tick fired {lateMilliseconds} ms late. "
            + $"Since the previous tick, the GC paused for 0 ms, and the thread waited {waitedMilliseconds} ms "
            + "for a CPU.";

        Assert.Equal(
            expected,
            ElectionCauses.CountUnexplained([Led, late, Stood], firstTerm: 2, lastTerm: 3, TimeSpan.FromSeconds(3)));
    }

    [Fact]
    public void CountUnexplained_NoTimerLate_IsEveryNewTerm()
    {
        Assert.Equal(2, ElectionCauses.CountUnexplained(
            [Stood, "no time here", Led], firstTerm: 2, lastTerm: 4, TimeSpan.FromSeconds(3)));
        Assert.Equal(
            0, ElectionCauses.CountUnexplained([Stood, Led], firstTerm: 3, lastTerm: 3, TimeSpan.FromSeconds(3)));
    }
}
