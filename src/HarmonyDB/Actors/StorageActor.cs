using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace HarmonyDB.Actors;

/// <summary>
/// Owns the store's writer. It applies all pending committed entries in one write transaction with deferred durability,
/// and checkpoints the store periodically on another thread. Any exception stops the node, since a partial apply must
/// not be served. While the disk is full or an entry needs a damaged page, nothing is applied, and reads continue.
/// <see cref="CheckpointPolicy"/> makes the decisions, and this actor executes them.
/// </summary>
internal sealed class StorageActor : ReplicaPartActor, IWithTimers, ICheckpointHost
{
    private readonly NodeFiles _files;
    private readonly StoreSettings _settings;
    private readonly CheckpointPolicy _policy;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DiskStallMeter _meter;
    private readonly NodeMetrics _metrics = NodeMetrics.For(DatabaseScope.Of(Context));
    private readonly ulong _replaysFrom;
    private readonly ulong _replaysTo;
    private EntryApplier _applier;
    private IActorRef _raft = ActorRefs.Nobody;
    private IActorRef _observer = ActorRefs.Nobody;
    private bool _observesEach;
    private bool _gathering;
    private RecoveryProgress? _progress;

    /// <summary>Creates the actor for an open data directory.</summary>
    /// <param name="files">The directory.</param>
    /// <param name="settings">When to make the store durable.</param>
    /// <param name="stallThreshold">How long that may take before it is logged.</param>
    /// <param name="time">The source of timestamps for its log messages.</param>
    public StorageActor(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold, TimeProvider time)
    {
        _files = files;
        var log = NodeLog.Of(Context);
        _meter = new DiskStallMeter(log, DiskPart.Store, stallThreshold, time);
        _replaysFrom = files.Keyspace.AppliedIndex + 1;
        _replaysTo = files.Log.LastIndex;
        _progress = _replaysTo < _replaysFrom
            ? null
            : new RecoveryProgress(text => log.Recovery(LogLevel.Information, text), time);
        _applier = NewApplier();
        _settings = settings;
        _policy = new CheckpointPolicy(settings, this);
        Receive<ApplyEffect>(Enqueue);
        Receive<Gathered>(_ => _policy.Apply());
        Receive<StoreDamageChanged>(_ => _policy.Apply());
        Receive<RewriteMetadataEffect>(_ => RewriteMetadata());
        Receive<ObserveRevisions>(observe =>
        {
            _observer = Sender;
            _observesEach = observe.Each;
            _observer.Tell(RevisionApplied.Instance);
        });
        Receive<ClockTick>(_ => _policy.Tick());
        Receive<RetryDue>(_ => _policy.Retry());
        Receive<CheckpointDone>(_ =>
        {
            _files.CatchUp.Settle(_files.Store.DurableMark);
            _policy.CheckpointSucceeded();
        });
        Receive<SwapStoreEffect>(swap =>
        {
            _raft = Sender;
            _policy.Swap(swap);
        });
        Receive<RepackStore>(step => Respond(() => Repack(_files.Store, step.From)));
        Receive<DefragmentStore>(step =>
            Respond(() => new StoreDefragmented(Defragment(step), new LogIndex(_files.Store.OlderDurableMark))));
        Receive<Status.Failure>(failure =>
        {
            if (failure.Cause.GetBaseException() is not DiskFullException)
            {
                throw new InvalidOperationException("The checkpoint failed.", failure.Cause);
            }

            _policy.CheckpointFoundDiskFull();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    ulong ICheckpointHost.AppliedIndex => _files.Keyspace.AppliedIndex;

    ulong ICheckpointHost.DurableIndex => _files.Store.DurableMark;

    ulong ICheckpointHost.OlderDurableIndex => _files.Store.OlderDurableMark;

    bool ICheckpointHost.IsReserveHeld => _files.Reserve.IsHeld;

    long ICheckpointHost.VolumeBytes => _files.VolumeBytes;

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold) =>
        Props(files, settings, stallThreshold, TimeProvider.System);

    /// <summary>The same, with a clock for its log messages.</summary>
    internal static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold, TimeProvider time) =>
        Akka.Actor.Props.Create(() => new StorageActor(files, settings, stallThreshold, time))
            .WithDispatcher(NodeDispatchers.Storage);

    /// <inheritdoc/>
    protected override void PreStart() => _policy.Start();

    /// <inheritdoc/>
    protected override void PostStop() => _meter.Dispose();

    ApplyAttempt ICheckpointHost.ApplyWaiting()
    {
        if (_files.Findings.IsStalled || !_applier.AnyWaiting)
        {
            _gathering = false;
            return new(ApplyOutcome.NothingToApply);
        }

        List<AppliedEntry> applied;
        long bytes;
        int versionBefore = _files.Keyspace.ClusterVersion;
        try
        {
            long began = NodeMetrics.TimesApply ? Stopwatch.GetTimestamp() : 0;
            applied = _applier.ApplyWaiting(out bytes);
            if (began != 0 && applied.Count > 0)
            {
                _metrics.Applied(Stopwatch.GetElapsedTime(began));
            }
        }
        catch (StoreDamagedException damage)
        {
            // The transaction is rolled back, and all entries still wait.
            _files.Findings.Confirm(damage, stalls: true);
            return new(ApplyOutcome.PageDamaged);
        }
        catch (DiskFullException)
        {
            return new(ApplyOutcome.DiskFull);
        }

        _gathering = _applier.AnyWaiting;
        if (_gathering)
        {
            Self.Tell(Gathered.Instance);
        }

        if (applied.Count == 0)
        {
            return new(ApplyOutcome.NothingToApply);
        }

        if (_observesEach || !_files.UnreadHistory.IsEmpty)
        {
            _observer.Tell(RevisionApplied.Instance);
        }

        var report = new EntriesApplied(applied, _files.Keyspace.Auth.IsEnabled);
        using (InlineScope.OpenIfIdle(Context))
        {
            _raft.Tell(report);
        }

        ReportProgress(applied[^1].Index.Value);
        return ApplyAttempt.Of(applied, bytes, versionBefore, _files.Keyspace.ClusterVersion);
    }

    // The flush runs on a pool thread while applying continues; the store keeps what the new durable state needs.
    void ICheckpointHost.StartCheckpoint()
    {
        Store store = _files.Store;
        _log.Debug("Checkpoint of the store through entry {0}", _files.Keyspace.AppliedIndex);
        Task.Run(() => _meter.Time(
                "checkpoint of the store", () => store.CheckpointSteadily(_meter.Rest, _settings.CheckpointInterval)))
            .PipeTo(Self, Self, () => CheckpointDone.Instance);
    }

    bool ICheckpointHost.TryReleaseOlderCheckpoint()
    {
        try
        {
            _meter.Time("checkpoint of the store", _files.Store.MakeRoom);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    bool ICheckpointHost.TrySwapStore(SwapStoreEffect swap)
    {
        try
        {
            _files.KeepUnreadHistory();
            _files.SwapStore(swap);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    void ICheckpointHost.FinishSwap()
    {
        _applier = NewApplier();
        _files.StreamSignals.RaiseAll();
        _files.AuthObserver?.Changed();
        _progress = null;
        _raft.Tell(StoreSwapped.Instance);
        _observer.Tell(RevisionApplied.Instance);
    }

    bool ICheckpointHost.TryReleaseReserve() => _files.Reserve.GiveUp();

    void ICheckpointHost.DeleteObsoleteFiles()
    {
        _files.CatchUp.Settle(_files.Store.DurableMark);
        _files.DeleteReplacedStores();
        _files.BoundQuarantine();
    }

    void ICheckpointHost.TickAfter(TimeSpan delay) => Timers.StartSingleTimer("checkpoint", ClockTick.Instance, delay);

    void ICheckpointHost.RetryAfter(TimeSpan delay) => Timers.StartSingleTimer("retry", RetryDue.Instance, delay);

    void ICheckpointHost.RetrySoon() => Self.Tell(RetryDue.Instance);

    void ICheckpointHost.ReportCheckpoint() =>
        _raft.Tell(new StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark)));

    void ICheckpointHost.ReportDiskFull(bool isFull)
    {
        _metrics.DiskFull(DiskPart.Store, isFull);
        _raft.Tell(new DiskSpaceChanged(DiskPart.Store, isFull));
    }

    private EntryApplier NewApplier() =>
        new(_files.Keyspace, _files.KeepUnreadHistory)
        {
            Signals = _files.StreamSignals,
            AuthObserver = _files.AuthObserver,
        };

    private void Enqueue(ApplyEffect apply)
    {
        _raft = Sender;
        _applier.Add(apply);
        if (!_gathering)
        {
            _gathering = true;
            Self.Tell(Gathered.Instance);
        }
    }

    // Covers only the entries that were in the log at the start. Later ones are not part of the recovery.
    private void ReportProgress(ulong applied)
    {
        _progress?.ReportApplied(applied, _replaysFrom, _replaysTo);
        if (applied >= _replaysTo)
        {
            _progress = null;
        }
    }

    private void RewriteMetadata()
    {
        try
        {
            _meter.Time("checkpoint of the store", _files.Store.RewriteMetadata);
            Sender.Tell(new StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark)));
        }
        catch (DiskFullException)
        {
            // It is requested again while the damage lasts.
        }
    }

    private void Respond(Func<object> step)
    {
        try
        {
            Sender.Tell(step());
        }
        catch (StoreDamagedException damage)
        {
            Sender.Tell(new Status.Failure(damage));
        }
    }

    private static StoreRepacked Repack(Store store, RepackPosition from)
    {
        // A backup pins the pages that repacking frees, so the file would only grow.
        if (store.Statistics.Readers.Any(reader => reader.Name == SnapshotSource.ReaderName))
        {
            return new(Next: null, GrownBytes: 0);
        }

        try
        {
            long pages = store.Statistics.PageCount;
            return new(Repacker.Step(store, from), (store.Statistics.PageCount - pages) * store.PageSizeBytes);
        }
        catch (DiskFullException)
        {
            return new(Next: null, GrownBytes: 0);
        }
    }

    // Runs here, where no other write transaction is open. Applying waits for one step, which costs a flush.
    private CompactionProgress? Defragment(DefragmentStore step)
    {
        try
        {
            return _files.Store.CompactStep(step.PagesMax, step.IsFirst);
        }
        catch (DiskFullException)
        {
            return null;
        }
    }

    private sealed class RetryDue : ILocalMessage
    {
        public static readonly RetryDue Instance = new();
    }

    private sealed class CheckpointDone : ILocalMessage
    {
        public static readonly CheckpointDone Instance = new();
    }
}
