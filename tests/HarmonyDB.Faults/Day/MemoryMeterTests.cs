using Xunit;

namespace HarmonyDB.Faults.Day;

public sealed class MemoryMeterTests
{
    [Fact]
    public void Growth_OfALeak_IsTheRatioOfThePeriods() => Assert.Equal(2.2, Growth(minute => minute));

    [Fact]
    public void Growth_WithOneLateBurst_IsOne() => Assert.Equal(1, Growth(minute => minute == 55 ? 300 : 30));

    private static double? Growth(Func<int, long> bytesAt) => MemoryMeter.Growth(
        [.. Enumerable.Range(0, 60).Select(at => new MemoryMeter.Sample(TimeSpan.FromMinutes(at), 1, bytesAt(at)))],
        TimeSpan.FromHours(1));
}
