using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Requests;

/// <summary>
/// A follower's real broker and memory budget in simulated time. The leader is a model: a link with a rate and a round
/// trip, group commit, sessions, and the real check of the batches' order.
/// </summary>
internal sealed class AdmissionSimulation : IBrokerOutput
{
    public const int Large = 250_000;

    private static readonly NodeSettings Settings = TestSettings.Read("");
    private static readonly byte[] Data = new byte[Large];

    private readonly RequestBroker _broker;
    private readonly PriorityQueue<ForwardedBatchResponse, (TimeSpan At, ulong Batch)> _responses = new();
    private readonly BatchOrder _order = new();
    private readonly List<Call> _calls = [];
    private readonly List<Call> _applied = [];
    private TimeSpan _linkBusyUntil;
    private (TimeSpan Start, TimeSpan End) _lastFlush;

    public AdmissionSimulation()
    {
        _broker = new RequestBroker(Settings.Limits, Settings.Raft, 1 << 20, 0, this);
        _broker.ChangeLeader(new LeaderKnown(false, "127.0.0.1:4063", new Term(2)));
    }

    public double BytesPerSecond { get; set; } = 10e6;

    public TimeSpan RoundTrip { get; set; } = TimeSpan.FromMilliseconds(2);

    public TimeSpan Flush { get; set; }

    /// <summary>What the leader does with a batch. <see cref="BatchOutcome.Unknown"/> loses it.</summary>
    public Func<IList<Command>, BatchOutcome> Decide { get; set; } = _ => BatchOutcome.Applied;

    public MemoryBudget Memory { get; set; } = new();

    public TimeSpan Now => _broker.Now;

    public IReadOnlyList<Call> Calls => _calls;

    /// <summary>The calls that took effect, in that order.</summary>
    public IReadOnlyList<Call> Applied => _applied;

    /// <summary>The longest that a batch waited for the link, where a heartbeat would wait too.</summary>
    public TimeSpan LongestLinkQueue { get; private set; }

    /// <summary>A write of the application.</summary>
    public static SubmitCommand Write(Command command) => new(command, TimeSpan.FromSeconds(5)) { UsesSession = true };

    public SubmitCommand Put(int bytes) => Write(new Command
    {
        Put = new PutCommand
        {
            Key = ByteString.CopyFrom(BitConverter.GetBytes(_calls.Count)),
            Value = UnsafeByteOperations.UnsafeWrap(Data.AsMemory(0, bytes)),
        },
    });

    public Call Submit(SubmitCommand write) => Submit(1, () => write)[0];

    public Call[] Submit(int count, Func<SubmitCommand> write)
    {
        for (int i = 0; i < count; i++)
        {
            var call = new Call(write(), Now);
            _calls.Add(call);
            if (Memory.TryEnter(call.Write.MemoryBytes) is { } refusal)
            {
                (call.Failure, call.Took) = (refusal, TimeSpan.Zero);
            }
            else
            {
                _broker.Submit(call.Write, call);
            }
        }

        _broker.Send();
        return [.. _calls[^count..]];
    }

    /// <summary>The leader fails with its responses unsent, and another takes over.</summary>
    public void ReplaceLeader()
    {
        _responses.Clear();
        _broker.ChangeLeader(new LeaderKnown(false, "127.0.0.1:4064", new Term(3)));
    }

    public void RunUntilIdle() => RunWhile(() => !_broker.IsIdle);

    public void Run(TimeSpan time)
    {
        TimeSpan end = Now + time;
        RunWhile(() => Now < end);
    }

    /// <summary>Runs in steps of a millisecond.</summary>
    public void RunWhile(Func<bool> condition)
    {
        while (condition())
        {
            Assert.True(Now < TimeSpan.FromHours(1), "The run does not end.");
            _broker.Now += TimeSpan.FromMilliseconds(1);
            while (_responses.TryPeek(out _, out (TimeSpan At, ulong) due) && due.At <= Now)
            {
                _broker.Complete(_responses.Dequeue());
                _broker.Send();
            }

            if (_broker.NextSendAt <= Now)
            {
                _broker.Send();
            }

            if (Now.Ticks % RequestBroker.TickInterval.Ticks == 0)
            {
                _broker.Tick();
            }
        }
    }

    void IBrokerOutput.Reply(object requester, object response)
    {
        var call = (Call)requester;
        Assert.Null(call.Took);
        (call.Failure, call.Took) = (((CommandResponse)response).Failure, Now - call.StartedAt);
        Memory.Leave(call.Write.MemoryBytes);
    }

    void IBrokerOutput.Forward(ForwardedBatch batch, string leaderAddress)
    {
        IList<Command> commands = CommandBatch.Parser.ParseFrom(batch.Payload.Span).Commands;
        BatchOutcome outcome = Decide(commands);
        if (outcome == BatchOutcome.Unknown)
        {
            return;
        }

        LongestLinkQueue = Max(LongestLinkQueue, _linkBusyUntil - Now);
        _linkBusyUntil = Max(_linkBusyUntil, Now) + TimeSpan.FromSeconds(batch.Payload.Length / BytesPerSecond);
        var place = new BatchPlace(this, batch.BatchId, batch.After);
        outcome = outcome == BatchOutcome.DiskFull || _order.Allows(place) ? outcome : BatchOutcome.NotTaken;
        if (outcome != BatchOutcome.Applied)
        {
            _responses.Enqueue(new(batch.BatchId, outcome, []), (_linkBusyUntil + RoundTrip, batch.BatchId));
            return;
        }

        _order.NoteAccepted(place);
        foreach (Command command in commands.Where(command => command.Put is not null))
        {
            Call call = _calls[BitConverter.ToInt32(command.Put.Key.Span)];
            if (++call.TimesInLog == 1 || command.Session is null)
            {
                _applied.Add(call);
            }
        }

        if (_linkBusyUntil > _lastFlush.Start)
        {
            TimeSpan start = Max(_linkBusyUntil, _lastFlush.End);
            _lastFlush = (start, start + Flush);
        }

        CommandResult[] results = [.. commands.Select(_ => new CommandResult { SessionId = 1 })];
        _responses.Enqueue(new(batch.BatchId, outcome, results), (_lastFlush.End + RoundTrip, batch.BatchId));
    }

    void IBrokerOutput.Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn, BatchPlace? place) =>
        Assert.Fail("A follower only forwards.");

    void IBrokerOutput.ReadIndex(ulong requestId) => Assert.Fail("Nothing reads.");

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    internal sealed class Call(SubmitCommand write, TimeSpan startedAt)
    {
        internal SubmitCommand Write => write;

        public TimeSpan StartedAt => startedAt;

        /// <summary>Null until it has ended.</summary>
        public TimeSpan? Took { get; set; }

        public HarmonyException? Failure { get; set; }

        public int TimesInLog { get; set; }
    }
}
