using HarmonyDB.Client;
using HarmonyDB.Messages;
using Xunit;
using static HarmonyDB.Tests.Requests.AdmissionSimulation;

namespace HarmonyDB.Tests.Requests;

/// <summary>Single situations of admission. <see cref="AdmissionRulesTests"/> draws them at random.</summary>
public sealed class AdmissionTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly AdmissionSimulation _node = new();

    [Theory]
    [InlineData(Large, 600, 10e6)]
    [InlineData(100, 45_000, 500e3)]
    [Trait("Speed", "Slow")]
    public void Burst_AboveTheCapacity_KeepsTheLeaderBusy_AndTheRestIsNotWritten(int bytes, int count, double rate)
    {
        _node.BytesPerSecond = rate;
        Call[] calls = _node.Submit(count, () => _node.Put(bytes));
        _node.RunUntilIdle();

        Assert.Equal(calls.Where(call => call.Failure is null), _node.Applied);
        Assert.All(
            calls.Skip(_node.Applied.Count),
            call => Assert.True(Assert.IsType<RequestTimeoutException>(call.Failure).IsOverload));
        Assert.InRange(_node.Applied.Count * (bytes + 20L) / rate, 3.5, 5.2);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(20, true)]
    public void Burst_OfNetworkClients_StartsWhatEndsByTheirDeadline(int seconds, bool allFit)
    {
        var deadline = TimeSpan.FromSeconds(seconds);
        Call[] calls = _node.Submit(
            500, () => _node.Put(Large) with { IsFromNetwork = true, UsesSession = false, ClientTimeout = deadline });
        _node.RunUntilIdle();

        Assert.InRange(_node.Applied.Count, allFit ? 500 : 20, 500);
        Assert.All(calls, call => Assert.True(call.Took < deadline));
    }

    [Fact]
    public void Batch_QueuedBehindSlowOnes_IsNotSentAgain()
    {
        _node.BytesPerSecond = 300e3;
        Call[] calls = _node.Submit(20, () => _node.Put(Large) with { Timeout = Minute });
        _node.RunUntilIdle();

        Assert.All(calls, call => Assert.Equal(1, call.TimesInLog));
    }

    [Fact]
    public void Window_OnALongLink_GrowsUntilTheLeaderIsBusy()
    {
        (_node.BytesPerSecond, _node.RoundTrip) = (30e6, TimeSpan.FromMilliseconds(200));
        _node.Submit(240, () => _node.Put(Large));
        _node.RunUntilIdle();

        Assert.Equal(240, _node.Applied.Count);
        Assert.InRange(_node.Now.TotalSeconds, 2, 3.5);
    }

    [Fact]
    public void Window_OnALongAndNarrowLink_StaysSmall()
    {
        (_node.BytesPerSecond, _node.RoundTrip) = (1.5e6, TimeSpan.FromMilliseconds(100));
        _node.Submit(_node.Put(1));
        _node.RunUntilIdle();
        _node.Submit(200, () => _node.Put(Large) with { Timeout = Minute });
        _node.RunUntilIdle();

        Assert.Equal(201, _node.Applied.Count);
        Assert.InRange(_node.LongestLinkQueue.TotalSeconds, 0, 1);
    }

    [Fact]
    public void Window_DiskTurnsSlowUnderLoad_GrowsAgain()
    {
        _node.BytesPerSecond = 50e6;
        _node.Submit(1000, () => _node.Put(Large) with { Timeout = Minute });
        _node.Run(TimeSpan.FromSeconds(1));
        _node.Flush = TimeSpan.FromMilliseconds(300);
        _node.RunUntilIdle();

        Assert.Equal(1000, _node.Applied.Count);
    }

    [Fact]
    public void Window_ARequestOvertakesTheOthers_DoesNotGrow()
    {
        var window = new Window(1000, 100_000);
        var step = TimeSpan.FromMilliseconds(1);
        window.Completed(new Permit(0, ahead: 0, default) { Weight = 1 }, 1, step);

        window.Completed(new Permit(0, ahead: 999, step) { Weight = 1, CompletedBefore = 1 }, 1000, 2 * step);

        Assert.Equal(1000, window.SizeAt(2 * step));
    }

    [Fact]
    public void SmallWrite_BehindMoreLargeOnesThanCanFinish_Succeeds()
    {
        Call[] large = _node.Submit(600, () => _node.Put(Large));
        Call small = _node.Submit(_node.Put(10));
        _node.RunUntilIdle();

        Assert.NotNull(large[^1].Failure);
        Assert.Null(small.Failure);
    }

    [Fact]
    public void LostBatches_ThatCannotBeResent_DoNotHoldTheWindowUntilTheirDeadline()
    {
        _node.Decide = _ => BatchOutcome.Unknown;
        _node.Submit(5, () => _node.Put(Large) with { UsesSession = false });
        _node.Decide = _ => BatchOutcome.Applied;
        Call small = _node.Submit(_node.Put(10));
        _node.RunUntilIdle();

        Assert.Null(small.Failure);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void WritesWithTickets_OutlastTheirTimeout_OnlyWhileOthersComplete(bool completes)
    {
        _node.Decide = _ => completes ? BatchOutcome.Applied : BatchOutcome.NotTaken;
        Call[] calls = _node.Submit(400, () => _node.Put(Large) with { Ticket = new(Lane.Transactions, Minute) });
        _node.RunUntilIdle();

        Assert.All(calls, call => Assert.Equal(completes, call.Failure is null));
        Assert.Equal(completes ? 10 : 5, Math.Round(_node.Now.TotalSeconds));
    }

    [Fact]
    public void Ticket_GivesALaterRequestThePlaceOfTheFirst_AndACancelledOneIsNotSent()
    {
        var ticket = new Ticket(Lane.Uploads, Minute);
        using var cancelled = new CancellationTokenSource();
        _node.Submit(_node.Put(Large) with { Ticket = ticket });
        Call[] others = _node.Submit(
            100, () => _node.Put(Large) with { Ticket = new(Lane.Uploads, Minute), Cancellation = cancelled.Token });
        Call later = _node.Submit(_node.Put(Large) with { Ticket = ticket });
        _node.RunWhile(() => later.Took is null);
        cancelled.Cancel();
        _node.RunUntilIdle();

        Assert.Null(later.Failure);
        Assert.All(others[20..], call => Assert.Equal(0, call.TimesInLog));
    }

    [Fact]
    public void Leader_StaysOverloaded_TheWriteFailsAtItsDeadlineWithThatReason()
    {
        _node.Decide = _ => BatchOutcome.Overloaded;
        Call call = _node.Submit(_node.Put(10));
        _node.RunUntilIdle();

        Assert.IsType<TooManyRequestsException>(call.Failure);
        Assert.Equal(call.Write.Timeout, call.Took);
    }
}
