using Akka.Actor;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Actors;

/// <summary>
/// Owns the log. It writes appends, flushes once for all that are pending (group commit), and reports to RaftActor what
/// is durable. It has its own thread, so a slow disk never delays a heartbeat. Any exception stops the node; a full
/// disk does not.
/// </summary>
internal sealed class LogActor : ReplicaPartActor, IWithTimers
{
    private const int FlushAfterAppends = 256;
    private static readonly TimeSpan SpaceInterval = TimeSpan.FromMilliseconds(500);

    private readonly NodeFiles _files;
    private readonly LogWriter _log;
    private readonly DiskStallMeter _meter;
    private bool _gathering;
    private bool _toldFull;
    private TruncateLogEffect? _heldBack;
    private IActorRef _raft = ActorRefs.Nobody;

    /// <summary>Creates the actor for an open data directory.</summary>
    /// <param name="files">The directory.</param>
    /// <param name="stallThreshold">How long a write or flush may take before it is logged.</param>
    /// <param name="archive">What the archive still needs of the log; null without one.</param>
    public LogActor(NodeFiles files, TimeSpan stallThreshold, Func<LogHold?>? archive)
    {
        _files = files;
        _log = new LogWriter(files.Log, files.Reserve);
        _meter = new DiskStallMeter(NodeLog.Of(Context), DiskPart.Log, stallThreshold, TimeProvider.System);
        var prefetcher = new LogPrefetcher(files);
        Receive<AppendEffect>(append =>
        {
            prefetcher.Add(append.Entries);
            Gather(() =>
            {
                _log.Append(append);
                _files.GrowReserve();
            });
        });
        Receive<InstallSnapshotEffect>(install => Gather(() => _log.Install(install)));
        Receive<Gathered>(_ =>
        {
            _gathering = false;
            FlushGathered();
        });
        Receive<ReadLogEffect>(read => Sender.Tell(new LogRangeRead(
            read.Request, _log.Read(read.Request), _log.MeasureCatchUp(read, files, archive?.Invoke()))));
        Receive<ReadKeptEntries>(read => Sender.Tell(new LogRangeRead(
            read.Request, read.Request.From.Value < files.Log.FirstIndex ? [] : _log.Read(read.Request))));
        Receive<TruncateLogEffect>(truncate =>
        {
            _raft = Sender;
            Truncate(truncate, archive?.Invoke());
        });
        Receive<ReleaseLog>(_ => _meter.Time("write to the log", () => Sender.Tell(_log.TryRelease())));
        Receive<SaveIdentityEffect>(SaveIdentity);
        Receive<MeasureDiskEffect>(_ => Sender.Tell(new DiskMeasured(StoreEviction.Measure(_files))));
        Receive<ClockTick>(_ =>
        {
            LookForSpace();
            RepairFiles();
            if (_heldBack is not null)
            {
                // The archive may have the entries by now, and a quiet cluster has no checkpoint that would retry.
                Truncate(_heldBack, archive?.Invoke());
            }
        });
        Receive<Status.Failure>(failure =>
            throw new InvalidOperationException("Preparing the next segment of the log failed.", failure.Cause));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeFiles files, TimeSpan stallThreshold, Func<LogHold?>? archive = null) =>
        Akka.Actor.Props.Create(() => new LogActor(files, stallThreshold, archive)).WithDispatcher(NodeDispatchers.Log);

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer("space", ClockTick.Instance, SpaceInterval);

    /// <inheritdoc/>
    protected override void PostStop() => _meter.Dispose();

    private void Gather(Action write)
    {
        _raft = Sender;
        _meter.Time("write to the log", write);
        ReportSpace();
        if (_log.GatheredAppends >= FlushAfterAppends)
        {
            FlushGathered();
        }
        else if (!_gathering)
        {
            // The mailbox is FIFO, so this marker returns after every queued append, and one flush covers them all.
            _gathering = true;
            Self.Tell(Gathered.Instance);
        }
    }

    private void FlushGathered()
    {
        if (_log.GatheredAppends > 0)
        {
            ulong number = 0;
            _meter.TimeFlush("flush of the log", () => number = _log.Flush());
            using (InlineScope.OpenIfIdle(Context))
            {
                _raft.Tell(new LogAppended(number));
            }

            PrepareNextSegment();
        }
    }

    // Runs on a pool thread, so that no append waits for a new file's allocation. While space is short, it is left to
    // the appends.
    private void PrepareNextSegment()
    {
        if (_files.Reserve.IsHeld && _files.Log.PrepareNextSegment() is { } preparation)
        {
            Task.Run(preparation.Run).PipeTo(Self);
        }
    }

    // Runs twice a second. Waiting appends are written first. Only then is the reserve refilled, which lets the node
    // accept writes again.
    private void LookForSpace()
    {
        if (_log.IsStalled)
        {
            _meter.Time("write to the log", _log.Retry);
            FlushGathered();
        }

        if (!_log.IsStalled)
        {
            _meter.Time("preallocation of the reserve", _files.TakeReserve);
            _meter.Time("write to the log", _log.Vouch);
        }

        ReportSpace();
    }

    private void RepairFiles()
    {
        if (!_log.IsStalled
            && _files.LogUpkeep.Tick(text => NodeLog.Of(Context).Recovery(LogLevel.Warning, text)) is { } through)
        {
            // A quiet follower may have had no message from RaftActor yet.
            Context.ActorSelection("../raft").Tell(new LogDamaged(through));
        }
    }

    private void ReportSpace()
    {
        bool isFull = _log.IsStalled || !_files.Reserve.IsHeld;
        if (isFull != _toldFull && !_raft.IsNobody())
        {
            _toldFull = isFull;
            NodeMetrics.For(DatabaseScope.Of(Context)).DiskFull(DiskPart.Log, isFull);
            _raft.Tell(new DiskSpaceChanged(DiskPart.Log, isFull));
        }
    }

    private void Truncate(TruncateLogEffect truncate, LogHold? archive)
    {
        // A deletion flushes them anyway, and is slow.
        FlushGathered();
        LogIndex? first = null;
        var budget = LogBudget.Measure(_files);
        _meter.Time(
            "compaction of the log", () => first = _log.Truncate(budget.Limit(truncate), budget.Limit(archive)));
        if (!_log.HasReleasedEntries)
        {
            _heldBack = null;
        }
        else if (_heldBack is null || truncate.FirstIndexToKeep >= _heldBack.FirstIndexToKeep)
        {
            _heldBack = truncate;
        }

        if (first is { } index)
        {
            _raft.Tell(new LogTruncated(index));
            _files.LogUpkeep.CopyConfiguration();
            if (!_files.Reserve.IsHeld)
            {
                // Before the store grows into the space that the next segment needs.
                LookForSpace();
            }

            // More segments may be deletable. Continue after the queued appends.
            Self.Tell(truncate, _raft);
        }
    }

    private void SaveIdentity(SaveIdentityEffect save)
    {
        void Save() =>
            _meter.Time(
                "write of the identity",
                () => _files.SaveIdentity(save.Identity.ClusterId, save.Identity.MemberId, save.IsRemoved));
        try
        {
            Save();
        }
        catch (DiskFullException) when (_files.Reserve.GiveUp())
        {
            Save();
        }

        Sender.Tell(new IdentitySaved(save.Identity));
    }
}
