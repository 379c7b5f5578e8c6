using Xunit;

namespace HarmonyDB.Faults.Lifecycle;

public sealed class LifecycleHistoryTests
{
    [Theory]
    [InlineData("serves 1|ack e0 1 a|serves 1|dump|ack e0 2 b|state e0 a", null)]
    [InlineData("serves 1|ack e0 1 a|ack e0 2 b|restore|serves 2|ack e0 2 c|dump|state e0 a c", null)]
    [InlineData("serves 1|serves 2", "1 and 2 both served")]
    [InlineData("serves 1|ack e0 1 a|restore|serves 1", "after a restore")]
    [InlineData("ack e0 1 a|dump|state e0 b", "is lost")]
    [InlineData("ack e0 1 a|restore|dump", "is lost")]
    [InlineData("dump|state e0 a|state e1 a", "recovered 2 times")]
    public void Violations_NameASecondDatabaseAndLostOrRepeatedEvents(string reports, string? expected)
    {
        var history = new LifecycleHistory();
        foreach (string report in reports.Split('|'))
        {
            if (report == "restore")
            {
                history.Restored(acknowledged: 1);
            }
            else if (report == "dump")
            {
                history.ExpectStates();
            }
            else
            {
                history.Record(report.Split(' '));
            }
        }

        string? found = history.Violations().SingleOrDefault();

        Assert.True(
            expected is null ? found is null : found?.Contains(expected, StringComparison.Ordinal) == true, found);
    }
}
