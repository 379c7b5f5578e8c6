using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Does what StorageActor does: applies what gathered in one transaction, and makes the store durable from time to
/// time. While the disk is full nothing is applied.
/// </summary>
internal sealed class SimulatedStore : IDisposable
{
    private const long SpaceTicks = 500 * TimeSpan.TicksPerMillisecond;
    private const int ReaderMillisecondsMaximum = 2000;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly NodeFiles _files;
    private readonly SimulatedRandom _random;
    private EntryApplier _applier;
    private HeldReader? _reader;
    private bool _scheduled;
    private bool _isFull;
    private bool _isApplyStalled;
    private bool _looksForSpace;

    /// <summary>Creates it over an open directory.</summary>
    public SimulatedStore(ClusterSimulation simulation, SimulatedNode node, NodeFiles files, SimulatedRandom random)
    {
        _simulation = simulation;
        _node = node;
        _files = files;
        _random = random;
        _applier = new EntryApplier(files.Keyspace);
    }

    /// <summary>Begins to make checkpoints, and to be read.</summary>
    public void Begin()
    {
        _node.Schedule(
            _simulation.Now + _random.Between(1, _simulation.Settings.CheckpointTicks), EventKind.Checkpoint);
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
    public void Apply(Replica replica)
    {
        _scheduled = false;
        if (_files.Findings.IsStalled || !_applier.AnyWaiting)
        {
            _isApplyStalled = false;
            return;
        }

        List<AppliedEntry> applied;
        try
        {
            applied = _applier.ApplyWaiting(out _);
        }
        catch (StoreDamagedException damage)
        {
            _files.Findings.Confirm(damage, stalls: true);
            _node.Schedule(_simulation.Now + SpaceTicks, EventKind.Apply);
            return;
        }
        catch (DiskFullException)
        {
            _isApplyStalled = true;
            IsFull(replica);
            return;
        }

        _isApplyStalled = false;
        if (applied.Count == 0)
        {
            return;
        }

        if (_applier.AnyWaiting)
        {
            ScheduleApply();
        }

        _node.Checks?.Applied(_node, _files.Keyspace);
        replica.Applied(applied);
    }

    /// <summary>Puts a snapshot in the place of the store. What waits to be applied is in it.</summary>
    public void Swap(SwapStoreEffect swap)
    {
        _files.SwapStore(swap);
        _node.Disk.StoreReplaced();
        _applier = new EntryApplier(_files.Keyspace);
        _simulation.Faults.Count(FaultKind.Snapshot);
        _node.Checks?.Applied(_node, _files.Keyspace);
        _node.Schedule(_simulation.Now, EventKind.Swapped);
    }

    /// <summary>Makes the store durable, and checks all of it now and then.</summary>
    public void Checkpoint(Replica replica)
    {
        TryCheckpoint(replica);
        if (_node.CanRead)
        {
            _files.CatchUp.CaughtUp(_files.Store.DurableMark);
            _files.CatchUp.Settle(_files.Store.DurableMark);
        }

        _files.BoundQuarantine();
        if (_simulation.IsHealed && _node.Disk.IsDamaged)
        {
            _node.CheckStore();
        }

        _node.Schedule(_simulation.Now + _simulation.Settings.CheckpointTicks, EventKind.Checkpoint);
    }

    /// <summary>Tries again what found the disk full.</summary>
    public void LookForSpace(Replica replica)
    {
        _looksForSpace = false;
        Apply(replica);
        if (TryCheckpoint(replica) && _isFull && !_isApplyStalled)
        {
            _isFull = false;
            replica.SpaceChanged(DiskPart.Store, isFull: false);
        }
    }

    private bool TryCheckpoint(Replica replica)
    {
        if (_files.Store.DurableMark == _files.Keyspace.AppliedIndex)
        {
            return true;
        }

        try
        {
            _files.Store.Checkpoint();
        }
        catch (DiskFullException)
        {
            IsFull(replica);
            return false;
        }

        _node.Disk.StoreCheckpointed();
        if (_random.Chance(250))
        {
            _node.CheckStore();
        }

        replica.StoreCheckpointed(new LogIndex(_files.Store.OlderDurableMark));
        return true;
    }

    private void IsFull(Replica replica)
    {
        bool anyGivenUp = _files.Reserve.GiveUp();
        if (anyGivenUp)
        {
            // LogActor finds out by itself.
            _node.Log!.LookForSpaceSoon();
        }

        if (!_looksForSpace)
        {
            _looksForSpace = true;
            _node.Schedule(_simulation.Now + (anyGivenUp ? 0 : SpaceTicks), EventKind.StoreSpace);
        }

        if (!_isFull)
        {
            _isFull = true;
            replica.SpaceChanged(DiskPart.Store, isFull: true);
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
