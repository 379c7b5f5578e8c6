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

    // The last point that the chunks so far have reached; null while the base is read.
    private RestorePoint? _reached;
    private double _objectsRead;

    /// <summary>Restores on a thread of its own. A failure leaves nothing behind, and changes no object.</summary>
    public static async Task<ArchiveRestoreResult> RunAsync(
        ArchiveContent archive, string directory, ArchiveRestoreOptions options, CancellationToken token)
    {
        RestorePlan plan = await archive.PlanAsync(options, token).ConfigureAwait(false);
        var restore = new ArchiveRestore(archive, plan, options);
        try
        {
            return await Task.Factory.StartNew(
                () => restore.Run(directory, token), token, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            throw archive.Explain(e, restore._reached, plan.Base);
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
            AdvanceRevision = true,
            Joiners = options.OtherMembers,
            MinRestores = archive.Catalog.Restores + 1,
        });
        var cluster = NewCluster.OfOne(member, Guid.NewGuid());
        StoredIdentity identity = cluster.Identity;
        using var target = new RestoreTarget(_disk, directory);
        string path = NodeFiles.StorePath(directory);
        using (var parts = new PartStream(plan.Timeline.ReadPartsAsync(plan.Base, token).Select(Count)))
        {
            StoreBackup.Restore(parts, path, _disk, identity.BirthId, null, token);
        }

        SnapshotContent content;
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
            Replay(new KeyspaceStateMachine(store), token);
            cluster.Found(store, log, ClusterVersion.Newest);
            content = SnapshotFile.Describe(store, store.Statistics.FileBytes);
        }

        token.ThrowIfCancellationRequested();
        if (options.TakeOver)
        {
            archive.Catalog.TakeOverAsync(identity.ClusterId, plan.Timeline.Record, CancellationToken.None)
                .GetAwaiter().GetResult();
        }

        target.Finish(identity);
        options.Progress?.Invoke(1);
        return new ArchiveRestoreResult(
            plan.Timeline.Number, plan.Index, plan.Check.At, new(identity.ClusterId, identity.MemberId, content));
    }

    private void Replay(KeyspaceStateMachine keyspace, CancellationToken token)
    {
        var applier = new EntryApplier(keyspace);
        _reached = plan.Base.Point;
        IAsyncEnumerable<ChunkObject> chunks =
            plan.Timeline.ReadChunksAsync(plan.Base.FirstChunk, plan.LastChunk, token);
        foreach (ChunkObject chunk in chunks.Select(Count).ToBlockingEnumerable(token))
        {
            ApplyThrough(chunk, plan.Check.Index);
            if (keyspace.AppliedIndex == plan.Check.Index && keyspace.StateHash.Value != plan.Check.Hash)
            {
                _reached = null;
                throw ArchiveException.Damaged(
                    ObjectNames.Base(plan.Timeline.Number, plan.Base),
                    $"and its log give the state hash {keyspace.StateHash.Value:x16} at index {plan.Check.Index}, "
                    + $"where the leader had {plan.Check.Hash:x16}");
            }

            ApplyThrough(chunk, plan.Index);
            _reached = chunk.Points.LastOrDefault(point => point.Index > _reached.Index) ?? _reached;
        }

        void ApplyThrough(ChunkObject chunk, ulong last)
        {
            List<Entry> entries = [];
            for (ulong index = keyspace.AppliedIndex + 1; index <= Math.Min(last, chunk.LastIndex); index++)
            {
                ChunkObject.Types.Entry entry = chunk.Entries[(int)(index - chunk.FirstIndex)];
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
        options.Progress?.Invoke(_objectsRead++ / (plan.Base.Parts + plan.LastChunk - plan.Base.FirstChunk + 1));
        return read;
    }
}
