using System.Runtime.CompilerServices;
using HarmonyDB.Archive;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>One upload of a base: its parts, verified on the way, and then its manifest.</summary>
internal sealed class BaseUpload(ArchiveSource source, TimelineRecord timeline)
{
    // A large base has thousands of parts, and must not begin again for a short outage.
    private readonly ArchiveObjects _objects = source.RetryingObjects();
    private readonly BaseObject _manifest = new() { TimelineId = timeline.Id, Attempt = ArchiveObjects.NewId() };

    /// <returns>The manifest; null if the cluster has left the timeline, or the node's store was replaced.</returns>
    public async Task<BaseObject?> RunAsync(CancellationToken token)
    {
        NodeIncarnation incarnation = source.Node.Incarnation;
        try
        {
            return await RunAsync(incarnation, token).ConfigureAwait(false);
        }
        catch (StoreDamagedException e)
        {
            throw source.Node.ReportDamage(incarnation, e);
        }
    }

    private async Task<BaseObject?> RunAsync(NodeIncarnation incarnation, CancellationToken token)
    {
        TimeSpan began = source.Node.Clock();

        // Read before the state is pinned, so that its next chunk begins no later than the base ends.
        if (source.Read().Progress is not { } progress || progress.TimelineId != timeline.Id)
        {
            return null;
        }

        // The store has responded then, so even the first part is retried for minutes.
        await _objects.AnyAsync(ObjectNames.Catalogs, token).ConfigureAwait(false);
        _manifest.FirstChunk = progress.Chunk + 1;
        _manifest.LogBytes = progress.LogBytes;
        var maintenance = new NodeMaintenance(source.Node, source.Node.Header);
        using (SnapshotSource pinned = maintenance.OpenSource(incarnation).Source)
        using (incarnation.EndOfScans.Register(pinned.Dispose))
        using (var parts = new PartStream(UploadPartsAsync(pinned, token)))
        {
            _manifest.Index = pinned.Index.Value;
            await source.MarkAsync(new MarkCommand { Flush = true }, token).ConfigureAwait(false);
            await Task.Factory.StartNew(
                () => BackupContent.Verify(parts, null, token),
                token,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default).ConfigureAwait(false);
        }

        if (!await FindPointAsync(token).ConfigureAwait(false) || incarnation.EndOfScans.IsCancellationRequested)
        {
            return null;
        }

        // Pruning takes parts for abandoned when their manifest is a day late, as after an outage of the log's uploads.
        string first = ObjectNames.Part(timeline.Number, _manifest, 1);
        if (!await _objects.ExistsAsync(first, token).ConfigureAwait(false))
        {
            throw ArchiveException.Damaged(first, "was deleted before its base was complete");
        }

        string name = ObjectNames.Base(timeline.Number, _manifest);
        await _objects.CreateAsync(name, _manifest, token).ConfigureAwait(false);
        source.Log.ArchiveBaseSaved(name, _manifest.Bytes, (source.Node.Clock() - began).TotalSeconds);
        Catalog catalog = await Catalog.ReadAsync(_objects, token).ConfigureAwait(false);
        await catalog.CheckIsCompleteAsync(token).ConfigureAwait(false);
        await catalog.RewriteAsync(token).ConfigureAwait(false);
        return _manifest;
    }

    // Yields the backup while it uploads it. All parts are uploaded before the last bytes are yielded.
    private async IAsyncEnumerable<byte[]> UploadPartsAsync(
        SnapshotSource pinned, [EnumeratorCancellation] CancellationToken token)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(token);
        var uploads = new Queue<Task<ArchiveObjects.Creation>>();
        byte[] part = GC.AllocateUninitializedArray<byte>(ArchiveObjects.TargetBytes);
        int length = 0;
        try
        {
            for (bool isEnd = false; !isEnd;)
            {
                (byte[] data, isEnd) = await pinned.ReadAsync().ConfigureAwait(false);
                data.CopyTo(part, length);
                length += data.Length;
                if (isEnd || length + SnapshotWindow.ChunkBytes > part.Length)
                {
                    string name = ObjectNames.Part(timeline.Number, _manifest, ++_manifest.Parts);
                    uploads.Enqueue(_objects.CreateAsync(name, part.AsSpan(0, length), ended.Token));
                    _manifest.Bytes += (ulong)length;
                    length = 0;
                }

                while (uploads.Count >= (isEnd ? 1 : ArchiveObjects.ParallelParts))
                {
                    _manifest.PartBytes.Add((await uploads.Dequeue().ConfigureAwait(false)).StoredBytes);
                }

                yield return data;
            }
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(uploads.Cast<Task>()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Only once this cluster's log has passed the base is it certain that the base has the timeline's history.
    private async Task<bool> FindPointAsync(CancellationToken token)
    {
        var reader = new TimelineReader(_objects, timeline);
        ulong next = _manifest.FirstChunk;
        while (source.Read().Progress is { } progress && progress.TimelineId == timeline.Id)
        {
            for (; next <= progress.Chunk; next++)
            {
                ChunkObject chunk = await reader.ReadChunkAsync(next, token).ConfigureAwait(false);
                if (chunk.Points.FirstOrDefault(point => point.Index >= _manifest.Index) is { } first)
                {
                    _manifest.Point = first;
                    _manifest.PointChunk = next;
                    return true;
                }
            }

            await Task.Delay(NodeArchive.Tick, token).ConfigureAwait(false);
        }

        return false;
    }
}
