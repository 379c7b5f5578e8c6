using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Node;

/// <summary>
/// Uploads applied entries in chunks. That is the leader's job, and every member's once it stalls. It needs no lock: a
/// chunk that exists has either the same entries, or shows a fork.
/// </summary>
/// <remarks>One call at a time.</remarks>
internal sealed class LogUploader(ArchiveSource source, TimelineKeeper timelines)
{
    private static readonly MessageParser<MarkBatch> MarkParser = MarkBatch.Parser.WithDiscardUnknownFields(true);

    private TimeSpan _nextUpload;
    private TimeSpan? _lacksEntriesSince;

    // The last chunk that this member has seen in the archive since it read the catalog.
    private (TimelineRecord? Timeline, ulong ChunkId) _seen;

    /// <summary>Uploads what is due.</summary>
    /// <param name="isStalled">Whether the cluster's uploads have stalled.</param>
    /// <param name="isStopping">Whether the node stops. It then uploads all, and needs no quorum.</param>
    /// <param name="token">Cancels it.</param>
    public async Task StepAsync(bool isStalled, bool isStopping, CancellationToken token)
    {
        try
        {
            AppliedState state = source.Read();
            await timelines.SurveyAsync(state, token).ConfigureAwait(false);
            TimeSpan now = source.Node.Clock();
            bool isDue = state.IsUploadDue && (source.Node.View.IsLeader || isStalled)
                && (now >= _nextUpload || (state.IsFlushDue && _lacksEntriesSince is null));
            if (timelines.Timeline is { } timeline && (isDue || isStopping))
            {
                _nextUpload = now + source.Options.UploadInterval;
                await UploadAsync(timeline, state, isStopping, token).ConfigureAwait(false);
            }
            else if (!isStalled)
            {
                _lacksEntriesSince = null;
            }
        }
        catch (ArchiveException)
        {
            _lacksEntriesSince = null;
            timelines.Invalidate();
            throw;
        }
    }

    private static IEnumerable<(ulong Index, MarkCommand Mark)> MarksIn(IEnumerable<Entry> entries) =>
        from entry in entries
        where entry.Kind == EntryKind.Command
        from command in MarkParser.ParseFrom(entry.Payload.Span).Commands
        where command.Mark is not null
        select (entry.Index.Value, command.Mark);

    private static ChunkObject.Types.Entry ToStored(Entry entry) => new()
    {
        Term = entry.Term.Value,
        Kind = (uint)entry.Kind,
        Payload = UnsafeByteOperations.UnsafeWrap(entry.Payload),
    };

    private static ChunkObject NextChunk(
        ArchiveProgress progress, List<Entry> entries, IEnumerable<RestorePoint?> points)
    {
        var chunk = new ChunkObject
        {
            TimelineId = progress.TimelineId,
            Id = ArchiveObjects.NewId(),
            PreviousId = progress.ChunkId,
            FirstIndex = progress.Through + 1,
            Entries = { entries.Select(ToStored) },
        };
        foreach (RestorePoint point in points.Prepend(progress.Point).OfType<RestorePoint>())
        {
            // A deposed leader's point can arrive late, and the next leader's clock can be behind.
            RestorePoint last = chunk.Points.LastOrDefault() ?? new RestorePoint();
            if (point.Index >= last.Index)
            {
                chunk.Points.Add(new RestorePoint(point) { Time = Math.Max(point.Time, last.Time + 1) });
            }
        }

        return chunk;
    }

    private async Task UploadAsync(
        TimelineRecord timeline, AppliedState state, bool isStopping, CancellationToken token)
    {
        ArchiveProgress? progress = state.Progress!;
        if (!await EndsAsRecordedAsync(timeline, progress, token).ConfigureAwait(false))
        {
            await ForkAsync(state, ObjectNames.Chunk(timeline.Number, progress.Chunk), token).ConfigureAwait(false);
            return;
        }

        while (progress?.Through < state.Index)
        {
            progress = await UploadChunkAsync(timeline, state, progress, token).ConfigureAwait(false);
            _seen = (progress is null ? null : timeline, progress?.ChunkId ?? 0);
            if (progress is not null && !isStopping)
            {
                await source.MarkAsync(new MarkCommand { Progress = progress }, token).ConfigureAwait(false);
            }
        }
    }

    // An old clone must not write where pruning has made room.
    private async Task<bool> EndsAsRecordedAsync(
        TimelineRecord timeline, ArchiveProgress progress, CancellationToken token)
    {
        if ((ReferenceEquals(_seen.Timeline, timeline) && _seen.ChunkId == progress.ChunkId)
            || (progress.Chunk == 0
                && !await source.Objects.AnyAsync(ObjectNames.Chunks(timeline.Number), token).ConfigureAwait(false)))
        {
            return true;
        }

        ChunkObject? last = await FindAsync(timeline, Math.Max(1, progress.Chunk), token).ConfigureAwait(false);
        return last is not null && (progress.Chunk == 0 || last.Id == progress.ChunkId);
    }

    // Returns null if this member cannot continue the timeline now.
    private async Task<ArchiveProgress?> UploadChunkAsync(
        TimelineRecord timeline, AppliedState state, ArchiveProgress progress, CancellationToken token)
    {
        (ulong first, ulong number) = (progress.Through + 1, progress.Chunk + 1);
        string name = ObjectNames.Chunk(timeline.Number, number);
        List<Entry> entries =
            await source.ReadLogAsync(first, state.Index, ArchiveObjects.TargetBytes, token).ConfigureAwait(false);
        if (entries is [])
        {
            await ReportGapAsync(timeline, state, progress, token).ConfigureAwait(false);
            return null;
        }

        _lacksEntriesSince = null;
        (ulong Index, MarkCommand Mark)[] marks = [.. MarksIn(entries)];
        ChunkObject? chunk = NextChunk(progress, entries, marks.Select(found => found.Mark.Point));
        if (!await source.Objects.CreateAsync(name, chunk, token).ConfigureAwait(false))
        {
            chunk = await FindAsync(timeline, number, token).ConfigureAwait(false);
            ulong last = Math.Min(state.Index, chunk?.LastIndex ?? 0);
            entries = await source.ReadLogAsync(first, last, long.MaxValue, token).ConfigureAwait(false);
            if (chunk?.FirstIndex != first
                || !entries.Select(ToStored).SequenceEqual(chunk.Entries.Take(entries.Count)))
            {
                await ForkAsync(state, name, token).ConfigureAwait(false);
                return null;
            }

            if (entries.Count < chunk.Entries.Count)
            {
                return null;
            }

            marks = [.. MarksIn(entries)];
        }

        foreach ((ulong index, MarkCommand mark) in marks.Where(found => found.Mark.Name.Length > 0))
        {
            RestorePoint? near =
                chunk.Points.FirstOrDefault(point => point.Index >= index) ?? chunk.Points.LastOrDefault();
            var named = new MarkObject { Name = mark.Name, Id = mark.NameId, Index = index, Time = near?.Time ?? 0 };
            await source.Objects.CreateAsync(ObjectNames.Mark(timeline.Number, named), named, token)
                .ConfigureAwait(false);
        }

        return new ArchiveProgress(progress)
        {
            Through = chunk.LastIndex,
            Chunk = number,
            ChunkId = chunk.Id,
            Point = chunk.Points.LastOrDefault(),
            LogBytes = progress.LogBytes + (ulong)entries.Sum(entry => (long)entry.Payload.Length),
        };
    }

    // The other members get time to upload the entries, counted while the archive responds.
    private async Task ReportGapAsync(
        TimelineRecord timeline, AppliedState state, ArchiveProgress progress, CancellationToken token)
    {
        bool isContinued = await FindAsync(timeline, progress.Chunk + 1, token).ConfigureAwait(false) is not null;
        _lacksEntriesSince ??= source.Node.Clock();
        if (source.Node.View is { IsLeader: true, Configuration.Members.Count: var members }
            && (members == 1 || source.Node.Clock() - _lacksEntriesSince > 2 * source.Patience))
        {
            _lacksEntriesSince = null;
            string loss = $"No member has the log after index {progress.Through}, so the archive has a gap from there.";
            await timelines.BeginAsync(state, isFork: isContinued, loss, token).ConfigureAwait(false);
        }
    }

    private Task ForkAsync(AppliedState state, string name, CancellationToken token) => timelines.BeginAsync(
        state, isFork: true, $"The archive's object {name} is missing, corrupt, or has another history.", token);

    private async Task<ChunkObject?> FindAsync(TimelineRecord timeline, ulong number, CancellationToken token)
    {
        try
        {
            return await new TimelineReader(source.Objects, timeline).ReadChunkAsync(number, token)
                .ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            return null;
        }
    }
}
