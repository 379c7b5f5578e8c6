using HarmonyDB.Client;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

public sealed class OwnAlarmsTests
{
    private static readonly AlarmSet None = new([]);
    private static readonly MemberHealth Well = new(false, false, [1, 2]);

    [Fact]
    public void Due_WhatIsSoAndWhatIsSaidDiffer_AsksLessAndLessOftenUntilItIsSaid()
    {
        var alarms = new OwnAlarms();
        Assert.Empty(alarms.Due(TimeSpan.Zero, 1, Well, None, leads: false));
        List<int> asked = [];
        for (int second = 1; second <= 300; second++)
        {
            foreach (AlarmCommand change in alarms.Due(
                TimeSpan.FromSeconds(second), 1, Well with { IsDiskFull = true }, None, leads: false))
            {
                Assert.Equal(OwnAlarms.Change(1, AlarmKind.NoSpace, isRaised: true), change);
                asked.Add(second);
            }
        }

        Assert.Equal([1, 3, 7, 15, 31, 63, 123, 183, 243], asked);
        var said = new AlarmSet([new StoredAlarm(1, AlarmKind.NoSpace, AlarmSources.Member)]);
        Assert.Empty(alarms.Due(TimeSpan.FromSeconds(301), 1, Well with { IsDiskFull = true }, said, leads: false));
        Assert.Equal(
            OwnAlarms.Change(1, AlarmKind.NoSpace, isRaised: false),
            Assert.Single(alarms.Due(TimeSpan.FromSeconds(302), 1, Well, said, leads: false)));
    }

    [Fact]
    public void Due_AlarmsOfOthers_OnlyALeaderTakesBackWhatAMemberSaidThatIsNoneAnyMore()
    {
        var said = new AlarmSet([
            new StoredAlarm(2, AlarmKind.Corrupt, AlarmSources.Member),
            new StoredAlarm(3, AlarmKind.Corrupt, AlarmSources.Member),
            new StoredAlarm(4, AlarmKind.NoSpace, AlarmSources.Request)]);
        Assert.Empty(new OwnAlarms().Due(TimeSpan.Zero, 1, Well, said, leads: false));
        Assert.Equal(
            OwnAlarms.Change(3, AlarmKind.Corrupt, isRaised: false),
            Assert.Single(new OwnAlarms().Due(TimeSpan.Zero, 1, Well, said, leads: true)));
    }
}
