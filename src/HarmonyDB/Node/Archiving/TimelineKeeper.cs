using HarmonyDB.Archive;
using HarmonyDB.Messages;
using static HarmonyDB.Messages.TimelineRecord.Types;

namespace HarmonyDB.Node;

/// <summary>Finds the timeline that this cluster may write to. The leader begins one where that is allowed.</summary>
/// <remarks>One call at a time. Any thread may read the properties.</remarks>
internal sealed class TimelineKeeper(ArchiveSource source, ArchiveClock clock)
{
    private TimeSpan _nextSurvey;
    private (ulong? TimelineId, bool HasLog, bool IsInCharge) _surveyedAs;
    private Catalog? _known;

    /// <summary>
    /// The timeline that this cluster writes to; null if there is none. Each read of the catalog replaces the object.
    /// </summary>
    public TimelineRecord? Timeline { get; private set; }

    /// <summary>Whether the archive belongs to another cluster.</summary>
    public bool IsExcluded { get; private set; }

    /// <summary>What an operator must decide; null if nothing.</summary>
    public string? Problem { get; private set; }

    private ulong ClusterId => source.Node.View.Identity.ClusterId;

    private uint Restores => source.Node.View.Configuration?.Lineage.Restores ?? 0;

    // An excluded cluster waits for an operator's choice, and one without a timeline for its leader.
    private TimeSpan PauseAfterSurvey => (Timeline, IsExcluded) switch
    {
        (not null, _) => source.SurveyInterval,
        (null, true) => 2 * source.Options.UploadInterval,
        (null, false) => source.Options.UploadInterval / 5,
    };

    /// <summary>Makes the next call read the catalog.</summary>
    public void Invalidate() => _nextSurvey = TimeSpan.Zero;

    /// <summary>Reads the catalog if that is due, and takes the next step towards a timeline.</summary>
    /// <param name="state">The applied state.</param>
    /// <param name="isInCharge">Whether this member leads, or stands in for the leader.</param>
    /// <param name="token">Cancels it.</param>
    public async Task SurveyAsync(AppliedState state, bool isInCharge, CancellationToken token)
    {
        ArchiveProgress? progress = state.Progress;
        if (source.Node.Clock() < _nextSurvey && _surveyedAs == (progress?.TimelineId, progress?.Chunk > 0, isInCharge))
        {
            await ProbeIfDueAsync(token).ConfigureAwait(false);
            return;
        }

        Catalog catalog = _known = await ReadOrRepairAsync(token).ConfigureAwait(false);
        TimelineRecord? own = catalog.Find(progress?.TimelineId ?? 0);
        TimelineRecord? granted = await FindGrantAsync(catalog, state, token).ConfigureAwait(false);
        IsExcluded = granted is null && catalog.Current is not null
            && (own is { State: State.Rejected } || catalog.Timelines.All(timeline => timeline.ClusterId != ClusterId));
        await ProbeIfDueAsync(token).ConfigureAwait(false);
        Timeline = own is { IsLive: true } ? own : null;
        Problem = IsExcluded ? DescribeExclusion(own) : Describe(catalog, own, progress);
        _surveyedAs = (progress?.TimelineId, progress?.Chunk > 0, isInCharge);
        bool isSettled = IsExcluded || Timeline is not null;
        _nextSurvey = source.Node.Clock() + PauseAfterSurvey;
        if (isInCharge && Timeline is { Source: not null, HasLog: false } && progress?.Chunk > 0)
        {
            Invalidate();
            await catalog.UpdateAsync(Timeline, record => record.HasLog = true, token).ConfigureAwait(false);
        }
        else if (!isSettled && isInCharge)
        {
            Invalidate();
            Task step = granted is null
                ? AcquireAsync(catalog, own, state, token)
                : AcceptAsync(catalog, granted, state, token);
            await step.ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Commits the switch to a new timeline, unless the cluster has already switched. If this member's log reaches back
    /// to the end of the archive, the new timeline continues from there.
    /// </summary>
    /// <param name="state">The applied state.</param>
    /// <param name="loss">What went wrong, for the log; null if nothing.</param>
    /// <param name="token">Cancels it.</param>
    public async Task BeginAsync(AppliedState state, string? loss, CancellationToken token)
    {
        Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
        TimelineRecord? parent = ParentIn(catalog, state.Progress?.TimelineId ?? 0);
        TimelineEnd? end = await TimelineEnd.FindAsync(source, catalog, parent, token).ConfigureAwait(false);

        // Without the entries to compare, the timeline must hold no chunk but those that this cluster has recorded.
        bool isAsRecorded = state.Progress is { } recorded && parent?.Id == recorded.TimelineId
            && (end?.Timeline.Id != recorded.TimelineId || end.Chunk.Number < recorded.Chunk
                || end.Chunk.Content.Id == recorded.ChunkId);
        ulong through = end is { IsOwnHistory: true } ? end.Index : state.Index;
        await CommitAsync(state, ArchiveObjects.NewId(), through, !(end?.IsOwnHistory ?? isAsRecorded), token)
            .ConfigureAwait(false);
        if (loss is not null)
        {
            source.Log.ArchiveTimelineEnded(loss);
        }
    }

    private static string? Describe(Catalog catalog, TimelineRecord? own, ArchiveProgress? progress)
    {
        if (own is null && progress is { Chunk: > 0 })
        {
            return "This member's archive lacks the cluster's timeline. All members must use the same bucket or "
                + "directory.";
        }

        return catalog.Conflict is { } conflict ? $"{conflict} This cluster writes timeline {own?.Number}." : null;
    }

    private string DescribeExclusion(TimelineRecord? own)
    {
        const string Finding = "This cluster writes nothing to the archive, which belongs to another.";
        if (own is null && Restores == 0)
        {
            return $"{Finding} This database began empty. If the other's volumes were lost, restore it: stop all "
                + "nodes, move their data directories away, and run harmony archive restore URL --take-over (for a "
                + "server, with --config). Otherwise give this database an archive of its own.";
        }

        return $"{Finding} Give it an archive of its own. Or, if it replaces that cluster: harmony archive choose URL "
            + (own is null ? $"--cluster-id {ClusterId:x16}." : $"--timeline {own.Number}.");
    }

    // A member that writes a timeline puts back the catalog that it knew, if that is lost or damaged.
    private async Task<Catalog> ReadOrRepairAsync(CancellationToken token)
    {
        try
        {
            Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
            if (Timeline is not null && catalog.Find(Timeline.Id) is null)
            {
                await catalog.CheckIsCompleteAsync(token).ConfigureAwait(false);
            }

            return catalog;
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged && Timeline is not null)
        {
            await _known!.RewriteAsync(token).ConfigureAwait(false);
            throw;
        }
    }

    private Task ProbeIfDueAsync(CancellationToken token) =>
        IsExcluded ? Task.CompletedTask : clock.CompareIfDueAsync(token);

    // A takeover's timeline for this cluster, which it has not begun or left.
    private async Task<TimelineRecord?> FindGrantAsync(Catalog catalog, AppliedState state, CancellationToken token) =>
        catalog.Current is { Origin: Origin.Takeover } current && current.ClusterId == ClusterId
        && current.Id != state.Progress?.TimelineId && current.Id != state.Progress?.ParentId
        && await IsEmptyAsync(current, token).ConfigureAwait(false)
            ? current
            : null;

    private async Task AcceptAsync(Catalog catalog, TimelineRecord granted, AppliedState state, CancellationToken token)
    {
        // A store that comes from an archived cluster still names that cluster's timeline.
        if (granted is { Source: null, IsNewDatabase: false }
            && catalog.Find(state.Record.Progress?.TimelineId ?? 0) is null)
        {
            await catalog.UpdateAsync(granted, record => record.IsNewDatabase = true, token).ConfigureAwait(false);
        }

        await CommitAsync(state, granted.Id, granted.Source?.StartIndex ?? state.Index, isFork: true, token)
            .ConfigureAwait(false);
    }

    private async Task AcquireAsync(Catalog catalog, TimelineRecord? own, AppliedState state, CancellationToken token)
    {
        if (own is null && state.Progress is { Chunk: 0 } committed)
        {
            await AddAsync(catalog, committed, token).ConfigureAwait(false);
        }
        else if (own is null)
        {
            string? loss = state.Progress is null ? null : "The archive no longer has this cluster's timeline.";
            await BeginAsync(state, loss, token).ConfigureAwait(false);
        }
        else if (await AreLaterOnesAbandonedAsync(catalog, own, token).ConfigureAwait(false))
        {
            await catalog.ResumeAsync(own, token).ConfigureAwait(false);
        }
        else
        {
            await BeginAsync(state, "Another cluster has taken over the archive while this one runs.", token)
                .ConfigureAwait(false);
        }
    }

    // The end is found again, because the member that began the timeline may have used another copy of the archive.
    private async Task AddAsync(Catalog catalog, ArchiveProgress progress, CancellationToken token)
    {
        TimelineRecord? parent = ParentIn(catalog, progress.ParentId);
        TimelineEnd? end = await TimelineEnd.FindAsync(source, catalog, parent, token).ConfigureAwait(false);
        bool continues = end?.IsOwnHistory ?? (!progress.IsFork && parent?.Id == progress.ParentId);
        TimelineSource? from = end is { IsOwnHistory: true } && end.Index >= progress.Through
            ? new TimelineSource
            {
                Timeline = end.Timeline.Number,
                Index = progress.Through,
                Time = end.Chunk.Content.Points.LastOrDefault()?.Time ?? 0,
            }
            : null;
        await catalog.AddAsync(progress, Restores, continues ? parent : null, from, token).ConfigureAwait(false);
    }

    // The timeline whose place the cluster's next one can take.
    private TimelineRecord? ParentIn(Catalog catalog, ulong lastId) => new[] { catalog.Find(lastId), catalog.Current }
        .FirstOrDefault(timeline => timeline is { IsLive: true } && timeline.ClusterId == ClusterId);

    // Whether a timeline was ended only by restores whose clusters never uploaded.
    private async Task<bool> AreLaterOnesAbandonedAsync(Catalog catalog, TimelineRecord own, CancellationToken token)
    {
        foreach (TimelineRecord later in catalog.History().TakeWhile(timeline => timeline.Id != own.Id))
        {
            if (later.Source?.Founding is null || !await IsEmptyAsync(later, token).ConfigureAwait(false))
            {
                return false;
            }
        }

        return catalog.Conflict is null && catalog.History().Contains(own);
    }

    private async Task<bool> IsEmptyAsync(TimelineRecord timeline, CancellationToken token) =>
        !timeline.HasLog
        && !await source.Objects.AnyAsync(ObjectNames.Chunks(timeline.Number), token).ConfigureAwait(false);

    private Task CommitAsync(AppliedState state, ulong id, ulong through, bool isFork, CancellationToken token)
    {
        var next = new ArchiveProgress
        {
            ClusterId = ClusterId,
            TimelineId = id,
            ParentId = state.Record.Progress?.TimelineId ?? 0,
            IsFork = isFork,
            Through = through,
        };
        return source.MarkAsync(new MarkCommand { Progress = next, Flush = true }, token);
    }
}
