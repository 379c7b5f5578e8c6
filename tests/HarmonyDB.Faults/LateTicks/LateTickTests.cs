using Xunit;

namespace HarmonyDB.Faults.LateTicks;

public sealed class LateTickTests
{
    [Fact]
    public void Read_OtherLinesBetween_FindsEach()
    {
        string[] lines =
        [
            "2026-11-22 14:00:00 INFO n1 follows n2",
            "2026-11-22 14:00:03 WARN The Raft tick fired 251 ms late. Since the previous tick, the GC paused for 12 "
            + "ms, and the thread waited 230 ms for a CPU.",
        ];

        var expected = new LateTick(
            TimeSpan.FromMilliseconds(251), TimeSpan.FromMilliseconds(12), TimeSpan.FromMilliseconds(230));
        Assert.Equal([expected], LateTick.Read(lines));
    }
}
