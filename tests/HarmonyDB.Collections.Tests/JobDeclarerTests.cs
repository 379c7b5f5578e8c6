using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

/// <summary>Deployments, round by round. Each declarer is a process.</summary>
public sealed class JobDeclarerTests
{
    private static readonly DateTimeOffset Midnight = new(2027, 3, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly JobSchedule AtTwo = new("0 2 * * *", "UTC");
    private static readonly JobSchedule AtThree = new("0 3 * * *", "UTC");

    private DateTimeOffset _now = Midnight;
    private StoredJob? _job;

    [Fact]
    public void RollingDeployment_ChangesTheScheduleOnce_DespiteRestartsAndOutages()
    {
        JobDeclarer old = Start(AtTwo);
        JobDeclarer updated = Start(AtThree);
        JobDeclarer restarted = Start(AtTwo);
        Expect(3, 20, old, restarted, updated);

        Expect(3, JobDeclarer.SilentRounds - 1, old);
        _now += TimeSpan.FromMinutes(30);
        old.RoundFailed();
        Expect(3, JobDeclarer.SilentRounds - 1, old);

        Expect(3, 20, updated);
        Assert.Single(_job!.Declarations);
        Expect(3, 20, old, updated);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Clock_ThatWasDaysAhead_DoesNotStopTheJobUntilThen(bool restarts)
    {
        JobDeclarer slow = Start(AtTwo);
        _now = Midnight.AddDays(24);
        JobDeclarer ahead = Start(AtTwo);
        _job = _job! with { Next = AtTwo.After(_now) };
        _now = Midnight;

        Declare(slow);
        Assert.Equal(Midnight.AddDays(24).AddHours(2), _job.Next.Due);
        Expect(2, 3, restarts ? Start(AtTwo) : ahead);
    }

    [Fact]
    public void Rollback_OfACanary_MakesUpTheOccurrenceThatItDisplaced()
    {
        JobDeclarer old = Start(AtTwo);
        JobDeclarer canary = Start(AtThree);
        _now = Midnight.AddHours(2.5);
        Declare(canary);

        Expect(3, JobDeclarer.SilentRounds, old);
        Expect(2, 20, old);
    }

    [Fact]
    public void Rollback_OfACanaryThatRanTheJob_DoesNotRunItAgain()
    {
        JobDeclarer old = Start(AtThree);
        JobDeclarer canary = Start(AtTwo);
        _now = Midnight.AddHours(2);
        _job = _job! with { Next = AtTwo.After(_now), Last = new(_now, 1, 0, "canary", _now) { Ended = _now } };
        _now = Midnight.AddHours(4);
        Declare(canary);

        Expect(24 + 2, JobDeclarer.SilentRounds, old);
        Expect(24 + 3, 20, old);
    }

    [Fact]
    public void Rollback_OfAFinishedDeployment_AppliesAtOnce()
    {
        Start(AtTwo);
        JobDeclarer updated = Start(AtThree);
        Expect(3, 20, updated);

        Expect(2, 20, Start(AtTwo), updated);
    }

    [Theory]
    [InlineData("0 2 * * *", 2)]
    [InlineData("0 1 * * *", 2)]
    [InlineData("0 3 * * *", 3)]
    public void FullStop_KeepsAMissedOccurrence_IfTheNewScheduleMissedOneToo(string cron, int hour)
    {
        Start(AtTwo);
        _now = Midnight.AddHours(2.5);

        Expect(hour, 20, Start(new JobSchedule(cron, "UTC")));
    }

    [Fact]
    public void Registration_ThatWaitsForAQuorum_CountsFromTheFirstStart_AndThenSeldomWrites()
    {
        var node = new JobDeclarer(AtTwo, _now);
        _now = Midnight.AddHours(2.5);
        Start(AtTwo);

        Expect(2, 1, node);
        Assert.Equal(_job, node.Declare(_job, isClaimed: false, _job!.Declarations[0].Seen.AddSeconds(59)));
    }

    private JobDeclarer Start(JobSchedule schedule)
    {
        var node = new JobDeclarer(schedule, _now);
        Declare(node);
        return node;
    }

    private void Declare(JobDeclarer node) => node.RoundSucceeded(_job = node.Declare(_job, isClaimed: false, _now));

    private void Expect(int hour, int rounds, params JobDeclarer[] nodes)
    {
        for (int round = 0; round < rounds; round++)
        {
            _now += JobDeclarer.RoundInterval;
            foreach (JobDeclarer node in nodes)
            {
                Declare(node);
                Assert.Equal(Midnight.AddHours(hour), _job!.Next.Due);
            }
        }
    }
}
