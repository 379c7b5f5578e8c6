using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Takes the place of StorageActor: executes the decisions of <see cref="CheckpointPolicy"/>, with simulated timers and
/// delays.
/// </summary>
internal sealed class SimulatedStore : ICheckpointHost, IDisposable
{
    // The argument of a retry that no later request cancels.
    private const long AlwaysDue = 0;
    private const int CheckpointMillisecondsMaximum = 50;
    private const int ReaderMillisecondsMaximum = 2000;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly NodeFiles _files;
    private readonly SimulatedRandom _random;
    private readonly CheckpointPolicy _policy;
    private EntryApplier _applier;
    private HeldReader? _reader;
    private bool _scheduled;
    private long _tickToken;
    private long _retryToken;

    /// <summary>Creates it over an open directory.</summary>
    public SimulatedStore(
        ClusterSimulation simulation, SimulatedNode node, NodeFiles files, StoreSettings settings,
        SimulatedRandom random)
    {
        _simulation = simulation;
        _node = node;
        _files = files;
        _random = random;
        _applier = new EntryApplier(files.Keyspace);
        _policy = new CheckpointPolicy(settings, this);
    }

    ulong ICheckpointHost.AppliedIndex => _files.Keyspace.AppliedIndex;

    ulong ICheckpointHost.DurableIndex => _files.Store.DurableMark;

    ulong ICheckpointHost.OlderDurableIndex => _files.Store.OlderDurableMark;

    bool ICheckpointHost.IsReserveHeld => _files.Reserve.IsHeld;

    long ICheckpointHost.VolumeBytes => _files.VolumeBytes;

    /// <summary>Begins to make checkpoints, and to be read.</summary>
    public void Begin()
    {
        _policy.Start();
        _node.Schedule(_simulation.Now + _random.Ticks(0, ReaderMillisecondsMaximum), EventKind.Reader);
    }

    /// <summary>A reader comes and stays for a while, or looks at what it has once more and goes.</summary>
    public void Read()
    {
        if (_reader is null && !_files.Findings.IsLost)
        {
            _reader = new HeldReader(_files.Store, _files.Keyspace);
        }
        else
        {
            EndReader();
        }

        _node.Schedule(_simulation.Now + _random.Ticks(0, ReaderMillisecondsMaximum), EventKind.Reader);
    }

    /// <summary>The reader looks at what it has once more and goes, if there is one.</summary>
    public void EndReader()
    {
        using HeldReader? reader = _reader;
        _reader = null;
        try
        {
            reader?.Check(_node);
        }
        catch (StoreDamagedException damage) when (_node.Disk.WasDamaged)
        {
            _files.Findings.Confirm(damage);
        }
    }

    /// <summary>Executes a <see cref="RewriteMetadataEffect"/>.</summary>
    public void RewriteMetadata(Replica replica)
    {
        try
        {
            _files.Store.RewriteMetadata();
            replica.StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark));
        }
        catch (DiskFullException)
        {
            // It is requested again.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _reader?.Dispose();

    /// <summary>Takes committed entries.</summary>
    public void Add(ApplyEffect apply)
    {
        // Until a leader has decided the site's history, a node replays the one that it has brought.
        (_node.Site.IsUndecided ? _node.Timeline.Checks : _node.Checks)?.Committed(_node, apply.Entries);
        _applier.Add(_simulation.Settings.Canary switch
        {
            Canary.DivergentApply when _node.Number == 0 => Diverge(apply),
            Canary.RepeatedRequest => Change(apply, command => command.Session = null),
            Canary.LostDelete => Change(apply, IgnoreDelete),
            _ => apply,
        });
        ScheduleApply();
    }

    /// <summary>Applies what waits, and reports it.</summary>
    public void Apply() => _policy.Apply();

    /// <summary>Replaces the store with a snapshot, as soon as the policy allows it.</summary>
    public void Swap(SwapStoreEffect swap) => _policy.Swap(swap);

    /// <summary>Handles <see cref="EventKind.Checkpoint"/>, unless the timer was restarted since.</summary>
    public void Tick(long token)
    {
        if (token == _tickToken)
        {
            _policy.Tick();
        }
    }

    /// <summary>Handles <see cref="EventKind.StoreSpace"/>, unless the timer was restarted since.</summary>
    public void Retry(long token)
    {
        if (token == AlwaysDue || token == _retryToken)
        {
            _policy.Retry();
        }
    }

    ApplyAttempt ICheckpointHost.ApplyWaiting()
    {
        if (_files.Findings.IsStalled || !_applier.AnyWaiting)
        {
            _scheduled = false;
            return new(ApplyOutcome.NothingToApply);
        }

        // After a failure _scheduled stays set, so that new entries wait for the policy's retry.
        List<AppliedEntry> applied;
        long bytes;
        int versionBefore = _files.Keyspace.ClusterVersion;
        try
        {
            applied = _applier.ApplyWaiting(out bytes);
        }
        catch (StoreDamagedException damage)
        {
            _files.Findings.Confirm(damage, stalls: true);
            return new(ApplyOutcome.PageDamaged);
        }
        catch (DiskFullException)
        {
            return new(ApplyOutcome.DiskFull);
        }

        _scheduled = false;
        if (_applier.AnyWaiting)
        {
            ScheduleApply();
        }

        if (applied.Count == 0)
        {
            return new(ApplyOutcome.NothingToApply);
        }

        _node.Checks?.Applied(_node, _files.Keyspace);
        _node.Replica!.Applied(applied);
        return ApplyAttempt.Of(applied, bytes, versionBefore, _files.Keyspace.ClusterVersion);
    }

    // The checkpoint is written at once, and the policy learns the result after a delay.
    void ICheckpointHost.StartCheckpoint()
    {
        long doneAt = _simulation.Now + _random.Ticks(0, CheckpointMillisecondsMaximum);
        try
        {
            _files.Store.Checkpoint();
        }
        catch (DiskFullException)
        {
            _node.Post(doneAt, _ => _policy.CheckpointFoundDiskFull());
            return;
        }

        _node.Disk.StoreCheckpointed();
        if (_random.Chance(250))
        {
            _node.CheckStore();
        }

        _node.Post(doneAt, _ =>
        {
            SettleCatchUp();
            _policy.CheckpointSucceeded();
        });
    }

    bool ICheckpointHost.TryReleaseOlderCheckpoint()
    {
        try
        {
            _files.Store.MakeRoom();
        }
        catch (DiskFullException)
        {
            return false;
        }

        _node.Disk.StoreCheckpointed();
        return true;
    }

    bool ICheckpointHost.TrySwapStore(SwapStoreEffect swap)
    {
        try
        {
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
        _node.Disk.StoreReplaced();
        _applier = new EntryApplier(_files.Keyspace);
        _simulation.Faults.Count(FaultKind.Snapshot);
        _node.Checks?.Applied(_node, _files.Keyspace);
        _node.Replica!.StoreSwapped();
    }

    bool ICheckpointHost.TryReleaseReserve()
    {
        if (!_files.Reserve.GiveUp())
        {
            return false;
        }

        // LogActor finds out by itself.
        _node.Log!.LookForSpaceSoon();
        return true;
    }

    void ICheckpointHost.DeleteObsoleteFiles()
    {
        SettleCatchUp();
        _files.DeleteReplacedStores();
        _files.BoundQuarantine();

        // This stands in for the scrub, which finds the damage that is left when the faults have ended.
        if (_simulation.IsHealed && _node.Disk.IsDamaged)
        {
            _node.CheckStore();
        }
    }

    void ICheckpointHost.TickAfter(TimeSpan delay) =>
        _node.Schedule(_simulation.Now + delay.Ticks, EventKind.Checkpoint, ++_tickToken);

    void ICheckpointHost.RetryAfter(TimeSpan delay) =>
        _node.Schedule(_simulation.Now + delay.Ticks, EventKind.StoreSpace, ++_retryToken);

    void ICheckpointHost.RetrySoon() => _node.Schedule(_simulation.Now, EventKind.StoreSpace, AlwaysDue);

    void ICheckpointHost.ReportCheckpoint() =>
        _node.Replica!.StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark));

    void ICheckpointHost.ReportDiskFull(bool isFull) => _node.Replica!.SpaceChanged(DiskPart.Store, isFull);

    private void SettleCatchUp()
    {
        if (_node.CanRead)
        {
            _files.CatchUp.CaughtUp(_files.Store.DurableMark);
            _files.CatchUp.Settle(_files.Store.DurableMark);
        }
    }

    private static ApplyEffect Diverge(ApplyEffect apply) => apply with
    {
        Entries =
        [
            .. apply.Entries.Select(e => e.Kind == EntryKind.Command && e.Index.Value % 50 == 0
                ? e with { Payload = ReadOnlyMemory<byte>.Empty }
                : e),
        ],
    };

    private static ApplyEffect Change(ApplyEffect apply, Action<Command> change) => apply with
    {
        Entries = [.. apply.Entries.Select(
            e => e.Kind == EntryKind.Command ? e with { Payload = Change(e.Payload, change) } : e)],
    };

    private static ReadOnlyMemory<byte> Change(ReadOnlyMemory<byte> payload, Action<Command> change)
    {
        CommandBatch batch = CommandBatch.Parser.ParseFrom(payload.Span);
        foreach (Command command in batch.Commands)
        {
            change(command);
        }

        return batch.ToByteArray();
    }

    private static void IgnoreDelete(Command command)
    {
        if (command.Stream is { HasDeleteThrough: true } delete)
        {
            delete.DeleteThrough = 0;
        }
    }

    private void ScheduleApply()
    {
        if (!_scheduled)
        {
            _scheduled = true;
            long ticks = _random.Between(TimeSpan.TicksPerMillisecond / 50, _simulation.Settings.ApplyTicksMaximum)
                + _node.Speed.ApplyTicks;
            _node.Schedule(_simulation.Now + ticks, EventKind.Apply);
        }
    }
}
