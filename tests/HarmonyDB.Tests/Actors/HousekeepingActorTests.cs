using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>
/// HousekeepingActor over a real keyspace, with probes for its ClientActor and for the supervisor. The test advances
/// the clock.
/// </summary>
public sealed class HousekeepingActorTests : TestKit
{
    private readonly KeyspaceFixture _keyspace = new();
    private readonly TestProbe _client;
    private readonly TestProbe _supervisor;
    private readonly IActorRef _housekeeping;
    private readonly HousekeepingSettings _settings;
    private int _readsLeft = int.MaxValue;
    private TimeSpan _now = TimeSpan.FromSeconds(1000);
    private volatile MemberHealth _health = new(false, false, [1, 2, 3]);

    public HousekeepingActorTests()
        : base(TestSettings.ForActors)
    {
        _client = CreateTestProbe("client");
        _supervisor = CreateTestProbe("supervisor");
        _settings = new HousekeepingSettings(
            new CompactionSettings
            {
                Mode = CompactionMode.Revision,
                Retention = TimeSpan.Zero,
                RetentionRevisions = 10,
            },
            TimeSpan.FromHours(1),
            new HashCheckSettings
            {
                Enabled = true,
                Interval = TimeSpan.FromMinutes(1),
                ScanInterval = TimeSpan.FromHours(24),
            },
            () => _now,
            () => --_readsLeft < 0 ? throw new TooManyReadersException(1) : _keyspace.Store.BeginRead(),
            () => (1, [1, 2, 3]))
        {
            Health = () => _health,
            StopServing = () => _health = _health with { HasCorruptState = true },
        };
        _housekeeping = Start(_settings);
        Tick(TimeSpan.Zero);
    }

    [Fact]
    public void R39_Compaction_IsProposedByALeaderForItsTermAndGoneOnWithUntilItIsDone()
    {
        for (int i = 0; i < 3000; i++)
        {
            _keyspace.Put("a", $"{i}");
        }

        Tick(TimeSpan.FromSeconds(30));
        Tick(TimeSpan.FromMinutes(6));
        Assert.False(_client.HasMessages);

        Lead(term: 4);
        Tick(TimeSpan.Zero);
        ProposeInTerm proposed = _client.ExpectMsg<ProposeInTerm>();
        CommandBatch batch = Parse(proposed);
        Assert.Equal((new Term(4), 2991L), (proposed.Term, batch.Commands[0].Compact.Revision));
        Assert.NotNull(batch.Commands[1].HashCheck);

        for (bool isUnfinished = true;
            isUnfinished;
            proposed = isUnfinished ? _client.ExpectMsg<ProposeInTerm>() : proposed)
        {
            List<CommandResult> results = _keyspace.Apply([Parse(proposed)]);
            isUnfinished = results.Any(r => r.SweepUnfinished);
            _client.Send(_housekeeping, new ForwardedBatchResponse(proposed.BatchId, BatchOutcome.Applied, results));
        }

        Assert.False(_keyspace.StateMachine.State.IsSweeping);
        Tick(TimeSpan.FromMinutes(6));
        proposed = _client.ExpectMsg<ProposeInTerm>();
        Assert.NotNull(Assert.Single(Parse(proposed).Commands).HashCheck);
        _client.Send(
            _housekeeping, new ForwardedBatchResponse(proposed.BatchId, BatchOutcome.Applied, [new CommandResult()]));

        // Nothing was written since: nothing to compact, and nothing to compare.
        Tick(TimeSpan.FromMinutes(6));
        Assert.False(_client.HasMessages);
    }

    [Theory]
    [InlineData("", true, false, true)]
    [InlineData("", false, false, false)]
    [InlineData("", false, true, true)]
    [InlineData("mode = periodic", false, false, true)]
    [InlineData("retention = 1h", false, false, true)]
    [InlineData("mode = off", true, true, false)]
    public void OldHistory_IsCompacted_ExceptByDefaultInAnOldDatabaseThatNeverWas(
        string compaction, bool isNew, bool wasCompacted, bool compacts)
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        if (wasCompacted)
        {
            _keyspace.Compact(2);
        }

        IActorRef housekeeping = Start(_settings with
        {
            Compaction = TestSettings.Read($"harmony.compaction {{ {compaction} }}").Compaction,
            CompactsByDefault = () => isNew,
        });
        housekeeping.Tell(ClockTick.Instance);
        Settle(housekeeping);

        // A hash check is due, so there is a proposal in any case.
        _now += TimeSpan.FromHours(1);
        housekeeping.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(4)));
        housekeeping.Tell(ClockTick.Instance);

        var proposed = (ProposeInTerm)_client.FishForMessage(message => message is ProposeInTerm);
        Assert.Equal(compacts, Parse(proposed).Commands.Any(command => command.Compact is { Revision: 3 }));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("mode = periodic", true)]
    [InlineData("mode = periodic, retention = auto", true)]
    [InlineData("mode = periodic, shorten-retention = off", false)]
    [InlineData("mode = periodic, retention = 1h", false)]
    [InlineData("mode = periodic, retention = 72h, shorten-retention = on", true)]
    [InlineData("mode = revision, retention = 1000", false)]
    [InlineData("mode = off, shorten-retention = on", false)]
    public void FullDisk_ShortensOnlyARetentionThatAllowsIt(string compaction, bool compacts)
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        IActorRef full = Start(_settings with
        {
            Compaction = TestSettings.Read($"harmony.compaction {{ {compaction} }}").Compaction,
            CompactsByDefault = () => false,
            Space = () => new StoreSpace(100 << 20, 100 << 20, 0),
            Health = () => _health with { IsDiskFull = true },
        });
        Settle(full);

        // A hash check is due, so there is a proposal in any case.
        _now += TimeSpan.FromMinutes(6);
        full.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(4)));
        full.Tell(ClockTick.Instance);

        var proposed = (ProposeInTerm)_client.FishForMessage(message => message is ProposeInTerm);
        Assert.Equal(compacts, Parse(proposed).Commands.Any(command => command.Compact is not null));
    }

    [Fact]
    public void R54_UnusedSession_IsEndedByTheLeader()
    {
        ulong session = _keyspace.Apply(new Command { SessionRegister = new SessionRegisterCommand() }).SessionId;
        Lead(term: 4);
        ProposeInTerm? proposed = null;
        for (int minute = 0; minute < 70 && proposed is null; minute++)
        {
            Tick(TimeSpan.FromMinutes(1));
            while (_client.HasMessages)
            {
                var any = _client.ExpectMsg<ProposeInTerm>();
                proposed = Parse(any).Commands.Any(c => c.SessionExpire is not null) ? any : null;
                _client.Send(
                    _housekeeping,
                    new ForwardedBatchResponse(any.BatchId, BatchOutcome.Applied, _keyspace.Apply([Parse(any)])));
            }
        }

        Assert.NotNull(proposed);
        Assert.True(session > 0);
        using ReadTransaction read = _keyspace.Store.BeginRead();
        Assert.Empty(SessionReader.All(read));
    }

    [Fact]
    public void Tick_NoReaderOfTheStoreIsFree_WaitsForTheNext()
    {
        List<ReadTransaction> readers =
            [.. Enumerable.Range(0, new StoreOptions().MaximumReaders).Select(_ => _keyspace.Store.BeginRead())];
        Lead(term: 4);
        Tick(TimeSpan.FromHours(25));
        Assert.False(_client.HasMessages);
        readers.ForEach(r => r.Dispose());
        Tick(TimeSpan.Zero);
        _client.ExpectMsg<ProposeInTerm>();
        Assert.False(_supervisor.HasMessages);
    }

    [Fact]
    public void Compaction_NoReaderIsFreeForTheSessions_IsNotTakenForProposed()
    {
        for (int i = 0; i < 30; i++)
        {
            _keyspace.Put("a", $"{i}");
        }

        Tick(TimeSpan.FromMinutes(70));
        Lead(term: 4);
        Settle();
        _readsLeft = 1;
        Tick(TimeSpan.Zero);
        Assert.False(_client.HasMessages);

        _readsLeft = int.MaxValue;
        Tick(TimeSpan.Zero);
        Assert.Equal(21, Parse(_client.ExpectMsg<ProposeInTerm>()).Commands[0].Compact.Revision);
    }

    [Fact]
    public void Check_DidNotGetIntoTheLog_IsProposedAgainAlthoughNothingWasWrittenSince()
    {
        _keyspace.Put("a", "1");
        Lead(term: 4);
        Tick(TimeSpan.FromMinutes(2));
        for (int check = 0; check < 2; check++)
        {
            ProposeInTerm proposed = _client.ExpectMsg<ProposeInTerm>();
            Assert.NotNull(Assert.Single(Parse(proposed).Commands).HashCheck);
            _client.Send(_housekeeping, new ForwardedBatchResponse(proposed.BatchId, BatchOutcome.Overloaded, []));
            Tick(TimeSpan.FromMinutes(2));
        }
    }

    [Fact]
    public void R52_Check_IsReportedThroughTheLogAndAMinorityStops()
    {
        var own = new StateSummary(1, 2, 0);
        var others = new StateSummary(9, 2, 0);
        _housekeeping.Tell(new HashesReported([new StateHashReport(0, 50, own)]));
        SubmitCommand report = _client.ExpectMsg<SubmitCommand>();
        Assert.Equal(new StateHashReport(1, 50, own), StateHashReport.From(report.Command.HashReport));

        _housekeeping.Tell(new HashesReported([new StateHashReport(1, 50, own), new StateHashReport(2, 50, others)]));
        Settle();
        Assert.False(_supervisor.HasMessages);
        _housekeeping.Tell(new HashesReported([new StateHashReport(3, 50, others)]));
        ExpectAlarm();
        Assert.IsType<StateDivergedException>(_supervisor.ExpectMsg<PartFailed>().Failure);
    }

    [Fact]
    public void NoMajorityByHash_StopsTheNodeAndCondemnsNoStore()
    {
        _housekeeping.Tell(new HashesReported([new StateHashReport(0, 50, new StateSummary(1, 2, 0))]));
        _housekeeping.Tell(new HashesReported(
        [
            .. Enumerable.Range(1, 3).Select(i => new StateHashReport((ulong)i, 50, new StateSummary((ulong)i, 2, 0))),
        ]));
        _supervisor.ExpectMsg<StopNode>();
    }

    [Fact]
    public void NoMajorityByHash_CheckIsOff_LogIsReplayedWithoutAVerdict()
    {
        IActorRef off = Start(_settings with { HashCheck = _settings.HashCheck with { Enabled = false } });
        off.Tell(new HashesReported([
            new StateHashReport(0, 50, new StateSummary(1, 2, 0)), .. Enumerable.Range(1, 3)
                .Select(i => new StateHashReport((ulong)i, 50, new StateSummary((ulong)i, 2, 0)))]));
        off.Tell(new Identify(0), TestActor);
        ExpectMsg<ActorIdentity>();
        Assert.False(_supervisor.HasMessages);
    }

    [Fact]
    public void Scan_StoreThatWasAlteredBehindItsRecord_StopsTheNode()
    {
        _keyspace.Put("a", "1");
        Tick(TimeSpan.FromHours(25));
        AlterBehindItsRecord("a"u8);

        // The first scan found nothing, or came late and found it already.
        Tick(TimeSpan.FromHours(25));
        ExpectAlarm();
        Assert.IsType<StateDivergedException>(_supervisor.ExpectMsg<PartFailed>().Failure);
    }

    [Fact]
    public void Scan_OfAStoreAboveTheLimit_DoesNotRun()
    {
        _keyspace.Put("a", "1");
        AlterBehindItsRecord("a"u8);
        (TimeSpan now, long used) = (_now, 1001);
        IActorRef limited = Start(_settings with
        {
            Clock = () => now,
            HashCheck = _settings.HashCheck with { ScanMaxBytes = 1000 },
            Space = () => new StoreSpace(used, used, 1L << 40),
        });
        Settle(limited);
        now += TimeSpan.FromHours(25);
        limited.Tell(ClockTick.Instance);
        _client.ExpectNoMsg(TimeSpan.FromMilliseconds(300));

        used = 1000;
        now += TimeSpan.FromHours(25);
        limited.Tell(ClockTick.Instance);
        ExpectAlarm();
    }

    [Fact]
    public void Scan_FindsWhatIsNotInTheStoreAnyMore_IsNoFailure()
    {
        // A result for a store that a snapshot has since replaced.
        _keyspace.Put("a", "1");
        _housekeeping.Tell(new ScanDone(1, new StateHash(1), new StateHash(2)));
        _client.ExpectNoMsg(TimeSpan.FromMilliseconds(300));
        Assert.False(_supervisor.HasMessages);
    }

    [Fact]
    public void Scan_GivenUpAsTheNodeStops_IsNoFailure()
    {
        _keyspace.Put("a", "1");
        using ReadTransaction read = _keyspace.Store.BeginRead();
        var givenUp = Assert.Throws<OperationCanceledException>(
            () => KeyspaceReader.ComputeHash(read, new CancellationToken(canceled: true)));
        _housekeeping.Tell(new Status.Failure(givenUp));
        Settle();
        Assert.False(_supervisor.HasMessages);
    }

    [Fact]
    public void Scan_NodeStops_EndsWithoutAVerdict()
    {
        _keyspace.Put("a", "1");
        AlterBehindItsRecord("a"u8);
        TimeSpan now = _now;
        IActorRef stopping = Start(
            _settings with { Clock = () => now, Stopping = new CancellationToken(canceled: true) });
        Settle(stopping);
        now += TimeSpan.FromHours(25);
        stopping.Tell(ClockTick.Instance);
        _client.ExpectNoMsg(TimeSpan.FromMilliseconds(300));
        Assert.False(_supervisor.HasMessages);
    }

    [Fact]
    public void Alarm_DiskIsFullAndHasSpaceAgain_IsRaisedAndTakenBackByTheNode()
    {
        _health = _health with { IsDiskFull = true };
        Tick(TimeSpan.Zero);
        SubmitCommand raised = _client.ExpectMsg<SubmitCommand>();
        Assert.Equal(OwnAlarms.Change(1, AlarmKind.NoSpace, isRaised: true), raised.Command.Alarm);
        _keyspace.Apply(raised.Command);
        Tick(TimeSpan.FromMinutes(1));
        Assert.False(_client.HasMessages);

        _health = _health with { IsDiskFull = false };
        Tick(TimeSpan.Zero);
        Assert.Equal(
            OwnAlarms.Change(1, AlarmKind.NoSpace, isRaised: false), _client.ExpectMsg<SubmitCommand>().Command.Alarm);
    }

    [Fact]
    public void Tick_ContinuesPastADamagedLeaf()
    {
        int findings = 0;
        using (WriteTransaction write = _keyspace.Store.BeginWrite())
        {
            write.Mark = _keyspace.StateMachine.AppliedIndex;
            write.OpenTree(StreamLayout.NameOf(StreamTree.Uploads)).Put("upload"u8, "chunks"u8);
            write.Commit(Durability.Deferred);
        }

        _keyspace.DamageRoot(StreamLayout.NameOf(StreamTree.Uploads));
        IActorRef housekeeping = Start(_settings with
        {
            Health = () => _health with { IsDiskFull = true },
            ReportDamage = _ => findings++,
        });
        housekeeping.Tell(ClockTick.Instance);
        Settle(housekeeping);

        Assert.NotNull(_client.ExpectMsg<SubmitCommand>().Command.Alarm);
        Assert.NotEqual(0, findings);
    }

    [Fact]
    public void Tick_DoesNotReadAnIdleStoreAgain()
    {
        int findings = 0;
        _keyspace.Put("a", "1");
        IActorRef housekeeping = Start(_settings with { ReportDamage = _ => findings++ });
        housekeeping.Tell(ClockTick.Instance);
        Settle(housekeeping);

        _keyspace.DamageRoot(KeyspaceLayout.SystemTree);
        housekeeping.Tell(ClockTick.Instance);
        Settle(housekeeping);

        Assert.Equal(0, findings);
    }

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        _keyspace.Dispose();
    }

    private IActorRef Start(HousekeepingSettings settings)
    {
        IActorRef client = _client.Ref;
        IActorRef told = _supervisor.Ref;
        Sys.ActorOf(Props.Create(() => new Supervisor(HousekeepingActor.Props(settings, client), told)))
            .Tell(Supervisor.WhoIsIt, TestActor);
        return ExpectMsg<IActorRef>();
    }

    // The other members are notified first, and no reads are served meanwhile.
    private void ExpectAlarm()
    {
        Assert.Equal(
            OwnAlarms.Change(1, AlarmKind.Corrupt, isRaised: true), _client.ExpectMsg<SubmitCommand>().Command.Alarm);
        Assert.True(_health.HasCorruptState);
        Assert.False(_supervisor.HasMessages);
        _client.Reply(new CommandResponse(new CommandResult(), null));
    }

    private void AlterBehindItsRecord(ReadOnlySpan<byte> key)
    {
        using WriteTransaction write = _keyspace.Store.BeginWrite();
        write.Mark = _keyspace.StateMachine.AppliedIndex;
        TreeWriter latest = write.OpenTree(KeyspaceLayout.LatestTree);
        Assert.True(latest.TryGet(key, out ReadOnlySpan<byte> stored));
        byte[] altered = stored.ToArray();
        altered[^1] ^= 1;
        latest.Put(key, altered);
        write.Commit(Durability.Deferred);
    }

    private static CommandBatch Parse(ProposeInTerm proposed) => CommandBatch.Parser.ParseFrom(proposed.Payload.Span);

    private void Lead(ulong term) => _housekeeping.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(term)));

    private void Tick(TimeSpan time)
    {
        Settle();
        _now += time;
        _housekeeping.Tell(ClockTick.Instance);
        Settle();
    }

    private void Settle(IActorRef? housekeeping = null)
    {
        (housekeeping ?? _housekeeping).Tell(new Identify(0), TestActor);
        ExpectMsg<ActorIdentity>();
    }

    private sealed class Supervisor : ReceiveActor
    {
        public const string WhoIsIt = "who";

        public Supervisor(Props housekeeping, IActorRef told)
        {
            IActorRef child = Context.ActorOf(housekeeping);
            Receive<string>(_ => Sender.Tell(child));
            ReceiveAny(told.Tell);
        }
    }
}
