using HarmonyDB.Node;
using HarmonyDB.Storage.Log;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

public sealed class RepairPolicyTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly Exception Damage = new InvalidOperationException("", new LogDamagedException("a", 0, "b"));

    [Fact]
    public void Repairs_AreBoundedInEachInterval()
    {
        var policy = new RepairPolicy(Day);

        Assert.All(Enumerable.Range(0, RepairPolicy.MaxRepairs), _ => Assert.Null(policy.TryBegin(Damage, false, Day)));
        Assert.Contains("Replace its disk", policy.TryBegin(Damage, false, 1.9 * Day), StringComparison.Ordinal);
        Assert.Null(policy.TryBegin(Damage, false, 2 * Day));
    }

    [Fact]
    public void Node_StopsIfItIsAlone_IfRepairsAreOff_OrOnAnotherFailure()
    {
        Assert.Contains("restore", new RepairPolicy(Day).TryBegin(Damage, true, Day), StringComparison.Ordinal);
        Assert.NotNull(new RepairPolicy(null).TryBegin(Damage, false, Day));
        Assert.NotNull(new RepairPolicy(Day).TryBegin(new IOException(), false, Day));
    }
}
