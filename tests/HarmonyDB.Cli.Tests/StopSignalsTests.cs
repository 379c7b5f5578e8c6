using HarmonyDB.Cli.CommandLine;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class StopSignalsTests
{
    [Fact]
    public void Take_SecondSignalOfOneRequest_LetsTheCommandStopInGoodOrder()
    {
        var time = new FakeTimeProvider();
        using var signals = new StopSignals(time);

        Assert.True(signals.Take());
        Assert.True(signals.Stopping.IsCancellationRequested);
        time.Advance(StopSignals.SameRequest - TimeSpan.FromTicks(1));
        Assert.True(signals.Take());
    }

    [Fact]
    public void Take_SignalLaterOn_EndsTheProcess()
    {
        var time = new FakeTimeProvider();
        using var signals = new StopSignals(time);

        Assert.True(signals.Take());
        time.Advance(StopSignals.SameRequest);
        Assert.False(signals.Take());
    }
}
