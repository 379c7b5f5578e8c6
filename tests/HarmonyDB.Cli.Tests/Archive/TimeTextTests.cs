using Akka.Event;
using HarmonyDB.Cli.Commands.Archive;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class TimeTextTests
{
    private static readonly DateTimeOffset Instant = new(2026, 3, 1, 14, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("2026-03-01t14:30z")]
    [InlineData(" 2026-03-01 15:30 +1 ")]
    [InlineData("2026-03-01T14:30:00.123456789Z", 1234567)]
    [InlineData("2026-03-01T15:30:00,123456789+01:00", 1234567)]
    [InlineData("[2026-03-01 09:30:00.120 -05:00]", 1200000)]
    [InlineData("[2026-03-01 09:30:00 -05:00 INF]")]
    [InlineData("2026-03-01T15:30:00+0100")]
    [InlineData("2026-03-01 14:30:00.5+00", 5000000)]
    [InlineData("2026-03-01 08:30:00 -0600 CST")]
    [InlineData("Sun 2026-03-01 15:30:00 CET")]
    [InlineData("[03/01/2026 14:30:00.000Z]")]
    [InlineData("[01/Mar/2026:11:00:00 -0330]")]
    [InlineData("Sun Mar  1 14:30:00 UTC 2026")]
    [InlineData("Sun Mar  1 11:30:00 -03 2026")]
    [InlineData("Sun Mar  1 02:30:00 PM UTC 2026")]
    [InlineData("Sun Mar  1 20:00:00 IST 2026")]
    [InlineData("Sun 01 Mar 2026 09:30:00 AM EST")]
    [InlineData("Mon 02 Mar 2026 12:30:00 AM AEST")]
    [InlineData("Sun  1 Mar 14:30:00 GMT 2026")]
    [InlineData("Sun, 01 Mar 2026 15:30:00 +0100")]
    [InlineData("Sun Mar 1 15:30:00 2026 +0100")]
    [InlineData("Sunday, March 1, 2026 12:30:00\u202fPM -02:00")]
    [InlineData("03/13/2026 14:30 UTC", 12 * TimeSpan.TicksPerDay)]
    [InlineData("13/03/2026 14:30 UTC", 12 * TimeSpan.TicksPerDay)]
    [InlineData("[INFO][3/13/2026 2:30:00 PM][Thread 0001]", 12 * TimeSpan.TicksPerDay)]
    [InlineData("1772375400")]
    [InlineData("@1772375400.25", 2500000)]
    [InlineData("1772375400123", 1230000)]
    [InlineData("1772375400123456789", 1234567)]
    public void PrintedTime_IsRead(string text, long ticks = 0) => Assert.Equal(Instant.AddTicks(ticks), Parse(text));

    [Fact]
    public void LineOfTheNodesLog_IsRead()
    {
        var line = new Info("source", typeof(TimeTextTests), "text");
        Assert.InRange((line.Timestamp - Parse(line.ToString()).UtcDateTime).TotalMilliseconds, 0, 1);
    }

    [Theory]
    [InlineData("2026/03/01 14:30:00", "--time 2026-03-01T14:30:00+05:30 or --time 2026-03-01T14:30:00Z")]
    [InlineData("2026-03-01 02:30:00 PM", "with a zone. Write --time 2026-03-01T14:30:00+05:30")]
    [InlineData("Mar 01 14:30:00", "--time 2026-03-01T14:30:00+05:30")]
    [InlineData("Dec 31 14:30:00 UTC", "needs a year. Write --time 2025-12-31T14:30:00Z")]
    [InlineData("03/01/2026 14:30:00 UTC", "--time 2026-03-01T14:30:00Z or --time 2026-01-03T14:30:00Z")]
    [InlineData("Sun Mar 1 14:30:00 CST 2026", "several offsets. Write --time 2026-03-01T14:30:00-06:00 or")]
    [InlineData("2026-03-01 14:30:00 XYZ", "unknown zone XYZ")]
    [InlineData("Mon Mar 1 14:30:00 UTC 2026", "weekday")]
    [InlineData("2026-02-30T14:30Z", "does not exist")]
    [InlineData("2026-03-01T14:30+15", "does not exist")]
    [InlineData("20260301", "such as")]
    [InlineData("20260301143000", "such as")]
    [InlineData("", "such as")]
    public void DoubtfulTime_IsRejected_WithWhatToWrite(string text, string expected) =>
        Assert.Contains(expected, Assert.Throws<FormatException>(() => Parse(text)).Message);

    private static DateTimeOffset Parse(string text) => TimeText.Parse("--time", text, new IndianClock());

    private sealed class IndianClock : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone =>
            TimeZoneInfo.CreateCustomTimeZone("India", TimeSpan.FromHours(5.5), "India", "IST");

        public override DateTimeOffset GetUtcNow() => Instant;
    }
}
