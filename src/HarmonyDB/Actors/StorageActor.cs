using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace HarmonyDB.Actors;

/// <summary>
/// Owns the store's writer. Applies committed entries, all that have gathered in one write transaction with deferred durability, and makes
/// the store durable from time to time, off its own thread. Any exception stops the node: half an apply must not be served. While the disk is full nothing is
/// applied, and what there is is read on.
/// </summary>
internal sealed class StorageActor : ReceiveActor, IWithTimers
{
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
    private bool _gathering;
    private bool _checkpointing;
    private bool _isFull;
    private bool _isApplyStalled;
    private long _bytesSinceCheckpoint;
    private RecoveryProgress? _progress;

    /// <summary>Creates the actor for an open data folder.</summary>
    /// <param name="files">The folder.</param>
    /// <param name="settings">When to make the store durable.</param>
    /// <param name="stallThreshold">How long that may take before it is told.</param>
    /// <param name="time">Source of timestamps, for what it tells.</param>
    public StorageActor(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold, TimeProvider time)
    {
        _files = files;
        var log = NodeLog.Of(Context);
        _meter = new DiskStallMeter(log, DiskPart.Store, stallThreshold, time);
        _replaysFrom = files.Keyspace.AppliedIndex + 1;
        _replaysTo = files.Log.LastIndex;
        _progress = _replaysTo < _replaysFrom ? null : new RecoveryProgress(text => log.Recovery(LogLevel.Information, text), time);
        _applier = NewApplier();
        _settings = settings;
        Receive<ApplyEffect>(Enqueue);
        Receive<Gathered>(_ => ApplyGathered());
        Receive<ObserveRevisions>(_ =>
        {
            _observer = Sender;
            _observer.Tell(RevisionApplied.Instance);
        });
        Receive<ClockTick>(_ =>
        {
            StartTimer();
            _files.CatchUp.Settle(_files.Store.DurableMark);
            _files.DeleteReplacedStores();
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
            // Applying is what needs space first; what waits is in the mailbox no more.
            Swap();
            ApplyGathered();
            Checkpoint();
            if (!_checkpointing)
            {
                ReportSpace();
            }
        });
        Receive<DefragmentStore>(step => Sender.Tell(new StoreDefragmented(Defragment(step))));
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

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold) => Props(files, settings, stallThreshold, TimeProvider.System);

    /// <summary>The same with a clock for what it tells.</summary>
    internal static Props Props(NodeFiles files, StoreSettings settings, TimeSpan stallThreshold, TimeProvider time) =>
        Akka.Actor.Props.Create(() => new StorageActor(files, settings, stallThreshold, time)).WithDispatcher(NodeDispatchers.Storage);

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
        catch (DiskFullException)
        {
            _isApplyStalled = true;
            ReportFull();

            // Looking for room has made all that is applied durable, so no checkpoint will say that the log can be shortened.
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

        _raft.Tell(new EntriesApplied(applied));
        _observer.Tell(RevisionApplied.Instance);
        TellProgress(applied[^1].Index.Value);
        // Once the new format is durable, an older release refuses the data directory.
        bool hasMigrated = _files.Keyspace.ClusterVersion > versionBefore && applied[0].Index.Value > 1;
        _bytesSinceCheckpoint += hasMigrated ? _settings.CheckpointBytes : bytes;
        if (_bytesSinceCheckpoint >= _settings.CheckpointBytes)
        {
            Checkpoint();
        }
    }

    // Of what was in the log at the start; what comes after that is no recovery.
    private void TellProgress(ulong applied)
    {
        _progress?.ReportApplied(applied, _replaysFrom, _replaysTo);
        if (applied >= _replaysTo)
        {
            _progress = null;
        }
    }

    // What the log kept back may be just what a checkpoint needs, after which the log can be shortened.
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

    // From the last checkpoint on, whatever was the reason for it: one soon after another would write most of the same pages again.
    private void StartTimer() => Timers.StartSingleTimer("checkpoint", ClockTick.Instance, _settings.CheckpointInterval);

    // The flush runs on a pool thread while applying goes on; the store keeps what the new durable state needs.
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
        Task.Run(() => _meter.Time("checkpoint of the store", () => store.CheckpointSteadily(_meter.Rest, _settings.CheckpointInterval))).PipeTo(Self, Self, () => CheckpointDone.Instance);
    }

    // Here, where no other write transaction is open. What is applied meanwhile waits for one step, which is a flush.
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

    // What waits to be applied is in the snapshot. A checkpoint under way still uses the store that it takes the place of.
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
                // Some file systems need space even to rename. The log begins after the snapshot already: it is tried again, here or at the next start.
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

    private sealed class LookForSpace : INoSerializationVerificationNeeded
    {
        public static readonly LookForSpace Instance = new();
    }

    private sealed class CheckpointDone : INoSerializationVerificationNeeded
    {
        public static readonly CheckpointDone Instance = new();
    }
}
