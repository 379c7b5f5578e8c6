using HarmonyDB.Node;
using Xunit;

namespace HarmonyDB.Tests.Node;

/// <summary>Leases across a suspend, in which only the time of day advances.</summary>
public sealed class TimeOfDayCheckTests
{
    [Fact]
    public void Suspend_AtAnyMoment_EndsEarlierLeases_AndLaterOnesRun() => Assert.All(Enumerable.Range(1, 40), at =>
    {
        var check = new TimeOfDayCheck();
        (TimeSpan tick, TimeSpan lease) = (TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(150));
        for (int i = 0; i < 100; i++)
        {
            DateTimeOffset timeOfDay = DateTimeOffset.UnixEpoch.AddHours(i < at ? 0 : 1) + (i * tick);
            check.Observe(timeOfDay, i * tick, lease);

            Assert.Equal(i < at, check.IsBefore(((at - 1) * tick) + lease, timeOfDay));
            Assert.True((i >= at && i < at + 32) || check.IsBefore((i * tick) + lease, timeOfDay));
        }
    });
}
