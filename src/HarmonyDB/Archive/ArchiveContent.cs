using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>
/// The catalog and the content of each timeline. It finds what a restore needs, without a base's parts.
/// </summary>
internal sealed class ArchiveContent(Catalog catalog, IReadOnlyList<TimelineContent> timelines)
{
    public Catalog Catalog => catalog;

    public IReadOnlyList<TimelineContent> Timelines => timelines;

    /// <summary>When a cluster last wrote to the archive, by the store's clock.</summary>
    public DateTimeOffset ChangedAt => timelines.Select(t => t.ChangedAt).Append(catalog.ChangedAt).Max();

    /// <summary>The restorable ranges, as a sentence for an error.</summary>
    public string Restorable =>
        timelines.SelectMany(t => RangesOf(t).Select(range => $"timeline {t.Reader.Number} from {range}")).ToArray()
            is [_, ..] ranges
            ? $"Restorable: {string.Join("; ", ranges)}."
            : "Nothing is restorable.";

    private IEnumerable<string> Problems =>
        timelines.SelectMany(timeline => timeline.Reader.Problems).Select(problem => problem.Message).Distinct();

    public static async Task<ArchiveContent> ReadAsync(ArchiveObjects objects, CancellationToken token)
    {
        Catalog catalog = await Catalog.ReadAsync(objects, token).ConfigureAwait(false);
        await catalog.CheckIsCompleteAsync(token).ConfigureAwait(false);
        List<TimelineContent> timelines = [];
        foreach (TimelineRecord timeline in catalog.Timelines)
        {
            timelines.Add(await new TimelineReader(objects, timeline).ScanAsync(token).ConfigureAwait(false));
        }

        return new ArchiveContent(catalog, timelines);
    }

    public async Task<ArchiveStatus> DescribeAsync(CancellationToken token)
    {
        List<ArchiveTimeline> described = [];
        foreach (TimelineContent timeline in timelines)
        {
            TimelineRecord record = timeline.Reader.Record;
            described.Add(new ArchiveTimeline(
                record.Number,
                record.ClusterId,
                record.State.ToString().ToLowerInvariant(),
                record.Origin.ToString().ToLowerInvariant(),
                RangesOf(timeline),
                await MarksAsync(timeline, token).ConfigureAwait(false)));
        }

        return new ArchiveStatus(described, [.. Problems.Prepend(catalog.Conflict).OfType<string>()]);
    }

    /// <summary>The given timeline, or else the current one and those before it, newest first.</summary>
    public TimelineContent[] Select(int? number) =>
        number is { } given ? [timelines[catalog.Numbered(given).Number - 1]]
        : catalog.Conflict is { } conflict
            ? throw new ArchiveException(ArchiveFailure.Conflict, $"{conflict} {Restorable}")
        : [.. catalog.History().Select(timeline => timelines[timeline.Number - 1])];

    /// <exception cref="ArchiveException">The target cannot be restored.</exception>
    public async Task<RestorePlan> PlanAsync(ArchiveRestoreOptions target, CancellationToken token)
    {
        TimelineContent[] candidates = Select(target.Timeline);
        ulong? index = target.Index;
        if (target.Mark is { } name)
        {
            (TimelineContent marked, index) = await FindMarkAsync(candidates, name, token).ConfigureAwait(false);
            candidates = [marked];
        }
        else if (target.Time is null && index is null)
        {
            return PlanNewest(candidates);
        }

        bool IsReached(RestorePoint point) => index is null ? point.At <= target.Time : point.Index <= index;
        bool Holds(BaseRange range) =>
            IsReached(range.Base.Point) && (target.Time <= range.LastPoint.At || index <= range.LastIndex);

        TimelineContent timeline = candidates.FirstOrDefault(t => t.Ranges.Any(Holds)) ?? throw Failure(
            $"The archive does not hold {(target.Time is { } time ? ArchiveRange.Format(time) : $"index {index}")}.");
        BaseRange from = timeline.Ranges.Last(Holds);
        ulong number = await timeline.Reader.SeekAsync(from.Base.PointChunk, from.LastChunk, IsReached, token)
            .ConfigureAwait(false);
        RestorePoint reached = from.Base.Point;
        for (; number <= from.LastChunk; number++)
        {
            ChunkObject chunk = await ReadChunkAsync(timeline, number, reached, token).ConfigureAwait(false);
            reached = chunk.Points.LastOrDefault(IsReached) ?? reached;
            if (index is null ? chunk.Points[^1].At >= target.Time : chunk.LastIndex >= index)
            {
                break;
            }
        }

        return new RestorePlan(timeline.Reader, from.Base, number, index ?? reached.Index, reached);
    }

    /// <summary>Adds to a damaged object's error what can still be restored.</summary>
    /// <param name="damage">The error.</param>
    /// <param name="reached">The last point before the object; null if the object belongs to a base.</param>
    /// <param name="manifest">The base in use.</param>
    public ArchiveException Explain(ArchiveException damage, RestorePoint? reached, BaseObject? manifest = null)
    {
        string from = ArchiveRange.Format((reached ?? manifest!.Point).At);
        string remedy = reached is null ? " To replay from an older base, move this one's manifest away." : "";
        string text = $"{damage.Message} {Restorable} That excludes the time from {from} to the next base.{remedy}";
        return new ArchiveException(damage.Failure, text, damage);
    }

    private static ArchiveRange[] RangesOf(TimelineContent timeline) =>
    [
        .. from range in timeline.Ranges.DistinctBy(range => range.LastChunk)
           select new ArchiveRange(range.Base.Point.At, range.LastPoint.At, range.Base.Point.Index, range.LastIndex),
    ];

    private static async Task<ArchiveMark[]> MarksAsync(TimelineContent timeline, CancellationToken token) =>
    [
        .. from stored in await timeline.Reader.MarksAsync(token).ConfigureAwait(false)
           group stored.Content by stored.Content.Id into attempts
           let mark = attempts.Last()
           where timeline.Ranges.Any(range => range.Base.Point.Index <= mark.Index && mark.Index <= range.LastIndex)
           orderby mark.Index
           select new ArchiveMark(mark.Name, mark.Index, DateTimeOffset.FromUnixTimeMilliseconds(mark.Time)),
    ];

    // An older state must be asked for: it may be the very one that an operator has just undone.
    private RestorePlan PlanNewest(TimelineContent[] candidates)
    {
        TimelineContent newest = candidates.FirstOrDefault() ?? throw Failure("The archive is empty.");
        return newest.Complete is { } range
            ? new RestorePlan(newest.Reader, range.Base, range.LastChunk, range.LastIndex, range.LastPoint)
            : throw Failure($"The newest writes cannot be restored: timeline {newest.Reader.Number} has no base with "
                + "an unbroken log. To accept an older state, name a time, an index or a timeline. To undo a takeover: "
                + "harmony archive choose URL --timeline N.");
    }

    private async Task<ChunkObject> ReadChunkAsync(
        TimelineContent timeline, ulong number, RestorePoint reached, CancellationToken token)
    {
        try
        {
            return await timeline.Reader.ReadChunkAsync(number, token).ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            throw Explain(e, reached);
        }
    }

    private async Task<(TimelineContent Timeline, ulong Index)> FindMarkAsync(
        TimelineContent[] candidates, string name, CancellationToken token)
    {
        List<(TimelineContent Timeline, ArchiveMark Mark)> found = [];
        foreach (TimelineContent timeline in candidates)
        {
            ArchiveMark[] marks = await MarksAsync(timeline, token).ConfigureAwait(false);
            found.AddRange(marks.Where(mark => mark.Name == name).Select(mark => (timeline, mark)));
        }

        IEnumerable<string> places = found.Select(
            f => $"timeline {f.Timeline.Reader.Number} index {f.Mark.Index} at {ArchiveRange.Format(f.Mark.Time)}");
        return found is [var only] ? (only.Timeline, only.Mark.Index) : throw Failure(found is []
            ? $"The archive has no mark \"{name}\"; its status lists the marks."
            : $"The mark \"{name}\" was set {found.Count} times. Restore one by index: {string.Join(", ", places)}.");
    }

    private ArchiveException Failure(string text) => new(
        timelines.SelectMany(t => t.Reader.Problems).FirstOrDefault()?.Failure ?? ArchiveFailure.NotRestorable,
        string.Join(' ', [text, .. Problems.Take(5), Restorable]));
}

/// <summary>What a restore reads.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Base">The base.</param>
/// <param name="LastChunk">No later chunk is needed.</param>
/// <param name="Index">The last entry to apply.</param>
/// <param name="Check">The point at which the state hash is compared; at most <paramref name="Index"/>.</param>
internal sealed record RestorePlan(
    TimelineReader Timeline, BaseObject Base, ulong LastChunk, ulong Index, RestorePoint Check);
