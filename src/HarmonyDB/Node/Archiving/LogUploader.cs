using HarmonyDB.Archive;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Node;

/// <summary>
/// Uploads applied log entries to the archive in chunks. Normally the leader does that; if uploads stall, every member
/// does. No lock between members is needed: a chunk that already exists either has the same entries, or reveals that
/// the history has forked.
/// </summary>
/// <remarks>One call at a time.</remarks>
internal sealed class LogUploader(ArchiveSource source, TimelineKeeper timelines, ArchiveClock clock)
{
    private TimeSpan _nextUpload;
    private TimeSpan _nextPingCheck;
    private TimeSpan? _lacksEntriesSince;
    private bool _isInCharge;
    private bool _isStopping;

    // The last chunk that this member has seen in the archive since it read the catalog.
    private (TimelineRecord Timeline, ulong ChunkId, LogSize? Size)? _seen;

    /// <summary>The last index that this member has found in the archive, or put there.</summary>
    public ulong Through { get; private set; }

    /// <summary>Uploads what is due.</summary>
    /// <param name="isInCharge">Whether this member leads, or stands in for the leader.</param>
    /// <param name="isStalled">Whether the cluster's uploads have stalled.</param>
    /// <param name="token">Cancels it.</param>
    public async Task StepAsync(bool isInCharge, bool isStalled, CancellationToken token)
    {
        try
        {
            _isInCharge = isInCharge;
            AppliedState state = source.Read();
            await timelines.SurveyAsync(state, isInCharge, token).ConfigureAwait(false);
            TimeSpan now = source.Node.Clock();
            bool isDue = state.IsUploadDue && (isInCharge || isStalled)
                && (now >= _nextUpload || (state.IsFlushDue && _lacksEntriesSince is null));
            if (timelines.Timeline is { } timeline && (isDue || _isStopping))
            {
                _nextUpload = _nextPingCheck = now + source.Options.UploadInterval;
                await UploadAsync(new TimelineReader(source.Objects, timeline), state, token).ConfigureAwait(false);
            }
            else if (!isStalled)
            {
                _lacksEntriesSince = null;
                await RespondToPingAsync(state, token).ConfigureAwait(false);
            }
        }
        catch (ArchiveException)
        {
            _lacksEntriesSince = null;
            timelines.Invalidate();
            throw;
        }
    }

    /// <summary>Uploads all that is applied, as the node stops. That needs no quorum.</summary>
    public Task FinishAsync(CancellationToken token)
    {
        _isStopping = true;
        return StepAsync(source.Node.View.IsLeader, isStalled: true, token);
    }

    // A takeover asks whether this cluster still runs.
    private async Task RespondToPingAsync(AppliedState state, CancellationToken token)
    {
        if (_isInCharge && timelines.Timeline is { } timeline && source.Node.Clock() >= _nextPingCheck)
        {
            _nextPingCheck = source.Node.Clock() + source.Options.UploadInterval;
            string ping = ObjectNames.Ping(timeline.Number, state.Progress?.Point);
            if (await source.Objects.ExistsAsync(ping, token).ConfigureAwait(false))
            {
                await source.MarkAsync(new MarkCommand { Flush = true }, token).ConfigureAwait(false);
            }
        }
    }

    private async Task UploadAsync(TimelineReader timeline, AppliedState state, CancellationToken token)
    {
        ArchiveProgress? progress = state.Progress!;
        if (!await EndsAsRecordedAsync(timeline, progress, token).ConfigureAwait(false))
        {
            await LeaveAsync(state, ObjectNames.Chunk(timeline.Number, progress.Chunk), token).ConfigureAwait(false);
            return;
        }

        Through = progress.Through;
        while (progress?.Through < state.Index)
        {
            progress = await UploadChunkAsync(timeline, state, progress, token).ConfigureAwait(false);
            if (progress is not null && !_isStopping)
            {
                await source.MarkAsync(new MarkCommand { Progress = progress }, token).ConfigureAwait(false);
            }
        }
    }

    // An old clone must not write where pruning has made room.
    private async Task<bool> EndsAsRecordedAsync(
        TimelineReader timeline, ArchiveProgress progress, CancellationToken token)
    {
        if (ReferenceEquals(_seen?.Timeline, timeline.Record) && _seen?.ChunkId == progress.ChunkId)
        {
            return true;
        }

        _seen = null;
        if (progress.Chunk == 0)
        {
            return !await source.Objects.AnyAsync(ObjectNames.Chunks(timeline.Number), token).ConfigureAwait(false)
                || await timeline.FindChunkAsync(1, token).ConfigureAwait(false) is not null;
        }

        StoredChunk? last = await timeline.FindChunkAsync(progress.Chunk, token).ConfigureAwait(false);
        _seen = last is null ? null : (timeline.Record, last.Content.Id, last.SizeThrough);
        return last?.Content.Id == progress.ChunkId;
    }

    // Returns null if this member cannot continue the timeline now.
    private async Task<ArchiveProgress?> UploadChunkAsync(
        TimelineReader timeline, AppliedState state, ArchiveProgress progress, CancellationToken token)
    {
        (ulong first, ulong number) = (progress.Through + 1, progress.Chunk + 1);
        List<Entry> entries =
            await source.ReadLogAsync(first, state.Index, ArchiveObjects.TargetBytes, token).ConfigureAwait(false);
        if (entries is [])
        {
            await ReportGapAsync(timeline, state, progress, token).ConfigureAwait(false);
            return null;
        }

        _lacksEntriesSince = null;
        ChunkObject own = NextChunk(state, progress, entries);
        (bool isNew, int bytes) = await source.Objects
            .CreateAsync(ObjectNames.Chunk(timeline.Number, number), own, token).ConfigureAwait(false);
        StoredChunk? stored = isNew
            ? new StoredChunk(number, own, bytes)
            : await AdoptAsync(timeline, state, number, first, token).ConfigureAwait(false);
        if (stored is not { Content: var chunk })
        {
            return null;
        }

        if (state.Record.NamedIndex >= first)
        {
            await UploadMarksAsync(timeline, chunk, token).ConfigureAwait(false);
        }

        _seen = (timeline.Record, chunk.Id, stored.SizeThrough);
        Through = chunk.LastIndex;
        return new ArchiveProgress(progress)
        {
            Through = chunk.LastIndex,
            Chunk = number,
            ChunkId = chunk.Id,
            Point = chunk.Points.LastOrDefault(),
            LogBytes = progress.LogBytes + (ulong)chunk.Entries.Sum(entry => (long)entry.Payload.Length),
        };
    }

    private ChunkObject NextChunk(AppliedState state, ArchiveProgress progress, List<Entry> entries)
    {
        var chunk = new ChunkObject
        {
            TimelineId = progress.TimelineId,
            Id = ArchiveObjects.NewId(),
            PreviousId = progress.ChunkId,
            FirstIndex = progress.Through + 1,
            Entries = { entries.Select(ChunkObject.ToStored) },
            SizeBefore = _seen?.Size,
            UploadIntervalMs = (uint)source.Options.UploadInterval.TotalMilliseconds,
        };
        chunk.IsFinal = _isStopping && chunk.LastIndex == state.Index
            && source.Node.View.Configuration is { Members.Count: 1 };
        foreach (RestorePoint point in
            chunk.Marks().Select(found => found.Mark.Point).Prepend(progress.Point).OfType<RestorePoint>())
        {
            // A deposed leader's point can arrive late.
            RestorePoint? last = chunk.Points.LastOrDefault();
            if (!(point.Index < last?.Index))
            {
                chunk.Points.Add(new RestorePoint(point) { Time = TimeInChunk(point, last) });
            }
        }

        return chunk;
    }

    // Times rise, so that they can be searched. An undated point must not move those after it.
    private long TimeInChunk(RestorePoint point, RestorePoint? last) => last switch
    {
        not null => Math.Max(point.Time, last.Time + 1),
        null when point.IsDated => point.Time,
        null => Math.Min(-point.Time, clock.StoreNow?.ToUnixTimeMilliseconds() ?? long.MaxValue),
    };

    // Returns the chunk that another uploader has created, if this member has all of its entries.
    private async Task<StoredChunk?> AdoptAsync(
        TimelineReader timeline, AppliedState state, ulong number, ulong first, CancellationToken token)
    {
        StoredChunk? stored = await timeline.FindChunkAsync(number, token).ConfigureAwait(false);
        ulong last = Math.Min(state.Index, stored?.Content.LastIndex ?? 0);
        List<Entry> own = await source.ReadLogAsync(first, last, long.MaxValue, token).ConfigureAwait(false);
        if (stored?.Content.FirstIndex != first
            || !own.Select(ChunkObject.ToStored).SequenceEqual(stored.Content.Entries.Take(own.Count)))
        {
            await LeaveAsync(state, ObjectNames.Chunk(timeline.Number, number), token).ConfigureAwait(false);
            return null;
        }

        Through = first + (ulong)own.Count - 1;
        return own.Count == stored.Content.Entries.Count ? stored : null;
    }

    private async Task UploadMarksAsync(TimelineReader timeline, ChunkObject chunk, CancellationToken token)
    {
        foreach ((ulong index, MarkCommand mark) in chunk.Marks().Where(found => found.Mark.Name.Length > 0))
        {
            RestorePoint? near =
                chunk.Points.FirstOrDefault(point => point.Index >= index) ?? chunk.Points.LastOrDefault();
            var named = new MarkObject { Name = mark.Name, Id = mark.NameId, Index = index, Time = near?.Time ?? 0 };
            await source.Objects.CreateAsync(ObjectNames.Mark(timeline.Number, named), named, token)
                .ConfigureAwait(false);
        }
    }

    // The other members get time to upload the entries, counted while the archive responds.
    private async Task ReportGapAsync(
        TimelineReader timeline, AppliedState state, ArchiveProgress progress, CancellationToken token)
    {
        await source.Objects.AnyAsync(ObjectNames.Chunks(timeline.Number), token).ConfigureAwait(false);
        _lacksEntriesSince ??= source.Node.Clock();
        if (_isInCharge && !_isStopping && (source.Node.View.Configuration is { Members.Count: 1 }
            || source.Node.Clock() - _lacksEntriesSince > 2 * source.Patience))
        {
            _lacksEntriesSince = null;
            string loss = $"No member has the log after index {progress.Through}, so the archive has a gap from there.";
            await timelines.BeginAsync(state, loss, token).ConfigureAwait(false);
        }
    }

    // A follower that stops leaves the decision to the others.
    private Task LeaveAsync(AppliedState state, string name, CancellationToken token)
    {
        var loss = ArchiveException.Damaged(name, "is missing, corrupt, or has another history");
        return _isStopping && !_isInCharge ? throw loss : timelines.BeginAsync(state, loss.Message, token);
    }
}
