using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Requests;

/// <summary>A follower's broker under load, against a leader that works at a fixed rate in simulated time.</summary>
public sealed class AdmissionTests : IBrokerOutput
{
    private const int Large = 250_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly byte[] Data = new byte[Large];

    private readonly RequestBroker _broker;
    private readonly Queue<(TimeSpan At, ForwardedBatchResponse Response)> _responses = new();
    private readonly List<string> _applied = [];
    private readonly List<Call> _calls = [];
    private double _bytesPerSecond = 10e6;
    private TimeSpan _roundTrip = TimeSpan.FromMilliseconds(2);
    private TimeSpan _busyUntil;
    private bool _losesBatches;

    public AdmissionTests()
    {
        HarmonySettings settings = TestSettings.Read("");
        _broker = new RequestBroker(settings.Limits, settings.Raft, 1 << 20, 0, this);
        _broker.ChangeLeader(new LeaderKnown(false, "127.0.0.1:4063", new Term(2)));
    }

    [Theory]
    [InlineData(Large, 600, 10e6)]
    [InlineData(100, 45_000, 500e3)]
    public void Burst_AboveTheCapacity_KeepsTheLeaderBusy_AndTheRestIsNotWritten(int bytes, int count, double rate)
    {
        _bytesPerSecond = rate;
        Submit(count, () => Put(bytes));
        RunUntilIdle();

        Assert.Equal(_calls.Where(call => call.Failure is null).Select(call => call.Key), _applied);
        Assert.All(_calls.Skip(_applied.Count), call => Assert.IsType<RequestTimeoutException>(call.Failure));
        Assert.InRange(_applied.Count * (bytes + 20L) / rate, 3.5, 5.2);
    }

    [Fact]
    public void Burst_OfClientsWithAShortDeadline_StartsOnlyWhatEndsInTime()
    {
        var deadline = TimeSpan.FromSeconds(1);
        Submit(200, () => Put(Large) with { IsFromNetwork = true, UsesSession = false, ClientTimeout = deadline });
        RunUntilIdle();

        Assert.NotEmpty(_applied);
        Assert.All(_calls, call => Assert.True(call.EndedAt < deadline));
    }

    [Fact]
    public void Batch_QueuedBehindSlowOnes_IsNotSentAgain()
    {
        _bytesPerSecond = 300e3;
        Submit(20, () => Put(Large) with { Timeout = TimeSpan.FromMinutes(1) });
        RunUntilIdle();

        Assert.Equal(_calls.Select(call => call.Key), _applied);
    }

    [Fact]
    public void Window_OnALongLink_GrowsUntilTheLeaderIsBusy()
    {
        (_bytesPerSecond, _roundTrip) = (30e6, TimeSpan.FromMilliseconds(200));
        Submit(240, () => Put(Large));
        RunUntilIdle();

        Assert.Equal(240, _applied.Count);
        Assert.InRange(_broker.Now.TotalSeconds, 2, 3.5);
    }

    [Theory]
    [InlineData("network")]
    [InlineData("upload")]
    public void SmallWrite_PassesBulkWork(string kind)
    {
        Submit(120, () => kind == "upload" ? Chunk() : Put(Large) with { IsFromNetwork = true });
        Submit(1, () => Put(10));
        RunUntilIdle();

        Assert.All(_calls, call => Assert.Null(call.Failure));
        Assert.InRange(_calls[^1].EndedAt.TotalMilliseconds, 0, 250);
    }

    [Fact]
    public void OrdinaryWrites_KeepTheirOrder_AndStarveNeitherBulkWorkNorAnAlarm()
    {
        Submit(120, () => Put(Large));
        Submit(1, () => Put(10));
        Submit(1, Chunk);
        Submit(1, () => new SubmitCommand(new Command { Alarm = new AlarmCommand() }, Timeout));
        RunUntilIdle();

        Assert.Equal(_calls[..^2].Select(call => call.Key), _applied);
        Assert.All(_calls[^2..], call => Assert.InRange(call.EndedAt.TotalMilliseconds, 0, 250));
    }

    [Fact]
    public void SmallWrite_BehindMoreLargeOnesThanCanFinish_Succeeds()
    {
        Submit(600, () => Put(Large));
        Submit(1, () => Put(10));
        RunUntilIdle();

        Assert.NotNull(_calls[^2].Failure);
        Assert.Null(_calls[^1].Failure);
    }

    [Fact]
    public void LostBatches_ThatCannotBeResent_DoNotHoldTheWindowUntilTheirDeadline()
    {
        _losesBatches = true;
        Submit(5, () => Put(Large) with { UsesSession = false });
        _losesBatches = false;
        Submit(1, () => Put(10));
        RunUntilIdle();

        Assert.Null(_calls[^1].Failure);
    }

    void IBrokerOutput.Reply(object requester, object response) =>
        (((Call)requester).Failure, ((Call)requester).EndedAt) = (((CommandResponse)response).Failure, _broker.Now);

    void IBrokerOutput.Forward(ForwardedBatch batch, string leaderAddress)
    {
        if (_losesBatches)
        {
            return;
        }

        IList<Command> commands = CommandBatch.Parser.ParseFrom(batch.Payload.Span).Commands;
        _applied.AddRange(commands.Where(c => c.Put is not null).Select(c => c.Put.Key.ToStringUtf8()));
        _busyUntil = (_busyUntil > _broker.Now ? _busyUntil : _broker.Now)
            + TimeSpan.FromSeconds(batch.Payload.Length / _bytesPerSecond);
        CommandResult[] results = [.. commands.Select(_ => new CommandResult { SessionId = 1 })];
        _responses.Enqueue((_busyUntil + _roundTrip, new(batch.BatchId, BatchOutcome.Applied, results)));
    }

    void IBrokerOutput.Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn, BatchPlace? place) =>
        Assert.Fail("A follower only forwards.");

    void IBrokerOutput.ReadIndex(ulong requestId) => Assert.Fail("A follower only forwards.");

    private static ByteString Value(int bytes) => UnsafeByteOperations.UnsafeWrap(Data.AsMemory(0, bytes));

    private static SubmitCommand Chunk() =>
        new(new() { Stream = new() { Upload = 1, Stage = 0, Data = Value(Large) } }, Timeout) { UsesSession = true };

    private SubmitCommand Put(int bytes)
    {
        var put = new PutCommand { Key = ByteString.CopyFromUtf8($"{_calls.Count}"), Value = Value(bytes) };
        return new(new Command { Put = put }, Timeout) { UsesSession = true };
    }

    private void Submit(int count, Func<SubmitCommand> write)
    {
        for (int i = 0; i < count; i++)
        {
            var call = new Call($"{_calls.Count}");
            _broker.Submit(write(), call);
            _calls.Add(call);
        }

        _broker.Send();
    }

    private void RunUntilIdle()
    {
        while (!_broker.IsIdle)
        {
            _broker.Now += TimeSpan.FromMilliseconds(1);
            while (_responses.Count > 0 && _responses.Peek().At <= _broker.Now)
            {
                _broker.Complete(_responses.Dequeue().Response);
                _broker.Send();
            }

            if (_broker.Now.Ticks % RequestBroker.TickInterval.Ticks == 0)
            {
                _broker.Tick();
            }
        }
    }

    private sealed record Call(string Key)
    {
        public HarmonyException? Failure { get; set; }

        public TimeSpan EndedAt { get; set; }
    }
}
