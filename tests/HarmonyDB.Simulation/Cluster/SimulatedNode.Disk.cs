using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

// How a node starts, and how it ends: by itself, by what its disk does, or by force.
internal sealed partial class SimulatedNode
{
    /// <summary>Ends the process at this instant.</summary>
    public void Crash(CrashKind kind)
    {
        _simulation.Trace.Add(_simulation.Now, EventKind.Down, Number, (long)kind);
        _simulation.CrashCount++;
        EndProcess();
        Disk.Crash(kind);
        if (_simulation.Settings.Canary == Canary.RottenTail)
        {
            Disk.DamageTail(Path.Combine(DataDirectory, "log"));
        }
    }

    /// <summary>Gives the stopped node a copy of an image as its volume, or an empty one.</summary>
    public void Mount(VolumeImage? image, NodeProfile profile)
    {
        _simulation.Note(Number, $"mounts {image?.Kind.ToString() ?? "an empty volume"} {image?.Identity?.MemberId}");
        Site.Nodes.Remove(this);
        Profile = profile;
        _settings = SimulatedSettings.Of(Number, _simulation.Settings, profile.PinnedClusterId);
        Site.Nodes.Add(this);
        Timeline = image?.Timeline ?? Site.Timeline;
        Disk.Replace(image?.Disk.CrashedCopy(CrashKind.ProcessKilled, _random.NextUInt64()));
        _folder.Mounted(image);
        Record.Wiped();
    }

    /// <summary>Takes the volume of the stopped node, which frees its address.</summary>
    public VolumeImage Unmount()
    {
        Site.Nodes.Remove(this);
        _folder.IsInUse = false;
        _lifetime++;
        return Snapshot() with { Kind = _folder.Kind };
    }

    /// <summary>Its volume at this instant.</summary>
    public VolumeImage Snapshot()
    {
        SimulatedDisk copy = _simulation.Keep(Disk.Device.CrashedCopy(CrashKind.ProcessKilled, seed: 0));
        copy.CapacityBytes = long.MaxValue;
        return new VolumeImage(copy, Timeline, VolumeKind.Copy);
    }

    /// <summary>The directory is lost with everything in it, and the process with it.</summary>
    public void Wipe()
    {
        if (IsUp)
        {
            Crash(CrashKind.PowerLost);
        }

        Disk.Replace();
        _folder.Lost();
        Record.Wiped();
    }

    /// <summary>
    /// An operator empties the directory, if there is one, and has the node join the cluster: it starts on request.
    /// </summary>
    public void SetUp()
    {
        if (_folder.IsInUse)
        {
            Wipe();
        }
        else
        {
            Mount(null, Profile);
        }

        _folder.SetUp();
    }

    /// <summary>The power will go with the disk operation that is so many ahead.</summary>
    public void CutPowerInWrite(int operations) => Disk.Device.InjectFault(null, operations, DiskFault.PowerCut);

    /// <summary>Cancels a pending power cut.</summary>
    public void ClearPowerCut() => Disk.Device.ClearFaults();

    /// <summary>
    /// Stops it cleanly, opens its directory once more, and closes it again: what it was must all be there.
    /// </summary>
    public void StopAndReopen()
    {
        NodeFiles files = _files!;
        _store!.EndReader();
        ulong last = files.Log.LastIndex;
        ulong applied = files.Keyspace.AppliedIndex;
        files.Close();
        Release();
        using NodeFiles again = Open();
        again.Restore(_settings.Self);
        if (again.Log.LastIndex != last || again.Keyspace.AppliedIndex != applied)
        {
            throw new SimulationFailedException(
                $"n{Number + 1} stopped with entry {last}, applied {applied}, "
                + $"and came back with {again.Log.LastIndex}, applied {again.Keyspace.AppliedIndex}.");
        }
    }

    /// <summary>
    /// Looks at every page of the store. Nothing may be wrong with it, unless its disk was damaged: then the scrub
    /// has to find that.
    /// </summary>
    internal void CheckStore()
    {
        if (!Disk.IsDamaged && !_simulation.Settings.HasRepairs)
        {
            ClusterChecks.WholeStore(this, _files!);
        }
        else if (_files!.Findings.Damage is null && _files.Store.Check().IsHealthy)
        {
            Disk.StoreIsSound(_simulation.IsHealed);
        }
        else if (!_simulation.Settings.HasRepairs)
        {
            Scrub();
        }
    }

    /// <summary>Makes one whole pass of the scrub, as far as the device reads.</summary>
    internal void Scrub()
    {
        _files!.Findings.TryRefute();
        var pass = new ScrubPass(_files, () => Post(replica => _store!.RewriteMetadata(replica)));
        for (int repeats = 0; !pass.IsDone && repeats < 3;)
        {
            repeats += pass.Step(1 << 20) == 0 ? 1 : 0;
        }

        _log!.LookForSpaceSoon();
    }

    /// <summary>Has the replica get an event next, as from another actor.</summary>
    internal void Post(Action<Replica> report) => Post(_simulation.Now, report);

    /// <summary>The same, at a later time.</summary>
    internal void Post(long time, Action<Replica> report) => Schedule(time, EventKind.Request, payload: report);

    /// <summary>Its data directory records its member.</summary>
    internal void Identified(StoredIdentity identity)
    {
        Timeline = _folder.IsBlank ? Site.Timeline : Timeline;
        _folder.Identified(identity);
        Checks?.Identified(this, identity);
    }

    // The disk failed in a permitted way, which ends the process. Its supervisor restarts it.
    private void Failed(Exception failure)
    {
        _simulation.Note(Number, $"{failure.GetType().Name}: {failure.Message}");
        CrashKind crash = CrashKind.ProcessKilled;
        if (Disk.Device.Failure is { } device)
        {
            _simulation.Faults.Count(
                device.Operation is "fdatasync" or "fsync" ? FaultKind.FailedFlush : FaultKind.FailedWrite);
        }
        else if (Caused<PowerCutException>(failure))
        {
            _simulation.Faults.Count(FaultKind.CrashInWrite);
            crash = PowerLoss();
        }
        else if (Caused<StoreDamagedException>(failure))
        {
            Disk.StoreIsDamaged();
            _simulation.DamageFoundCount++;
        }
        else if (Caused<LogDamagedException>(failure))
        {
            _simulation.DamageFoundCount++;
        }

        try
        {
            _files?.NoteFailure(failure);
        }
        catch (Exception again) when (Disk.Explains(again))
        {
            // Then the next start finds it out by itself.
            crash = Caused<PowerCutException>(again) ? PowerLoss() : crash;
        }

        Crash(crash);
        StartIn(_random.Ticks(10, 800));
    }

    private CrashKind PowerLoss()
    {
        if (!_simulation.Settings.Faults.Contains(FaultKind.TornWrite) || _random.Chance(500))
        {
            return CrashKind.PowerLost;
        }

        _simulation.Faults.Count(FaultKind.TornWrite);
        return CrashKind.PowerLostTorn;
    }

    private static bool Caused<TException>(Exception? failure)
        where TException : Exception =>
            failure is not null && (failure is TException || Caused<TException>(failure.InnerException));

    private void EndProcess()
    {
        EndIncarnation();
        Akka = null;
        _leavesSince = null;
    }

    private void EndIncarnation()
    {
        if (_files is not null)
        {
            Record.Crashed(_files.Log);
        }

        ClientConnections? clients = _broker?.Clients;
        Release();
        _lifetime++;
        clients?.Lose();
    }

    // As NodeLifecycle does, within the process.
    private void Reopen(Func<NodeFiles> open)
    {
        EndIncarnation();
        Begin(open());
    }

    private NodeFiles Open() => DirectoryOpener.Open(_settings, Disk.Device, _random.NextGuid, Note);

    private void Note(string text) => _simulation.Note(Number, text);

    // The log was read to its end.
    private void Opened(NodeFiles files)
    {
        if (_folder.BirthId != default && files.Identity.BirthId != _folder.BirthId)
        {
            if (!Disk.IsLogDamaged && !_folder.IsGivenUp)
            {
                throw new SimulationFailedException(
                    $"n{Number + 1} set its folder aside, although its log was intact (repair rule 2).");
            }

            _simulation.RejoinCount += Disk.IsDamaged ? 1 : 0;
            _simulation.DamageFoundCount += Disk.IsDamaged ? 1 : 0;
            _folder.Lost();
            Record.Wiped();
            Disk.Quarantined();
        }

        if (files.Log.ListFlushed().All(part => !part.Segment.IsDamaged))
        {
            Disk.LogIsSound();
        }
    }

    private void DamageChanged(StoreDamage? damage)
    {
        DamagedSince = damage is null ? null : DamagedSince ?? _simulation.Now;
        if (damage is not null)
        {
            RepairRules.FindsDamage(this);
            Disk.StoreIsDamaged();
            _simulation.DamageFoundCount++;
        }

        Post(replica =>
        {
            replica.StoreDamageChanged(damage);
            _store!.Apply();
        });
    }

    // As NodeLifecycle does.
    private void Repair(StoreRepairEffect step)
    {
        _simulation.Note(Number, step.Reason);
        _simulation.RepairCount++;
        if (step.MakesRoom && !_simulation.IsSupervised)
        {
            RepairRules.DeletesFiles(this, _simulation.Now);
        }

        if (OperationsUntilCutInRepair is { } operations)
        {
            OperationsUntilCutInRepair = null;
            CutPowerInWrite(operations);
        }

        NodeFiles ended = _files!;
        ended.NoteFailure(new StoreRepairException(step));
        Reopen(() =>
        {
            StoreEviction.MakeRoom(Disk.Device, ended, step);
            return Open();
        });
    }

    private void Boot()
    {
        if (IsUp || _simulation.IsOver || !_folder.IsInUse)
        {
            return;
        }

        StopReason = null;
        Notices.Clear();
        try
        {
            Begin(Open());
        }
        catch (DataFolderException refusal) when (!Disk.Explains(refusal))
        {
            // It has recorded that it was removed or refused (R5).
            Rules.Stops(this, refusal.Message);
            StopReason = refusal.Message;
            EndProcess();
        }
    }

    private ReplicaOptions Options(NodeIdentity self)
    {
        if (_simulation.Settings.Akka is null)
        {
            return _options with { Members = _simulation.Operators.MembersListedBy(this), Joins = _folder.Joins };
        }

        // A database that is bootstrapped outside production is the older one.
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddDays(Site == _simulation.Production ? 2 : 1);
        return _options with
        {
            Members = [self],
            BirthProbeInterval = _settings.BirthProbeInterval,
            Discovery = new DiscoveryOptions(Profile.ExpectedVoters, Profile.ReplaceAfter) { Zone = Profile.Zone },
            PinnedClusterId = Profile.PinnedClusterId,
            Joins = Profile.Joins,
            Epoch = now.AddTicks(_simulation.Now) - Clock.At(_simulation.Now),
        };
    }

    private void Begin(NodeFiles files)
    {
        _files = files;
        Opened(_files);
        ReplicaRestore restore = _files.Restore(_settings.Self);
        Record.Restarted(_files, this);
        Record.Inherited = restore.HardState.Commit;
        Identified(_files.Identity);
        Clock.Reset(_simulation.Now, _random.Ticks(0, 10_000));
        var options = Options(restore.Identity) with { ReadLeases = _simulation.Settings.DrawReadLeases(_random) };
        _replica = new Replica(options, restore, _random.Fork(), Clock.At(_simulation.Now));
        _log = new SimulatedLogDevice(_simulation, this, _files, _random);
        _store = new SimulatedStore(_simulation, this, _files, _settings.Store, _random);
        _snapshots = new SimulatedSnapshots(_simulation, this, _files, _random);
        _broker = new BrokerHost(_simulation, this, _settings, _random);
        _store.Begin();
        _log.LookForSpaceSoon();
        _files.Findings.Subscribe(DamageChanged);
        if (Disk.IsDamaged && (_simulation.IsHealed || _random.Chance(500)))
        {
            CheckStore();
        }

        if (_simulation.Settings.Akka is not null)
        {
            BeginGossip();
        }

        _timerAt = long.MaxValue;
        AfterEvent();
    }
}
