using HarmonyDB.Dispatch;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Tests.Dispatch;

public sealed class RunningTimeFailureDetectorTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _time = new();
    private readonly RunningTimeFailureDetector _detector;

    public RunningTimeFailureDetectorTests() =>
        _detector = new RunningTimeFailureDetector(Interval, 3 * Interval, _time);

    [Fact]
    public void Peer_SilentForThePause_IsLost_AndBackWithASignOfLife()
    {
        _detector.HeartBeat();
        Assert.True(_detector.IsMonitoring);
        Assert.Equal([true, true, true, false], Ask(4));

        _detector.HeartBeat();
        Assert.Equal([true], Ask(1));
    }

    [Fact]
    public void Peer_NeverHeard_IsNotLost()
    {
        Assert.False(_detector.IsMonitoring);
        Assert.DoesNotContain(false, Ask(100));
    }

    [Fact]
    public void Process_ThatStoodStill_GivesThePeerTimeToBeHeard()
    {
        _detector.HeartBeat();
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(_detector.IsAvailable);

        // And if it is gone indeed, that is noticed nevertheless.
        Assert.Equal([true, false], Ask(2));
    }

    private bool[] Ask(int times) => [.. Enumerable.Range(0, times).Select(_ =>
    {
        _time.Advance(Interval);
        return _detector.IsAvailable;
    })];
}
