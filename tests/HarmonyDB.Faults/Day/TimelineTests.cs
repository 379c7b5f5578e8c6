using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;
using Xunit;

namespace HarmonyDB.Faults.Day;

public sealed class TimelineTests
{
    private readonly Timeline _timeline = new(TextWriter.Null);

    [Fact]
    public void Add_FailedCallAfterAFault_FailsTheRun()
    {
        _timeline.Begin("kill", PhaseKind.Crash, "n2");
        _timeline.Begin("restart", PhaseKind.Planned);

        _timeline.Add("n2", FailedSince(Stopwatch.GetTimestamp()));

        Assert.Matches("n2: 'put' in restart .* timed out", Assert.Single(_timeline.Problems));
        Assert.Equal([0, 0, 1], _timeline.Phases.Select(phase => phase.Calls.Failed));
    }

    [Fact]
    public void Add_CallsThatOverlapACrash_CountThereForSurvivorsOnly()
    {
        long began = Stopwatch.GetTimestamp();
        _timeline.Begin("kill", PhaseKind.Crash, "n2");

        _timeline.Add("n1", FailedSince(began));
        _timeline.Add("n2", FailedSince(began));

        Assert.Empty(_timeline.Problems);
        Assert.Equal([0, 1], _timeline.Phases.Select(phase => phase.Calls.Failed));
    }

    private static CallEnded FailedSince(long began) =>
        new("put", IsRequest: false, began, Stopwatch.GetTimestamp(), "timed out");
}
