using System.Diagnostics;
using Xunit;

namespace HarmonyDB.Faults.Histories;

public sealed class LeaseCheckerTests
{
    private static readonly long Second = Stopwatch.Frequency;

    private readonly LeaseRecord _lease = new(1, TimeSpan.FromSeconds(2), granted: 10 * Second, answered: 11 * Second);

    [Fact]
    public void Check_EndsAfterItsTime_IsClean()
    {
        _lease.Miss(13 * Second);

        var checker = Checker();
        Assert.Null(checker.Check(_lease));
        Assert.True(checker.Latest <= TimeSpan.Zero);
    }

    [Fact]
    public void Check_EndsBeforeItsTime_IsAProblem()
    {
        _lease.Miss((12 * Second) - 1);

        Assert.NotNull(Checker().Check(_lease));
    }

    [Fact]
    public void R39_Check_EndsBeforeItsTimeAfterARenewal_IsAProblem()
    {
        _lease.Renew(12 * Second, 13 * Second);
        _lease.Miss((14 * Second) - 1);

        Assert.NotNull(Checker().Check(_lease));
    }

    [Fact]
    public void Check_RevokedBeforeItsTime_IsClean()
    {
        _lease.WasRevoked = true;
        _lease.Miss(11 * Second);

        Assert.Null(Checker().Check(_lease));
    }

    [Fact]
    public void Check_StillThereInCalm_IsAProblem() => Assert.NotNull(Checker((11, 19)).Check(_lease));

    [Fact]
    public void Check_EndsLateInCalm_IsAProblem()
    {
        _lease.Miss(19 * Second);

        Assert.NotNull(Checker((0, 30)).Check(_lease));
    }

    [Fact]
    public void Check_EndsLateUnderFaults_IsClean()
    {
        _lease.Miss(40 * Second);

        var checker = Checker((0, 15), (16, 22), (35, 50));
        Assert.Null(checker.Check(_lease));
        Assert.Equal(TimeSpan.FromSeconds(4), checker.Latest);
    }

    [Fact]
    public void Check_RenewalThatMayHaveSucceeded_GivesTime()
    {
        _lease.TriedToRenew(18 * Second);
        _lease.Miss(20 * Second);

        Assert.Null(Checker((0, 30)).Check(_lease));
    }

    private static LeaseChecker Checker(params (long Begin, long End)[] calm) =>
        new([.. calm.Select(c => (c.Begin * Second, c.End * Second))]);
}
