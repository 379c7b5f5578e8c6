using HarmonyDB.Messages;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Requests;

public sealed class BatchGatheringTests
{
    private const int SmallBytes = 100;

    private readonly BatchGathering _gathering = new();
    private TimeSpan _now;

    [Fact]
    public void LoneCaller_IsNeverHeld()
    {
        for (int i = 0; i < 200; i++)
        {
            Assert.Null(Arrive(waiting: 1));
            Apply(Send(1), milliseconds: 1 + (i % 7));
        }
    }

    [Fact]
    public void CallersInALoop_AreHeldUntilTheLastIsBack()
    {
        Learn(milliseconds: 3);
        for (int i = 0; i < 100; i++)
        {
            Apply(Send(3), milliseconds: 3);

            Assert.InRange(Arrive(waiting: 1)!.Value.TotalMilliseconds, 1.5, 2);
            Assert.NotNull(Arrive(waiting: 2));
            Assert.Null(Arrive(waiting: 3));
        }
    }

    [Fact]
    public void WithoutQueueing_NothingIsHeld()
    {
        Learn(milliseconds: 1);
        Apply(Send(3), milliseconds: 1);

        Assert.Null(Arrive(waiting: 1));
        Send(1);
        Assert.Null(Arrive(waiting: 1, inFlight: 1));
    }

    [Fact]
    public void Hold_OnASlowCluster_IsBounded()
    {
        Learn(milliseconds: 1000);
        Apply(Send(3), milliseconds: 1000);

        Assert.Equal(BatchGathering.MaxDelay, Arrive(waiting: 1));
        _now += BatchGathering.MaxDelay;
        Assert.Null(Arrive(waiting: 2));
        Send(2);
        Assert.Equal(2 * BatchGathering.MaxDelay, Arrive(waiting: 1, inFlight: 2));
    }

    [Fact]
    public void CallerThatAwaitsTwoWritesTogether_IsSeldomHeld()
    {
        Learn(milliseconds: 3);
        int held = 0;
        for (int i = 0; i < 320; i++)
        {
            Assert.Null(Arrive(waiting: 1));
            SentBatch first = Send(1);
            _gathering.Arrived();
            Apply(first, milliseconds: 3);
            held += _gathering.Hold(1, SmallBytes, 0, _now) is null ? 0 : 1;
            Apply(Send(1), milliseconds: 3);
        }

        Assert.InRange(held, 1, 22);
    }

    [Theory]
    [InlineData(1.8, 1, 6)]
    [InlineData(4, 100, 100)]
    public void LongHolds_GoOn_OnlyIfMostOfARoundTripIsQueueing(double milliseconds, int least, int most)
    {
        Learn(milliseconds);
        int held = 0;
        for (int i = 0; i < 100; i++)
        {
            Apply(Send(3), milliseconds);
            TimeSpan? wait = Arrive(waiting: 1);
            _now += wait ?? TimeSpan.Zero;
            held += wait is null ? 0 : 1;
        }

        Assert.InRange(held, least, most);
    }

    [Fact]
    public void LargeCommands_AreNotHeld_AndHoldNoOthers()
    {
        Learn(milliseconds: 3);
        Apply(Send(3), milliseconds: 10);

        Assert.Null(_gathering.Hold(1, 100_000, 0, _now));
        Send(1, bytes: 100_000);
        Assert.Null(Arrive(waiting: 1, inFlight: 1));
    }

    // The least round trip is 1 ms.
    private void Learn(double milliseconds)
    {
        for (int i = 0; i < 100; i++)
        {
            Apply(Send(1), i == 0 ? 1 : milliseconds);
        }
    }

    private TimeSpan? Arrive(int waiting, int inFlight = 0)
    {
        _gathering.Arrived();
        return _gathering.Hold(waiting, waiting * SmallBytes, inFlight, _now) - _now;
    }

    private SentBatch Send(int commands, int bytes = SmallBytes)
    {
        var command = new PendingCommand(new Command(), bytes, this, TimeSpan.FromSeconds(5));
        var batch = new SentBatch([.. Enumerable.Repeat(command, commands)], commands * bytes, _now);
        _gathering.Sent(batch);
        return batch;
    }

    private void Apply(SentBatch batch, double milliseconds) =>
        _gathering.Applied(batch, _now += TimeSpan.FromMilliseconds(milliseconds));
}
