using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Finds the one state that a target means, and the objects that give it.</summary>
internal sealed class RestorePlanner(ArchiveContent archive, ArchiveRestoreOptions target, CancellationToken token)
{
    private readonly TimelineContent[] _selected = archive.Select(target.Timeline);

    // A takeover whose cluster never uploaded has no state of its own.
    private IEnumerable<TimelineContent> Candidates =>
        _selected.Where(timeline => timeline.LastChunk > 0 || target.Timeline is not null);

    /// <exception cref="ArchiveException">The target cannot be restored, or may mean several states.</exception>
    public async Task<RestorePlan> PlanAsync()
    {
        Position position = target switch
        {
            { Mark: { } name } => await FindMarkAsync(name).ConfigureAwait(false),
            { Time: { } time } => await FindTimeAsync(time).ConfigureAwait(false),
            { Index: { } index } => FindIndex(index),
            _ => FindNewest(),
        };
        return await PlanAsync(position).ConfigureAwait(false);
    }

    // An older state must be asked for: it may be the very one that an operator has just undone.
    private Position FindNewest()
    {
        TimelineContent newest = _selected.FirstOrDefault()
            ?? throw archive.Failure("The archive is empty. Check its URL.");
        BaseRange range = newest.Complete ?? throw archive.Failure(
            $"The newest writes cannot be restored: timeline {newest.Number} has no base with an unbroken log. To "
            + "accept an older state, name a time, an index or a timeline. To undo a takeover: harmony archive choose "
            + "URL --timeline N.");
        if (newest is { LastChunk: 0, Reader.Record.Source: { } source }
            && _selected.FirstOrDefault(timeline => timeline.LastChunk > 0) is { } undone
            && (undone.Number != source.Timeline || undone.Complete?.LastIndex > source.Index))
        {
            target.Notice?.Invoke(
                $"The last takeover went back to index {source.Index} of timeline {source.Timeline}, so that is the "
                + $"newest state. For the writes that it undid, name timeline {undone.Number}.");
        }

        return new Position(newest, range.LastIndex);
    }

    // After a takeover, the new cluster uses the indexes of the writes that were undone.
    private Position FindIndex(ulong index)
    {
        TimelineContent holder = Candidates.FirstOrDefault(timeline => timeline.BaseOf(index) is not null)
            ?? throw archive.Failure($"The archive does not hold index {index}.");
        RequireOneHistory($"Index {index}", Candidates.Where(HasUsed));
        return new Position(holder, index);

        // Also where it is pruned or damaged. Such an index must not silently mean an older timeline's.
        bool HasUsed(TimelineContent timeline) => timeline.BaseOf(index) is not null
            || (timeline.Number > holder.Number && index >= timeline.Reader.Record.Source?.StartIndex
                && !(index > timeline.Complete?.LastIndex));
    }

    private async Task<Position> FindTimeAsync(DateTimeOffset time)
    {
        (TimelineContent Timeline, BaseRange Span)[] begun =
        [
            .. from timeline in Candidates
               from span in timeline.Spans.Reverse()
               where span.HasPoints && span.Base.Point.At <= time
               select (timeline, span),
        ];
        (TimelineContent Timeline, BaseRange Span)[] holders = [.. begun.Where(b => time <= b.Span.LastPoint.At)];
        RequireOneHistory(ArchiveRange.Format(time), holders.Select(holder => holder.Timeline));
        if (holders.Concat(begun.Take(1).Where(last => last.Span.EndsUndated)).ToArray() is not [var found, ..])
        {
            throw archive.Failure($"The archive does not hold {ArchiveRange.Format(time)}.");
        }

        var search = new TimeSearch(found.Timeline, found.Span, time, token);
        return new Position(found.Timeline, await ExplainDamageAsync(search.FindAsync()).ConfigureAwait(false));
    }

    private async Task<Position> FindMarkAsync(string name)
    {
        List<(TimelineContent Timeline, ArchiveMark Mark)> found = [];
        foreach (TimelineContent timeline in Candidates)
        {
            ArchiveMark[] marks = await ArchiveContent.MarksAsync(timeline, token).ConfigureAwait(false);
            found.AddRange(marks.Where(mark => mark.Name == name).Select(mark => (timeline, mark)));
        }

        found = [.. found.DistinctBy(f => (f.Timeline.Reader.Record.ClusterId, f.Mark.Index))];
        IEnumerable<string> places = found.Select(
            f => $"timeline {f.Timeline.Number} index {f.Mark.Index} at {ArchiveRange.Format(f.Mark.Time)}");
        return found is [var only] ? new Position(only.Timeline, only.Mark.Index) : throw archive.Failure(found is []
            ? $"The archive has no mark \"{name}\"; its status lists the marks."
            : $"The mark \"{name}\" was set {found.Count} times. Restore one by index: {string.Join(", ", places)}.");
    }

    private void RequireOneHistory(string subject, IEnumerable<TimelineContent> holders)
    {
        int[] numbers = [.. holders.DistinctBy(t => t.Reader.Record.ClusterId).Select(t => t.Number).Order()];
        if (numbers.Length > 1)
        {
            throw new ArchiveException(
                ArchiveFailure.NotRestorable,
                $"{subject} is in timelines {string.Join(" and ", numbers)}, with different states. Name the timeline "
                + $"too (--timeline). {archive.Restorable}");
        }
    }

    private async Task<RestorePlan> PlanAsync(Position position)
    {
        (TimelineContent timeline, ulong index) = position;
        BaseRange range = timeline.BaseOf(index) ?? throw archive.Failure($"The archive does not hold index {index}.");
        RestorePlan? inherited = range.IsInherited && timeline.Reader.Record.Source is { } source
            ? await PlanAsync(new Position(archive[source.Timeline], source.Index)).ConfigureAwait(false)
            : null;
        if (inherited is not null && range.LastChunk == 0)
        {
            return inherited;
        }

        ulong first = range.IsInherited ? range.Base.FirstChunk : range.Base.PointChunk;
        ulong number = index == range.LastIndex
            ? range.LastChunk
            : await timeline.Reader.SeekAsync(first, range.LastChunk, p => p.Index <= index, token)
                .ConfigureAwait(false);
        for (RestorePoint? check = range.IsInherited ? null : range.Base.Point; ; number++)
        {
            ChunkObject chunk =
                await ExplainDamageAsync(timeline.Reader.ReadChunkAsync(number, token)).ConfigureAwait(false);
            check = chunk.Points.LastOrDefault(p => p.Index >= range.Base.Index && p.Index <= index) ?? check;
            if (chunk.LastIndex >= index)
            {
                return new RestorePlan(timeline.Reader, range.Base, inherited, number, index, check);
            }
        }
    }

    private async Task<T> ExplainDamageAsync<T>(Task<T> reading)
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            throw archive.Explain(e, "that object");
        }
    }

    private readonly record struct Position(TimelineContent Timeline, ulong Index);
}

/// <summary>What a restore reads of one timeline.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Base">The base.</param>
/// <param name="Source">What gives the base, if it is inherited.</param>
/// <param name="LastChunk">No later chunk is needed.</param>
/// <param name="Index">The last entry to apply.</param>
/// <param name="Check">The point at which the state hash is compared; null if only the source has one.</param>
internal sealed record RestorePlan(
    TimelineReader Timeline, BaseObject Base, RestorePlan? Source, ulong LastChunk, ulong Index, RestorePoint? Check)
{
    /// <summary>The plans to follow in order. The first has a base with parts, and the last is this one.</summary>
    public RestorePlan[] Stages => [.. Source?.Stages ?? [], this];

    /// <summary>The last point that is checked.</summary>
    public RestorePoint LastCheck => Check ?? Source!.LastCheck;
}
