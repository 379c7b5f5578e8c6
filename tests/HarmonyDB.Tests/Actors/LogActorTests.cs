using Akka.Actor;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Tests.DataFolder;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>What LogActor reports, against what a power cut at that moment would leave.</summary>
public sealed class LogActorTests : TestKit
{
    private readonly SimulatedDisk _disk;
    private readonly NodeFiles _files;
    private readonly IActorRef _log;

    public LogActorTests()
        : base(TestSettings.ForActors)
    {
        _disk = FolderFixture.Member();
        _files = FolderFixture.Open(_disk);
        _log = Sys.ActorOf(LogActor.Props(_files, TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void Append_ManyInARow_EachReportIsOfWhatIsDurableAndTheLastIsOfAll()
    {
        const ulong Appends = 1000;
        for (ulong i = 1; i <= Appends; i++)
        {
            _log.Tell(Append(i, firstIndex: i + 1), TestActor);
        }

        ulong reported = 0;
        while (reported < Appends)
        {
            ulong number = ExpectMsg<LogAppended>().Number;
            Assert.True(number > reported, $"{number} was reported after {reported}.");
            reported = number;
            AssertDurable(reported + 1);
        }

        ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Append_SegmentIsHalfFull_TheNextOneIsMadeMeanwhileAndTakenWhenItIsNeeded()
    {
        // Empty entries are a hundred bytes with their marks: this many are well over half of a segment of 128 KiB, and
        // as many again are more than all of it.
        const ulong Half = 1000;
        string log = Path.Combine(FolderFixture.DataDirectory, "log");
        bool IsSpareThere() => _disk.ListFiles(log).Any(name => name.EndsWith(".log.new", StringComparison.Ordinal));
        _disk.RecordsOperations = true;
        for (ulong i = 1; i <= Half; i++)
        {
            _log.Tell(Append(i, firstIndex: i + 1), TestActor);
        }

        AwaitCondition(IsSpareThere);
        for (ulong i = Half + 1; i <= 2 * Half; i++)
        {
            _log.Tell(Append(i, firstIndex: i + 1), TestActor);
        }

        FishForMessage(m => m is LogAppended { Number: 2 * Half });
        Assert.Contains(_disk.ListFiles(log), name => name.StartsWith("0000000000000002-", StringComparison.Ordinal));
        Assert.DoesNotContain(_disk.Operations, o =>
            o.Kind == DiskOperationKind.Create
            && Path.GetFileName(o.Path).StartsWith("0000000000000002-", StringComparison.Ordinal));
        AssertDurable((2 * Half) + 1);
    }

    [Fact]
    public void Read_BehindAppendsInTheMailbox_HasTheirEntries()
    {
        _log.Tell(Append(1, firstIndex: 2), TestActor);
        _log.Tell(Append(2, firstIndex: 3), TestActor);
        _log.Tell(
            new ReadLogEffect(new LogRead(1, new LogIndex(2), new LogIndex(4), 1 << 20, new MemberId(2))), TestActor);
        var read = (LogRangeRead)FishForMessage(m => m is LogRangeRead);
        Assert.Equal([2ul, 3ul], read.Entries.Select(e => e.Index.Value));
    }

    [Fact]
    public void Read_ForAPeer_MeasuresTheAppliedEntriesUnlessTheArchiveFails()
    {
        Entry[] entries = [.. Append(1, firstIndex: 2, count: 9).Entries
            .Select(e => new Entry(e.Index, e.Term, EntryKind.Noop, new byte[1000]))];
        var request = new LogRead(1, new LogIndex(4), new LogIndex(5), 1 << 20, new MemberId(2));
        var read = new ReadLogEffect(request) { Applied = new LogIndex(8) };
        _log.Tell(new AppendEffect(1, null, entries, MustFlush: true), TestActor);
        _log.Tell(read, TestActor);

        CatchUpCost cost = Assert.NotNull(((LogRangeRead)FishForMessage(m => m is LogRangeRead)).Cost);

        Assert.InRange(cost.LogBytes, 5000, 5500);
        Assert.Equal(SnapshotSource.EstimateBytes(_files.Store), cost.SnapshotBytes);
        Assert.Null(new LogWriter(_files.Log).MeasureCatchUp(read, _files, new LogHold(2, 0) { IsFailing = true }));
    }

    [Fact]
    public void Append_ReplacesATailThatWasNotReportedYet_TheLaterOneCounts()
    {
        _log.Tell(Append(1, firstIndex: 2, term: 1, count: 3), TestActor);
        _log.Tell(Append(2, firstIndex: 3, term: 2), TestActor);
        FishForMessage(m => m is LogAppended { Number: 2 });
        AssertDurable(3);
        Assert.Equal(2ul, _files.Log.TermAt(3));
    }

    [Fact]
    public void Truncate_ManySegments_AppendsThatWaitComeInBetween()
    {
        const ulong Count = 10_000;
        using var gate = new ManualResetEventSlim(initialState: true);
        using SimulatedDisk disk = FolderFixture.Member();
        using NodeFiles files = FolderFixture.Open(new GatedDisk(disk, gate));
        IActorRef log = Sys.ActorOf(LogActor.Props(files, TimeSpan.FromMinutes(1)));
        for (ulong i = 1; i <= Count; i++)
        {
            log.Tell(Append(i, firstIndex: i + 1), TestActor);
        }

        FishForMessage(m => m is LogAppended { Number: Count });
        long segments = files.Log.LengthBytes / FolderFixture.Settings.LogSegmentBytes;
        Assert.InRange(segments, 4, 8);

        // While the disk stalls these gather behind the flush of the first.
        gate.Reset();
        log.Tell(Append(Count + 1, firstIndex: Count + 2), TestActor);
        log.Tell(
            new TruncateLogEffect(new LogIndex(Count), RetainBytes: 0) { FollowersNeedFrom = new LogIndex(Count) },
            TestActor);
        log.Tell(Append(Count + 2, firstIndex: Count + 3), TestActor);
        gate.Set();

        int before = 0;
        FishForMessage(m =>
        {
            before += m is LogTruncated ? 1 : 0;
            return m is LogAppended { Number: Count + 2 };
        });
        Assert.InRange(before, 1, segments - 2);
        for (long deleted = before; deleted < segments - 1; deleted++)
        {
            ExpectMsg<LogTruncated>();
        }

        ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Release_OfWhatTheArchiveLacks_TakesEffectOnceItIsUploaded()
    {
        using SimulatedDisk disk = FolderFixture.Member();
        using NodeFiles files = FolderFixture.Open(disk);
        Assert.True(files.Reserve.TryTake(files.Reserve.ShareBytes));
        var hold = new LogHold(2, long.MaxValue);
        IActorRef log = Watch(Sys.ActorOf(LogActor.Props(files, TimeSpan.FromMinutes(1), () => hold)));
        log.Tell(Append(1, firstIndex: 2), TestActor);
        ExpectMsg<LogAppended>();
        log.Tell(new ReleaseLog(), TestActor);
        ExpectMsg(true);
        log.Tell(new TruncateLogEffect(new LogIndex(3), long.MaxValue) { KeepsUnarchived = true }, TestActor);
        log.Tell(Append(2, firstIndex: 3), TestActor);
        ExpectMsg<LogAppended>();

        hold = hold with { From = 3 };

        ExpectMsg(new LogTruncated(new LogIndex(3)));
        Sys.Stop(log);
        ExpectTerminated(log);
    }

    protected override void Dispose(bool disposing)
    {
        // The system has to be gone before its files.
        base.Dispose(disposing);
        _files.Dispose();
        _disk.Dispose();
    }

    private static AppendEffect Append(ulong number, ulong firstIndex, ulong term = 1, int count = 1) => new(
        number,
        null,
        [
            .. Enumerable.Range(0, count)
                .Select(i => new Entry(new LogIndex(firstIndex + (ulong)i), new Term(term), EntryKind.Noop, default)),
        ],
        MustFlush: true);

    private void AssertDurable(ulong index)
    {
        using SimulatedDisk after = _disk.CrashedCopy(CrashKind.PowerLost, seed: 1);
        using NodeFiles files = FolderFixture.Open(after);
        Assert.True(files.Log.LastIndex >= index, $"{index} was reported, and {files.Log.LastIndex} is there.");
    }
}
