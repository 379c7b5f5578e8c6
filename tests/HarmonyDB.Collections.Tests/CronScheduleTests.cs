using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

public class CronScheduleTests
{
    [Theory]
    [InlineData("15 4 10 * 5 either", "5,10,12,19,26")]
    [InlineData("0 15 4 10 * FRI either", "5,10,12,19,26")]
    [InlineData("15 4 12 * 5 both", "12")]
    [InlineData("15 4 * * 5 either", "5,12,19,26")]
    [InlineData("15 4 */2 * 5", "5,19")]
    [InlineData("15 4 10 * ?", "10")]
    public void DayAndWeekday_MatchAsTheExpressionSays(string expression, string days) =>
        Assert.Equal(days, DaysOfMarch(new CronSchedule(expression, "UTC")));

    [Fact]
    public void DayAndWeekday_WithoutAChoice_AreRefused_ButKeepTheirTimesIfTheyAreStored()
    {
        var refusal = Assert.Throws<FormatException>(() => new CronSchedule("15 4 12 * 5", "UTC"));
        var stored = CronSchedule.FromStored("15 4 12 * 5", "UTC");

        Assert.Contains("\"15 4 12 * 5 either\"", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("12", DaysOfMarch(stored));
        Assert.Equal(new CronSchedule("15 4 12 * 5 both", "UTC"), stored);
    }

    private static string DaysOfMarch(CronSchedule schedule)
    {
        List<int> days = [];
        var time = new DateTimeOffset(2027, 3, 1, 0, 0, 0, TimeSpan.Zero);
        while (schedule.NextAfter(time) is { Month: 3, Year: 2027 } next)
        {
            days.Add((time = next).Day);
        }

        return string.Join(',', days);
    }
}
