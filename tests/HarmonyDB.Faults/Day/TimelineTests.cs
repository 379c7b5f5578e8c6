using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;
using Xunit;

namespace HarmonyDB.Faults.Day;

public sealed class TimelineTests
{
    private readonly Timeline _timeline;
    private long _now;
    private long _calls;

    public TimelineTests() => _timeline = new Timeline(TextWriter.Null, () => ++_now);

    public static TheoryData<string> Kinds => [.. Enum.GetNames<PhaseKind>()];

    [Theory]
    [InlineData(nameof(PhaseKind.Planned))]
    [InlineData(nameof(PhaseKind.ArchiveOutage))]
    public void Add_OneFailedCallWhileAllNodesWork_FailsTheRun(string kind)
    {
        _timeline.Begin("kill", PhaseKind.Crash, "n2");
        _timeline.Begin("next", Enum.Parse<PhaseKind>(kind));

        End("n2", Begin("n2"), "timed out");

        Assert.Matches("n2: 'put' in next .* timed out", Assert.Single(_timeline.Problems));
        Assert.Equal([0, 0, 1], _timeline.Phases.Select(phase => phase.Calls.Failed));
    }

    [Fact]
    public void Add_CallsThatOverlapACrash_CountThereForSurvivorsOnly()
    {
        _timeline.Begin("bucket", PhaseKind.ArchiveOutage);
        (long survivor, long victim) = (Begin("n1"), Begin("n2"));
        _timeline.Begin("kill", PhaseKind.Crash, "n2");
        _timeline.Begin("rest", PhaseKind.Planned);

        End("n1", survivor, "timed out");
        End("n2", victim, "timed out");

        Assert.Empty(_timeline.Problems);
        Assert.Equal([0, 0, 1, 0], _timeline.Phases.Select(phase => phase.Calls.Failed));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Add_AThousandFailedCalls_FailTheRun(string kind)
    {
        _timeline.Begin("any", Enum.Parse<PhaseKind>(kind));

        Fail(1000, areRequests: false);

        Assert.Matches("calls failed", Assert.Single(_timeline.Problems));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Add_AThousandFailedRequests_FailTheRun_ButOneDoesNot(string kind)
    {
        _timeline.Begin("any", Enum.Parse<PhaseKind>(kind));

        Fail(1, areRequests: true);
        Assert.Empty(_timeline.Problems);
        Fail(999, areRequests: true);

        Assert.Matches("requests failed", Assert.Single(_timeline.Problems));
        Assert.Equal(1000, _timeline.Phases[^1].Requests.Failed);
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(3, 130)]
    public void Add_FailedRequestsInAPlannedOperation_AreLimitedByItsHandovers(int handovers, int allowed)
    {
        for (int i = 0; i < handovers; i++)
        {
            _timeline.CountHandover();
        }

        Fail(allowed, areRequests: true);
        Assert.Empty(_timeline.Problems);
        Fail(1, areRequests: true);

        Assert.Single(_timeline.Problems);
    }

    [Theory]
    [InlineData(nameof(PhaseKind.Planned), null, 21)]
    [InlineData(nameof(PhaseKind.ArchiveOutage), null, 21)]
    [InlineData(nameof(PhaseKind.Crash), "n2", 21)]
    [InlineData(nameof(PhaseKind.Crash), "n1", 50)]
    [InlineData(nameof(PhaseKind.Fault), null, 50)]
    public void Add_SlowCallThatSucceeds_FailsTheRun(string kind, string? victim, int seconds)
    {
        _timeline.Begin("any", Enum.Parse<PhaseKind>(kind), victim);
        long call = Begin("n1");
        Pass(seconds);

        End("n1", call);

        Assert.Matches($"took {seconds}", Assert.Single(_timeline.Problems));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void FailOverdueCalls_CallThatNeverEnds_FailsTheRunAndIsCountedOnce(string kind)
    {
        _timeline.Begin("any", Enum.Parse<PhaseKind>(kind));
        Begin("n1");
        Pass(50);
        long recent = Begin("n1");

        _timeline.FailOverdueCalls();
        _timeline.FailOverdueCalls();

        Assert.Matches("has not ended", Assert.Single(_timeline.Problems));
        Assert.Equal(1, _timeline.Phases[^1].Calls.Failed);
        Assert.Equal(recent, Assert.Single(_timeline.OpenCalls).Id);
    }

    [Fact]
    public void NodeEnded_WithAnOpenCall_FailsTheRunUnlessItCrashed()
    {
        Begin("n2");
        _timeline.Begin("kill", PhaseKind.Crash, "n2");
        _timeline.NodeEnded("n2");
        _timeline.Begin("restart", PhaseKind.Planned);
        Begin("n1");
        long other = Begin("n3");

        _timeline.NodeEnded("n1");

        Assert.Matches("n1: .* process ended", Assert.Single(_timeline.Problems));
        Assert.Equal(other, Assert.Single(_timeline.OpenCalls).Id);
    }

    [Fact]
    public void ExplainLongestCall_NamesItsOperationAndTheEventsAroundIt()
    {
        _timeline.Begin("restart", PhaseKind.Planned);
        long request = Begin("n3", isRequest: true);
        _timeline.Say("stop n2, the leader");
        Pass(1);
        long call = Begin("n1");
        Pass(2);
        _timeline.Note("n3 leads");
        Pass(1);
        End("n1", call);
        Pass(5);
        _timeline.Say("start n2");
        End("n3", request);
        End("n3", Begin("n3"));

        Assert.Collection(
            _timeline.ExplainLongestCall(PhaseKind.Planned),
            line => Assert.Matches("^'put' on n1 in restart, at 1 s, took 3.00 s", line),
            line => Assert.Matches("-1.00 s: restart begins", line),
            line => Assert.Matches("-1.00 s: stop n2, the leader", line),
            line => Assert.Matches("[+]2.00 s: n3 leads", line));
        Assert.Empty(_timeline.ExplainLongestCall(PhaseKind.Crash));
    }

    private long Begin(string node, bool isRequest = false)
    {
        _timeline.Add(node, new CallBegan(++_calls, "put", isRequest, ++_now));
        return _calls;
    }

    private void End(string node, long id, string? error = null) =>
        _timeline.Add(node, new CallEnded(id, ++_now, error));

    private void Fail(int count, bool areRequests)
    {
        for (int i = 0; i < count; i++)
        {
            End("n1", Begin("n1", areRequests), "timed out");
        }
    }

    private void Pass(int seconds) => _now += seconds * Stopwatch.Frequency;
}
