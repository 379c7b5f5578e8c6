using System.Runtime.CompilerServices;
using HarmonyDB.Archive;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Uploads a base when the timeline needs one: from a follower, if there is one that can.</summary>
/// <remarks>One call at a time. Any thread may read the property.</remarks>
internal sealed class BaseUploader(ArchiveSource source)
{
    private const long MinLogBytes = 1L << 30;
    private const int MaxPartAttempts = 3;

    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(7);

    private (ulong TimelineId, bool HasBase) _surveyedAs;
    private TimeSpan _nextSurvey;

    // While a base is due: the number of parts in the timeline, and since when it has not changed.
    private (int Parts, TimeSpan Since)? _waiting;

    /// <summary>The oldest base of the timeline that was read last; null without one.</summary>
    public BaseObject? Oldest { get; private set; }

    /// <summary>Reads the manifests if that is due, and uploads a base if it is this member's turn.</summary>
    public async Task StepAsync(TimelineRecord? timeline, CancellationToken token)
    {
        AppliedState state = source.Read();
        if (state.Progress is not { } progress || timeline?.Id != progress.TimelineId
            || (source.Node.Clock() < _nextSurvey && _surveyedAs == (timeline.Id, state.Record.HasBase)))
        {
            return;
        }

        var reader = new TimelineReader(source.Objects, timeline);
        BaseObject[] bases =
        [
            .. from found in await reader.BasesAsync(token).ConfigureAwait(false)
               where found.Content.Index >= state.Record.LostIndex
               select found.Content,
        ];
        Oldest = bases.FirstOrDefault();
        if (Oldest is not null && !state.Record.HasBase)
        {
            var based = new MarkCommand { BasedTimelineId = timeline.Id, BaseIndex = Oldest.Index };
            await source.MarkAsync(based, token).ConfigureAwait(false);
        }

        _surveyedAs = (timeline.Id, state.Record.HasBase);
        if (bases is [.., var newest] && !IsOutdated(newest, progress))
        {
            (_nextSurvey, _waiting) = (source.Node.Clock() + source.SurveyInterval, null);
        }
        else if (await HasTurnAsync(timeline, token).ConfigureAwait(false))
        {
            _nextSurvey = TimeSpan.Zero;
            await UploadAsync(reader, token).ConfigureAwait(false);
        }
        else
        {
            _nextSurvey = source.Node.Clock() + source.Options.UploadInterval;
        }
    }

    private bool IsOutdated(BaseObject newest, ArchiveProgress progress) =>
        progress.Point?.At - newest.Point.At >= (source.Options.Retention < MaxAge ? source.Options.Retention : MaxAge)
        || (long)progress.LogBytes - (long)newest.LogBytes
            > Math.Max(MinLogBytes, source.Node.Files.MeasureSpace().UsedBytes / 4);

    // Members take turns, the leader last. Each waits while another's parts keep arriving.
    private async Task<bool> HasTurnAsync(TimelineRecord timeline, CancellationToken token)
    {
        int parts =
            (await source.Objects.ListAsync(ObjectNames.Parts(timeline.Number), token).ConfigureAwait(false)).Count;
        _waiting = _waiting?.Parts == parts ? _waiting : (parts, source.Node.Clock());
        ReplicaView view = source.Node.View;
        int turn = view.Configuration!.Members
            .OrderBy(member => (member.IsLearner, member.Id == view.Leader))
            .TakeWhile(member => member.Id.Value != view.Identity.MemberId)
            .Count();
        return !view.Leader.IsNone && source.Node.Clock() - _waiting!.Value.Since >= turn * source.Patience;
    }

    private async Task UploadAsync(TimelineReader timeline, CancellationToken token)
    {
        TimeSpan began = source.Node.Clock();
        NodeIncarnation incarnation = source.Node.Incarnation;

        // Read before the state is pinned, so that its next chunk begins no later than the base ends.
        if (source.Read().Progress is not { } progress || progress.TimelineId != timeline.Record.Id)
        {
            return;
        }

        var manifest = new BaseObject
        {
            TimelineId = progress.TimelineId,
            Attempt = ArchiveObjects.NewId(),
            FirstChunk = progress.Chunk + 1,
            LogBytes = progress.LogBytes,
        };
        var maintenance = new NodeMaintenance(source.Node, source.Node.Header);
        using (SnapshotSource pinned = maintenance.OpenSource(incarnation).Source)
        using (incarnation.EndOfScans.Register(pinned.Dispose))
        using (var parts = new PartStream(UploadPartsAsync(pinned, timeline.Number, manifest, token)))
        {
            manifest.Index = pinned.Index.Value;
            await source.MarkAsync(new MarkCommand { Flush = true }, token).ConfigureAwait(false);
            await Task.Factory.StartNew(
                () => BackupContent.Verify(parts, null, token),
                token,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default).ConfigureAwait(false);
        }

        if (await FindPointAsync(timeline, manifest, token).ConfigureAwait(false)
            && !incarnation.EndOfScans.IsCancellationRequested)
        {
            string name = ObjectNames.Base(timeline.Number, manifest);
            await source.Objects.CreateAsync(name, manifest, token).ConfigureAwait(false);
            source.Log.ArchiveBaseSaved(name, manifest.Bytes, (source.Node.Clock() - began).TotalSeconds);
            Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
            await catalog.RewriteAsync(token).ConfigureAwait(false);
        }
    }

    // Yields the backup while it uploads it. The last part is uploaded before the last bytes are yielded.
    private async IAsyncEnumerable<byte[]> UploadPartsAsync(
        SnapshotSource pinned, int timeline, BaseObject manifest, [EnumeratorCancellation] CancellationToken token)
    {
        byte[] part = GC.AllocateUninitializedArray<byte>(ArchiveObjects.TargetBytes);
        int length = 0;
        for (bool isEnd = false; !isEnd;)
        {
            (byte[] data, isEnd) = await pinned.ReadAsync().ConfigureAwait(false);
            data.CopyTo(part, length);
            length += data.Length;
            if (isEnd || length + SnapshotWindow.ChunkBytes > part.Length)
            {
                string name = ObjectNames.Part(timeline, manifest, ++manifest.Parts);
                await CreatePartAsync(name, part.AsMemory(0, length), token).ConfigureAwait(false);
                (manifest.Bytes, length) = (manifest.Bytes + (ulong)length, 0);
            }

            yield return data;
        }
    }

    // A large base has thousands of parts, and must not begin again for one failed request.
    private async Task CreatePartAsync(string name, ReadOnlyMemory<byte> part, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await source.Objects.CreateAsync(name, part.Span, token).ConfigureAwait(false);
                return;
            }
            catch (ArchiveException) when (attempt < MaxPartAttempts)
            {
                await Task.Delay(source.Options.UploadInterval, token).ConfigureAwait(false);
            }
        }
    }

    // Only once this cluster's log has passed the base is it certain that the base has the timeline's history.
    private async Task<bool> FindPointAsync(TimelineReader timeline, BaseObject manifest, CancellationToken token)
    {
        ulong next = manifest.FirstChunk;
        while (source.Read().Progress is { } progress && progress.TimelineId == manifest.TimelineId)
        {
            for (; next <= progress.Chunk; next++)
            {
                ChunkObject chunk = await timeline.ReadChunkAsync(next, token).ConfigureAwait(false);
                if (chunk.Points.FirstOrDefault(point => point.Index >= manifest.Index) is { } first)
                {
                    (manifest.Point, manifest.PointChunk) = (first, next);
                    return true;
                }
            }

            await Task.Delay(NodeArchive.Tick, token).ConfigureAwait(false);
        }

        return false;
    }
}
