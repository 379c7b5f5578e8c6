using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Archive;

/// <summary>Makes a data directory from a base and the log after it.</summary>
internal sealed class ArchiveRestore(ArchiveContent archive, RestorePlan plan, ArchiveRestoreOptions options)
{
    private const long MaxUnwrittenBytes = 96 << 20;

    private readonly SystemDisk _disk = new();
    private readonly RestorePlan[] _stages = plan.Stages;

    // The last point that the chunks so far have reached; null while the base is read.
    private RestorePoint? _reached;
    private double _objectsRead;

    /// <summary>Restores on a thread of its own. A failure leaves nothing behind, and changes no object.</summary>
    public static async Task<ArchiveRestoreResult> RunAsync(
        ArchiveContent archive, string directory, ArchiveRestoreOptions options, CancellationToken token)
    {
        RestorePlan plan = await new RestorePlanner(archive, options, token).PlanAsync().ConfigureAwait(false);
        var restore = new ArchiveRestore(archive, plan, options);
        try
        {
            return await Task.Factory.StartNew(
                () => restore.Run(directory, token), token, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            string from = ArchiveRange.Format((restore._reached ?? plan.Stages[0].Base.Point).At);
            string manifest = ObjectNames.Base(plan.Stages[0].Timeline.Number, plan.Stages[0].Base);
            string remedy = $" To replay from an older base, move the manifest {manifest} away.";
            throw archive.Explain(e, from, restore._reached is null ? remedy : "");
        }
        catch (Exception e) when (e is InvalidDataException or KeyspaceCorruptException or NotSupportedException)
        {
            throw new ArchiveException(ArchiveFailure.Damaged, $"The archive cannot be restored: {e.Message}", e);
        }
    }

    private ArchiveRestoreResult Run(string directory, CancellationToken token)
    {
        NewClusterOptions member = NewClusterChecks.Check(new NewClusterOptions
        {
            Name = options.Name,
            RaftAddress = options.RaftAddress,
            ClientUrls = options.ClientUrls,
            Joiners = options.OtherMembers,
            MinRestores = archive.Catalog.Restores + 1,
            UsedRevision = archive.Catalog.Timelines.Max(timeline => timeline.Source?.Founding?.Revision ?? 0),
        });
        var cluster = NewCluster.OfOne(member, Guid.NewGuid());
        StoredIdentity identity = cluster.Identity;
        using var target = new RestoreTarget(_disk, directory);
        TakeoverGuard? guard = options is { TakeOver: true, Force: false } ? new(archive, token) : null;
        guard?.WatchAsync(options.Notice).GetAwaiter().GetResult();
        string path = NodeFiles.StorePath(directory);
        using (var parts = new PartStream(_stages[0].Timeline.ReadPartsAsync(_stages[0].Base, token).Select(Count)))
        {
            StoreBackup.Restore(parts, path, _disk, identity.BirthId, null, token);
        }

        SnapshotContent content;
        RestorePoint point = plan.LastCheck;
        var source = new TimelineSource { Timeline = plan.Timeline.Number, Index = plan.Index, Time = point.Time };
        var storeOptions = new StoreOptions
        {
            Disk = _disk,
            MaximumUnwrittenBytes = MaxUnwrittenBytes,
            MaxDirtyBytes = MaxUnwrittenBytes,
            MaxKeyBytes = StoreLimits.MaxKeyBytes,
        };
        using (Store store = Store.Open(path, storeOptions))
        using (SegmentedLog log = NewCluster.OpenLog(_disk, directory, identity.BirthId))
        {
            if (!options.SkipHashCheck && ContentCheck.FindMismatch(store, token) is { } mismatch)
            {
                throw ArchiveException.Damaged(
                    ObjectNames.Base(_stages[0].Timeline.Number, _stages[0].Base),
                    $"was saved from a damaged store. {mismatch} {ContentCheck.Override.TrimEnd('.')}");
            }

            Array.ForEach(_stages, stage => Replay(stage, store, token));
            if (options.SkipHashCheck)
            {
                ContentCheck.Accept(store, token);
            }

            source.Founding = cluster.Found(store, log, ClusterVersion.Newest);
            content = SnapshotFile.Describe(store, store.Statistics.FileBytes);
        }

        token.ThrowIfCancellationRequested();
        if (options.TakeOver)
        {
            guard?.CheckAsync().GetAwaiter().GetResult();
            archive.Catalog.TakeOverAsync(identity.ClusterId, source, token).GetAwaiter().GetResult();
        }

        target.Finish(identity);
        options.Progress?.Invoke(1);
        var restored = new RestoredMember(identity.ClusterId, identity.MemberId, content);
        return new ArchiveRestoreResult(source.Timeline, source.Index, point.At, restored) { Source = source };
    }

    private void Replay(RestorePlan stage, Store store, CancellationToken token)
    {
        if (stage is { Source: not null, Timeline.Record.Source.Founding: { } founding })
        {
            NewCluster.Apply(new KeyspaceStateMachine(store), founding);
        }

        var keyspace = new KeyspaceStateMachine(store);
        var applier = new EntryApplier(keyspace);
        _reached = stage.Base.Point;
        IAsyncEnumerable<ChunkObject> chunks =
            stage.Timeline.ReadChunksAsync(stage.Base.FirstChunk, stage.LastChunk, token);
        foreach (ChunkObject chunk in chunks.Select(Count).ToBlockingEnumerable(token))
        {
            ApplyThrough(chunk, stage.Check?.Index ?? 0);
            if (stage.Check is { } check && keyspace.AppliedIndex == check.Index
                && keyspace.StateHash.Value != check.Hash && !options.SkipHashCheck)
            {
                _reached = null;
                throw ArchiveException.Damaged(
                    ObjectNames.Base(_stages[0].Timeline.Number, _stages[0].Base),
                    $"and its log give the state hash {keyspace.StateHash.Value:x16} at index {check.Index}, "
                    + $"where the leader had {check.Hash:x16}");
            }

            ApplyThrough(chunk, stage.Index);
            _reached = chunk.Points.LastOrDefault(point => point.Index > _reached.Index) ?? _reached;
        }

        void ApplyThrough(ChunkObject chunk, ulong last)
        {
            List<Entry> entries = [];
            for (ulong index = keyspace.AppliedIndex + 1; index <= Math.Min(last, chunk.LastIndex); index++)
            {
                ChunkObject.Types.Entry entry = chunk.EntryAt(index);
                entries.Add(new Entry(new(index), new Term(entry.Term), (EntryKind)entry.Kind, entry.Payload.Memory));
            }

            applier.Add(new ApplyEffect(entries) { AreResultsAwaited = false });
            while (applier.AnyWaiting)
            {
                token.ThrowIfCancellationRequested();
                applier.ApplyWaiting(out _);
            }
        }
    }

    private T Count<T>(T read)
    {
        double all = _stages.Sum(stage => (double)(stage.Base.Parts + stage.LastChunk - stage.Base.FirstChunk + 1));
        options.Progress?.Invoke(_objectsRead++ / all);
        return read;
    }
}
