using HarmonyDB.Configuration;
using HarmonyDB.Housekeeping;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

/// <summary>When history is compacted, and how much, in virtual time: a second a step, one revision each.</summary>
public sealed class AutoCompactionTests
{
    [Fact]
    public void Off_NothingIsDue() =>
        Assert.Empty(Run(
            new CompactionSettings { Mode = CompactionMode.Off, Retention = TimeSpan.Zero, RetentionRevisions = 0 },
            seconds: 100_000));

    [Theory]
    [InlineData(60)]
    [InlineData(3600)]
    [InlineData(36_000)]
    public void Periodic_KeepsTheRetentionAndNoMoreThanOneIntervalBeyond(int retentionSeconds)
    {
        int interval = Math.Min(retentionSeconds, 3600);
        var due = Run(Periodic(retentionSeconds), seconds: 5 * retentionSeconds);

        // The first sample, of a keyspace without a history yet, leaves nothing to compact.
        Assert.Equal(retentionSeconds + (interval / 10), due[0].Second);
        Assert.Equal((4 * retentionSeconds / interval) + 1, due.Count + 1, tolerance: 1);
        Assert.All(
            due, d => Assert.InRange(d.Second - d.Revision, retentionSeconds, retentionSeconds + (interval / 10)));
        Assert.All(due.Zip(due.Skip(1)), d => Assert.Equal(interval, d.Second.Second - d.First.Second));
    }

    [Fact]
    public void Periodic_NothingWasWritten_NothingIsDue()
    {
        var compaction = new AutoCompaction(Periodic(60));
        for (int second = 0; second < 1000; second++)
        {
            compaction.Observe(TimeSpan.FromSeconds(second), 7);
            Assert.Null(compaction.Due(TimeSpan.FromSeconds(second), 7, compactedRevision: 7));
        }
    }

    [Fact]
    public void Periodic_FollowerThatBecomesLeader_KnowsTheTimes()
    {
        var compaction = new AutoCompaction(Periodic(60));
        for (int second = 0; second <= 1000; second++)
        {
            compaction.Observe(TimeSpan.FromSeconds(second), second);
        }

        Assert.InRange(compaction.Due(TimeSpan.FromSeconds(1000), 1000, 0)!.Value, 934, 940);
    }

    [Fact]
    public void Revision_KeepsThatManyEveryFiveMinutes()
    {
        var due = Run(
            new CompactionSettings
            {
                Mode = CompactionMode.Revision,
                Retention = TimeSpan.Zero,
                RetentionRevisions = 1000,
            },
            seconds: 3000);

        Assert.Equal(
            [(1001, 1L), (1301, 301L), (1601, 601L), (1901, 901L), (2201, 1201L), (2501, 1501L), (2801, 1801L)], due);
    }

    private static CompactionSettings Periodic(int seconds) => new()
    {
        Mode = CompactionMode.Periodic,
        Retention = TimeSpan.FromSeconds(seconds),
        RetentionRevisions = 0,
    };

    private static List<(int Second, long Revision)> Run(CompactionSettings settings, int seconds)
    {
        var compaction = new AutoCompaction(settings);
        var due = new List<(int, long)>();
        long compacted = 0;
        for (int second = 0; second < seconds; second++)
        {
            TimeSpan now = TimeSpan.FromSeconds(second);
            compaction.Observe(now, second);
            if (compaction.Due(now, second, compacted) is { } revision)
            {
                compaction.Proposed(now);
                due.Add((second, revision));
                compacted = revision;
            }
        }

        return due;
    }
}
