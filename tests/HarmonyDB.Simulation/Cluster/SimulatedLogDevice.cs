using HarmonyDB.DataFolder;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Simulation;

/// <summary>
/// Does what LogActor does, in the same order: appends, with one flush for all that gathered while the flush before was
/// in flight; reads; truncations; the identity file. What was written but not flushed when a crash comes is gone. What
/// finds the disk full waits, and is tried again.
/// </summary>
internal sealed class SimulatedLogDevice
{
    private const int FlushAfterAppends = 256;
    private const long SpaceTicks = 500 * TimeSpan.TicksPerMillisecond;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly NodeFiles _files;
    private readonly SimulatedRandom _random;
    private readonly LogWriter _log;
    private readonly Queue<ReplicaEffect> _waiting = new();
    private readonly List<(ulong Index, ulong Term)> _stalled = [];
    private ReplicaEffect? _underWay;
    private bool _toldFull;
    private bool _hasDamage;
    private bool _looksForSpace;

    /// <summary>Creates the device over an open directory.</summary>
    public SimulatedLogDevice(ClusterSimulation simulation, SimulatedNode node, NodeFiles files, SimulatedRandom random)
    {
        _simulation = simulation;
        _node = node;
        _files = files;
        _random = random;
        _log = new LogWriter(files.Log, files.Reserve);
        FollowDamage();
    }

    /// <summary>Takes an effect; it is executed after all before it.</summary>
    public void Add(ReplicaEffect effect)
    {
        _waiting.Enqueue(effect);
        Continue();
    }

    /// <summary>What was in flight is done: reports it.</summary>
    public void Done(Replica replica)
    {
        ReplicaEffect done = _underWay!;
        _underWay = null;
        switch (done)
        {
            case AppendEffect or InstallSnapshotEffect:
                FlushGathered(replica);
                ReportSpace(replica);
                break;
            case ReadLogEffect read:
                replica.LogRangeRead(read.Request, _log.Read(read.Request), _log.MeasureCatchUp(read, _files));
                break;
            case TruncateLogEffect truncate:
                FlushGathered(replica);
                if (_log.Truncate(LogBudget.Measure(_files).Limit(truncate)) is { } first)
                {
                    replica.LogTruncated(first);
                    _files.LogUpkeep.CopyConfiguration();
                    _waiting.Enqueue(truncate);
                }

                break;
            case SaveIdentityEffect save:
                SaveIdentity(save);
                replica.IdentitySaved(save.Identity);
                break;
        }

        Continue();
    }

    /// <summary>Looks for space, after the reserve was released or found missing.</summary>
    public void LookForSpaceSoon()
    {
        if (!_looksForSpace)
        {
            _looksForSpace = true;
            _node.Schedule(_simulation.Now + SpaceTicks, EventKind.LogSpace);
        }
    }

    /// <summary>
    /// What waits for space is written once there is some, and only then is the reserve filled again.
    /// </summary>
    public void LookForSpace(Replica replica)
    {
        _looksForSpace = false;
        if (_underWay is not null)
        {
            // It is one thread: this comes after what is in flight.
            LookForSpaceSoon();
            return;
        }

        if (_log.IsStalled)
        {
            _log.Retry();
            FlushGathered(replica);
        }

        if (!_log.IsStalled)
        {
            _stalled.Clear();
            _files.TakeReserve();
            _log.Vouch();
            FollowDamage();
            if (_files.LogUpkeep.Tick(text => _simulation.Note(_node.Number, text)) is { } through)
            {
                replica.LogDamaged(through);
                LookForSpaceSoon();
            }
        }

        ReportSpace(replica);
    }

    // A truncation or a snapshot deletes the damaged segments.
    private void FollowDamage()
    {
        bool hadDamage = _hasDamage;
        _hasDamage = _files.Log.ListFlushed().Any(part => part.Segment.IsDamaged);
        if (hadDamage && !_hasDamage)
        {
            _node.Disk.LogIsSound();
        }
    }

    private void FlushGathered(Replica replica)
    {
        if (_log.GatheredAppends == 0)
        {
            return;
        }

        bool flushes = _log.MustFlush;
        ulong number = _log.Flush();
        if (flushes)
        {
            _node.Record.Flushed(_files.Log, _node);
        }

        replica.Appended(number);

        // LogActor looks twice a second, whatever happens; here once after something did.
        LookForSpaceSoon();
        if (_files.Reserve.IsHeld && _files.Log.PrepareNextSegment() is { } preparation)
        {
            preparation.Run();
        }
    }

    private void ReportSpace(Replica replica)
    {
        bool isFull = _log.IsStalled || !_files.Reserve.IsHeld;
        if (isFull)
        {
            LookForSpaceSoon();
        }

        if (isFull != _toldFull)
        {
            _toldFull = isFull;
            replica.SpaceChanged(DiskPart.Log, isFull);
        }
    }

    private void SaveIdentity(SaveIdentityEffect save)
    {
        if (save.IsRemoved)
        {
            Rules.GivesUpFiles(_node, lacksSpace: false);
        }

        try
        {
            _files.SaveIdentity(save.Identity.ClusterId, save.Identity.MemberId, save.IsRemoved);
        }
        catch (DiskFullException) when (_files.Reserve.GiveUp())
        {
            LookForSpaceSoon();
            _files.SaveIdentity(save.Identity.ClusterId, save.Identity.MemberId, save.IsRemoved);
        }

        _node.Identified(_files.Identity);
    }

    private void Continue()
    {
        if (_underWay is not null || !_waiting.TryDequeue(out ReplicaEffect? effect))
        {
            return;
        }

        _underWay = effect;
        long ticks = _random.Ticks(0.01, 0.1);
        if (effect is AppendEffect or InstallSnapshotEffect)
        {
            Gather(effect);
            ticks = _log.MustFlush ? FlushTicks() : ticks;
        }

        _node.Schedule(_simulation.Now + ticks, EventKind.LogDone);
    }

    private void Gather(ReplicaEffect first)
    {
        Write(first);
        while (_log.GatheredAppends < FlushAfterAppends && _waiting.TryPeek(out ReplicaEffect? next)
            && next is AppendEffect or InstallSnapshotEffect)
        {
            Write(_waiting.Dequeue());
        }
    }

    private void Write(ReplicaEffect effect)
    {
        if (effect is InstallSnapshotEffect install)
        {
            _node.Record.Installing(install);
            _log.Install(install);
            if (_log.IsStalled)
            {
                _stalled.Add((install.Index.Value, install.Term.Value));
            }

            return;
        }

        var append = (AppendEffect)effect;
        if (append.Entries.Count > 0)
        {
            _node.Checks?.Appending(_node, append, TermBefore(append.Entries[0].Index.Value));
        }

        _log.Append(_simulation.Settings.Canary == Canary.SkippedFlush ? append with { MustFlush = false } : append);
        if (_log.IsStalled)
        {
            _stalled.AddRange(append.Entries.Select(e => (e.Index.Value, e.Term.Value)));
        }
    }

    // What waits for space comes before this append.
    private ulong TermBefore(ulong index)
    {
        int waiting = _log.IsStalled ? _stalled.FindLastIndex(e => e.Index == index - 1) : -1;
        return waiting >= 0 ? _stalled[waiting].Term : _files.Log.TermAt(index - 1);
    }

    private long FlushTicks() =>
        _random.Between(TimeSpan.TicksPerMillisecond / 20, _simulation.Settings.FlushTicksMaximum)
        + _node.Speed.FlushTicks + _node.Speed.TakeStall(_simulation.Now);
}
