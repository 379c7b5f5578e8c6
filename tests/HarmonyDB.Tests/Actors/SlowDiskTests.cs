using System.Diagnostics.Metrics;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>A stalled disk blocks only the operations that need durability.</summary>
[Trait("Speed", "Slow")]
public sealed class SlowDiskTests : RaftScenario
{
    private static readonly HardState Fresh = new(new Term(1), MemberId.None, new LogIndex(1));

    private readonly ManualResetEventSlim _gate = new(initialState: true);

    public SlowDiskTests()
    {
        Wrap = disk => new GatedDisk(disk, _gate);
    }

    protected override bool IsLogStalled => !_gate.IsSet;

    [Fact]
    public void R38_Leader_FlushStandsStill_HeartbeatsGoOnAndLeadershipIsHandedOver()
    {
        Given(Fresh);
        Start();
        Term term = Elect();
        AcknowledgeFirst(term);

        _gate.Reset();
        Raft.Tell(new ProposeBatch(7, Batch("k", "v")), Client.Ref);
        Expect<AppendEntries>(PeerTwo, m => m.Entries.Any(e => e.Index == new LogIndex(3)));
        From(new AppendEntriesResponse(Two, Self, term, true, new LogIndex(3), default, default));
        for (int i = 0; i < 9; i++)
        {
            ElapseHeard(TimeSpan.FromMilliseconds(100), term);
            Expect<Heartbeat>(PeerThree);
        }

        Assert.True(View.IsLeader);
        Elapse(TimeSpan.FromMilliseconds(100));
        Expect<TimeoutNow>(PeerTwo);
        AwaitCondition(() => !View.IsLeader);
        _gate.Set();
    }

    [Fact]
    public void R38_Follower_FlushStandsStill_AnswersHeartbeatsAndNoAppends()
    {
        Given(Fresh);
        Start();
        _gate.Reset();
        var entry = new Entry(new LogIndex(2), new Term(2), EntryKind.Noop, default);
        From(new AppendEntries(Two, Self, new Term(2), new LogIndex(1), new Term(1), [entry], new LogIndex(1)));
        for (ulong round = 1; round <= 20; round++)
        {
            From(new Heartbeat(Two, Self, new Term(2), new LogIndex(1), round));
            HeartbeatResponse response = (HeartbeatResponse)((PeerFrame)PeerTwo.FishForMessage(m =>
            {
                Assert.False(m is PeerFrame { Message: AppendEntriesResponse });
                return m is PeerFrame { Message: HeartbeatResponse };
            })).Message;
            Assert.Equal(round, response.Round);
        }

        _gate.Set();
        Assert.True(Expect<AppendEntriesResponse>(PeerTwo).Success);
    }

    [Fact]
    public void Flush_TakesLongerThanTheThreshold_IsOneLineWithItsDurationAndAMetric()
    {
        var stalls = new List<double>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, meters) =>
            {
                if (instrument.Meter.Name == "HarmonyDB" && instrument.Name == "harmonydb.disk.stall.duration")
                {
                    meters.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((_, seconds, _, _) =>
        {
            lock (stalls)
            {
                stalls.Add(seconds);
            }
        });
        listener.Start();
        var time = new SteppingTime(TimeSpan.FromSeconds(2.5));
        var meter = new DiskStallMeter(
            new NodeLog(new AkkaLogger(Akka.Event.Logging.GetLogger(Sys, this))), DiskPart.Log, TimeSpan.FromSeconds(1),
            time);

        EventFilter.Warning(contains: "a flush of the log took 2.500 s")
            .ExpectOne(() => meter.TimeFlush("flush of the log", () => { }));
        time.Step = TimeSpan.FromSeconds(0.9);
        EventFilter.Warning(contains: "stalled")
            .Expect(0, TimeSpan.FromSeconds(3), () => meter.TimeFlush("flush of the log", () => { }));

        lock (stalls)
        {
            Assert.Contains(2.5, stalls);
            Assert.DoesNotContain(0.9, stalls);
        }
    }

    [Fact]
    public void Checkpoint_LetsTheDiskRest_IsNotToldOfThat()
    {
        // Looks at the clock: one when it begins, two for each rest, one when it ends.
        var time = new SteppingTime(TimeSpan.FromSeconds(0.4));
        using var meter = new DiskStallMeter(
            new NodeLog(new AkkaLogger(Akka.Event.Logging.GetLogger(Sys, this))), DiskPart.Store,
            TimeSpan.FromSeconds(1.5), time);
        void Rest() => meter.Rest(TimeSpan.Zero);
        EventFilter.Warning(contains: "stalled")
            .Expect(0, TimeSpan.FromSeconds(3), () => meter.Time("checkpoint of the store", Rest));
        EventFilter.Warning(contains: "took 1.600 s").ExpectOne(() => meter.Time("checkpoint of the store", () =>
        {
            Rest();
            Rest();
            Rest();
        }));
    }

    [Fact]
    public void Flush_StillLastsAfterTheThreshold_IsTold_BeforeItEnds()
    {
        using var meter = new DiskStallMeter(
            new NodeLog(new AkkaLogger(Akka.Event.Logging.GetLogger(Sys, this))), DiskPart.Log,
            TimeSpan.FromMilliseconds(20), TimeProvider.System);
        using var over = new ManualResetEventSlim();
        Task flush = Task.CompletedTask;
        EventFilter.Warning(contains: "The disk is stalling: a flush of the log has lasted for 0.020 s")
            .ExpectOne(() => flush = Task.Run(() => meter.TimeFlush("flush of the log", over.Wait)));
        Assert.False(flush.IsCompleted);
        EventFilter.Warning(contains: "The disk stalled: a flush of the log took").ExpectOne(() =>
        {
            over.Set();
            flush.Wait();
        });
    }

    protected override void AfterAll()
    {
        _gate.Set();
        base.AfterAll();
    }
}
