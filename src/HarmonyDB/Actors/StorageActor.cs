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
/// </summary>
internal sealed class StorageActor : ReceiveActor, IWithTimers
{
    private const int CheckpointsPerLimit = 32;
    private const long CheckpointBytesMinimum = 1 << 20;

    private static readonly TimeSpan SpaceInterval = TimeSpan.FromMilliseconds(500);

    private readonly NodeFiles _files;
    private readonly StoreSettings _settings;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DiskStallMeter _meter;
    private readonly NodeMetrics _metrics = NodeMetrics.For(DatabaseScope.Of(Context));
    private readonly ulong _replaysFrom;
    private readonly ulong _replaysTo;
    private EntryApplier _applier;
    private SwapStoreEffect? _swap;
    private IActorRef _raft = ActorRefs.Nobody;
    private IActorRef _observer = ActorRefs.Nobody;
    private bool _observesEach;
    private bool _gathering;
    private bool _checkpointing;
    private bool _isFull;
    private bool _isApplyStalled;
    private long _bytesSinceCheckpoint;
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
        Receive<ApplyEffect>(Enqueue);
        Receive<Gathered>(_ => ApplyGathered());
        Receive<StoreDamageChanged>(_ => ApplyGathered());
        Receive<RewriteMetadataEffect>(_ => RewriteMetadata());
        Receive<ObserveRevisions>(observe =>
        {
            (_observer, _observesEach) = (Sender, observe.Each);
            _observer.Tell(RevisionApplied.Instance);
        });
        Receive<ClockTick>(_ =>
        {
            StartTimer();
            _files.CatchUp.Settle(_files.Store.DurableMark);
            _files.DeleteReplacedStores();
            _files.BoundQuarantine();
            ReleaseOlderCheckpoint();
            Checkpoint();
        });
        Receive<CheckpointDone>(_ =>
        {
            _checkpointing = false;
            _files.CatchUp.Settle(_files.Store.DurableMark);
            ReportSpace();
            _raft.Tell(new StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark)));
            Swap();
        });
        Receive<SwapStoreEffect>(swap =>
        {
            (_swap, _raft) = (swap, Sender);
            Swap();
        });
        Receive<LookForSpace>(_ =>
        {
            // Applying has first claim on space. The waiting entries are no longer in the mailbox.
            Swap();
            ApplyGathered();
            Checkpoint();
            if (!_checkpointing)
            {
                ReportSpace();
            }
        });
        Receive<RepackStore>(step => Respond(() => Repack(_files.Store, step.From)));
        Receive<DefragmentStore>(step =>
            Respond(() => new StoreDefragmented(Defragment(step), new LogIndex(_files.Store.OlderDurableMark))));
        Receive<Status.Failure>(failure =>
        {
            _checkpointing = false;
            if (failure.Cause.GetBaseException() is not DiskFullException)
            {
                throw new InvalidOperationException("The checkpoint failed.", failure.Cause);
            }

            ReportFull();
            Swap();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long LimitBytes =>
        Math.Min(_settings.QuotaBytes > 0 ? _settings.QuotaBytes : long.MaxValue, _files.VolumeBytes);

    // Pages and log segments are freed only two checkpoints later. The writes until then must fit.
    private long CheckpointBytes => Math.Min(
        _settings.CheckpointBytes,
        Math.Max(CheckpointBytesMinimum, _files.Reserve.IsHeld ? LimitBytes / CheckpointsPerLimit : 0));

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold) =>
        Props(files, settings, stallThreshold, TimeProvider.System);

    /// <summary>The same, with a clock for its log messages.</summary>
    internal static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold, TimeProvider time) =>
        Akka.Actor.Props.Create(() => new StorageActor(files, settings, stallThreshold, time))
            .WithDispatcher(NodeDispatchers.Storage);

    /// <inheritdoc/>
    protected override void PreStart() => StartTimer();

    /// <inheritdoc/>
    protected override void PostStop() => _meter.Dispose();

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

    private void ApplyGathered()
    {
        if (_files.Findings.IsStalled || !_applier.AnyWaiting)
        {
            _gathering = _isApplyStalled = false;
            return;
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
            Timers.StartSingleTimer("space", LookForSpace.Instance, SpaceInterval);
            return;
        }
        catch (DiskFullException)
        {
            _isApplyStalled = true;
            ReportFull();

            // The search for space has made all applied entries durable, so no later checkpoint will allow the log's
            // truncation.
            _raft.Tell(new StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark)));
            return;
        }

        _isApplyStalled = false;
        _gathering = _applier.AnyWaiting;
        if (_gathering)
        {
            Self.Tell(Gathered.Instance);
        }

        if (applied.Count == 0)
        {
            return;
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
        // Once the new format is durable, an older release rejects the data directory.
        bool hasMigrated = _files.Keyspace.ClusterVersion > versionBefore && applied[0].Index.Value > 1;
        _bytesSinceCheckpoint += hasMigrated ? _settings.CheckpointBytes : bytes;
        if (_bytesSinceCheckpoint >= CheckpointBytes)
        {
            Checkpoint();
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

    // The log's reserve may be just what a checkpoint needs, after which the log can be truncated.
    private void ReportFull()
    {
        if (_files.Reserve.GiveUp())
        {
            Self.Tell(LookForSpace.Instance);
        }
        else
        {
            Timers.StartSingleTimer("space", LookForSpace.Instance, SpaceInterval);
        }

        if (!_isFull)
        {
            _isFull = true;
            _metrics.DiskFull(DiskPart.Store, true);
            _raft.Tell(new DiskSpaceChanged(DiskPart.Store, true));
        }
    }

    private void ReportSpace()
    {
        if (_isFull && !_isApplyStalled && _swap is null)
        {
            _isFull = false;
            _raft.Tell(new DiskSpaceChanged(DiskPart.Store, false));
        }
    }

    // The interval starts at the last checkpoint, whatever caused it. Two in quick succession would write mostly the
    // same pages.
    private void StartTimer() => Timers.StartSingleTimer(
        "checkpoint",
        ClockTick.Instance,
        _files.Reserve.IsHeld || _settings.CheckpointInterval < SpaceInterval
            ? _settings.CheckpointInterval
            : SpaceInterval);

    // A full disk may admit no write, and so no further checkpoint, until the log is truncated.
    private void ReleaseOlderCheckpoint()
    {
        Store store = _files.Store;
        if (_files.Reserve.IsHeld || _checkpointing || store.DurableMark != _files.Keyspace.AppliedIndex
            || store.OlderDurableMark == store.DurableMark)
        {
            return;
        }

        try
        {
            _meter.Time("checkpoint of the store", store.MakeRoom);
            _raft.Tell(new StoreCheckpointed(new LogIndex(store.OlderDurableMark)));
        }
        catch (DiskFullException)
        {
            // Some file systems need space even to overwrite. The next tick retries.
        }
    }

    // The flush runs on a pool thread while applying continues; the store keeps what the new durable state needs.
    private void Checkpoint()
    {
        Store store = _files.Store;
        if (_checkpointing || store.DurableMark == _files.Keyspace.AppliedIndex)
        {
            return;
        }

        _checkpointing = true;
        _bytesSinceCheckpoint = 0;
        StartTimer();
        _log.Debug("Checkpoint of the store through entry {0}", _files.Keyspace.AppliedIndex);
        Task.Run(() => _meter.Time(
                "checkpoint of the store", () => store.CheckpointSteadily(_meter.Rest, _settings.CheckpointInterval)))
            .PipeTo(Self, Self, () => CheckpointDone.Instance);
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

    // The snapshot includes the entries that wait to be applied. A checkpoint in progress still uses the old store.
    private void Swap()
    {
        if (_swap is { } swap && !_checkpointing)
        {
            try
            {
                _files.KeepUnreadHistory();
                _files.SwapStore(swap);
            }
            catch (DiskFullException)
            {
                // Some file systems need space even to rename. The log already starts after the snapshot, so the swap
                // is retried, here or at the next start.
                ReportFull();
                return;
            }

            _swap = null;
            ReportSpace();
            _applier = NewApplier();
            _files.StreamSignals.RaiseAll();
            _files.AuthObserver?.Changed();
            _progress = null;
            _raft.Tell(StoreSwapped.Instance);
            _observer.Tell(RevisionApplied.Instance);
        }
    }

    private sealed class LookForSpace : ILocalMessage
    {
        public static readonly LookForSpace Instance = new();
    }

    private sealed class CheckpointDone : ILocalMessage
    {
        public static readonly CheckpointDone Instance = new();
    }
}
