using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Finds the state that a database had at a time, unless the archive leaves that in doubt.</summary>
/// <param name="timeline">The timeline.</param>
/// <param name="span">The unbroken part of it that has the time.</param>
/// <param name="time">The time.</param>
/// <param name="token">Cancels it.</param>
internal sealed class TimeSearch(TimelineContent timeline, BaseRange span, DateTimeOffset time, CancellationToken token)
{
    /// <summary>Even an idle leader sets a point each minute.</summary>
    public static readonly TimeSpan MaxPointInterval = TimeSpan.FromMinutes(2);

    // How many chunks are read in search of a dated point, or of a clock that went back.
    private const ulong MaxDistance = 32;

    private readonly Dictionary<ulong, List<LoggedPoint>> _read = [];

    /// <summary>The index of the last point that is not after the time.</summary>
    /// <exception cref="ArchiveException">Several states may be meant, or a chunk is damaged.</exception>
    public async Task<ulong> FindAsync()
    {
        ulong number = await timeline.Reader
            .SeekAsync(span.Base.PointChunk, span.LastChunk, point => point.At <= time, token).ConfigureAwait(false);
        List<LoggedPoint> earlier = await BackToDatedAsync(number).ConfigureAwait(false);
        LoggedPoint? before = earlier.Find(point => point.IsDated);
        LoggedPoint? after = await NextDatedAsync(number).ConfigureAwait(false);
        string? doubt = await UndatedAsync(earlier, after, number).ConfigureAwait(false)
            ?? ClockJumpedAhead(before!, after, number)
            ?? await ClockWentBackAsync(before!, after, number).ConfigureAwait(false)
            ?? await LeaderLeftNoPointAsync(before!, after, number).ConfigureAwait(false);
        if (doubt is null)
        {
            return earlier[0].Point.Index;
        }

        string nearest = string.Join(" and ", new[] { before, after }.OfType<LoggedPoint>());
        throw new ArchiveException(
            ArchiveFailure.NotRestorable,
            $"The archive cannot tell which state the database had at {ArchiveRange.Format(time)}. {doubt} "
            + (nearest.Length > 0 ? $"The nearest points with a time: {nearest}. " : "")
            + $"Restore an index of timeline {timeline.Number} instead; harmony archive log lists the writes.");
    }

    private async Task<string?> UndatedAsync(List<LoggedPoint> earlier, LoggedPoint? after, ulong number)
    {
        bool isUnchanged = earlier is [.., { IsDated: true }] && earlier.All(p => p.Point.Hash == after?.Point.Hash);
        if (earlier is [{ IsDated: true }, ..] || isUnchanged)
        {
            return null;
        }

        bool IsEarly(LoggedPoint point) => point.Logged.At <= time && point.Point.At <= time;
        ulong likely = await Bisection.LastAsync(
            span.Base.PointChunk,
            number,
            async n => (await PointsAsync(n).ConfigureAwait(false)).Take(1).All(IsEarly)).ConfigureAwait(false);
        LoggedPoint? guess = (await PointsAsync(likely).ConfigureAwait(false)).FindLast(IsEarly);
        bool isNear = guess is { IsDated: false } && time - guess.Logged.At <= MaxPointInterval;
        return "The leader had no archive then, or its clock did not match the store's or an earlier leader's."
            + (isNear ? $" By that doubtful clock it is {guess}." : "");
    }

    // Release 0.4.0 vouches for any clock, and so does a leader with max-clock-skew off. So a wrong time can be dated.
    private string? ClockJumpedAhead(LoggedPoint before, LoggedPoint? after, ulong number)
    {
        DateTimeOffset uploadedAt = timeline.Chunks.First(chunk => chunk.Number == number).CreatedAt;
        bool wasRight = before.Point.At - uploadedAt <= LoggedPoint.Tolerance;
        return time > before.Point.At && wasRight && after?.Point.At - uploadedAt > MaxPointInterval
            ? $"The leader's clock jumped ahead: the next point was uploaded at {ArchiveRange.Format(uploadedAt)}."
            : null;
    }

    // A directory's clock may step with the leader's, and a copy has new times. Then only a later point shows the step.
    // It is looked for where the store's clock has the time, and after a long silence.
    private async Task<string?> ClockWentBackAsync(LoggedPoint before, LoggedPoint? after, ulong number)
    {
        ulong byStore = timeline.Chunks.LastOrDefault(chunk => chunk.CreatedAt <= time).Number;
        ulong distance = after?.Point.At - before.Point.At > MaxPointInterval ? MaxDistance : 0;
        IEnumerable<ulong> places = Enumerable.Sequence(number, number + distance, 1UL).Prepend(byStore);
        foreach (ulong place in places.Where(n => n >= number && n <= span.LastChunk))
        {
            // If it is earlier than the next point, either clock may be the right one.
            LoggedPoint? again = (await PointsAsync(place).ConfigureAwait(false)).Find(point =>
                point is { IsDated: false, Logged.IsDated: true } && point.Point.At > time
                && point.Logged.At < after?.Point.At && point.Point.Hash != before.Point.Hash);
            if (again is not null && time > before.Point.At)
            {
                return $"The leader's clock passed that time and then went back: later it logged {again}.";
            }
        }

        return null;
    }

    // A leader sets a point within a second of a write. If it did not, the write may be anywhere between two points.
    private async Task<string?> LeaderLeftNoPointAsync(LoggedPoint before, LoggedPoint? after, ulong number)
    {
        if (after is null || time - before.Point.At <= LoggedPoint.Tolerance || after.Point.Hash == before.Point.Hash)
        {
            return null;
        }

        for (; number >= span.Base.FirstChunk; number--)
        {
            ChunkObject chunk = await timeline.Reader.ReadChunkAsync(number, token).ConfigureAwait(false);
            if (LoggedWrite.AllIn(timeline.Number, chunk).Any(write => write.Index > before.Point.Index
                && write.Index <= after.Point.Index && chunk.EntryAt(write.Index).Term != after.Term))
            {
                return "A leader failed or had no archive, and left no time for its last writes.";
            }

            if (chunk.FirstIndex <= before.Point.Index + 1)
            {
                break;
            }
        }

        return null;
    }

    // The points from the time back to the first that is dated, newest first.
    private async Task<List<LoggedPoint>> BackToDatedAsync(ulong from)
    {
        List<LoggedPoint> earlier = [];
        for (ulong n = from; n >= span.Base.FirstChunk && (earlier is [] || from - n <= MaxDistance); n--)
        {
            List<LoggedPoint> points = await PointsAsync(n).ConfigureAwait(false);
            foreach (LoggedPoint point in points.Where(point => point.Point.At <= time).Reverse())
            {
                earlier.Add(point);
                if (point.IsDated)
                {
                    return earlier;
                }
            }
        }

        return earlier;
    }

    private async Task<LoggedPoint?> NextDatedAsync(ulong number)
    {
        List<LoggedPoint> points = await PointsAsync(number).ConfigureAwait(false);
        if (number < span.LastChunk && points.All(point => point.Point.At < time))
        {
            // The search ends early only before a damaged chunk, which a restore to this time would need.
            await timeline.Reader.ReadChunkAsync(number + 1, token).ConfigureAwait(false);
        }

        return points.Find(point => point.IsDated && point.Point.At > time);
    }

    // A damaged chunk gives none. The restore reports it, if it needs it.
    private async Task<List<LoggedPoint>> PointsAsync(ulong number)
    {
        if (!_read.TryGetValue(number, out List<LoggedPoint>? points))
        {
            ChunkObject? chunk = await timeline.Reader.TryReadChunkAsync(number, token).ConfigureAwait(false);
            _read[number] = points = chunk is null ? [] : LoggedPoint.AllIn(chunk);
        }

        return points;
    }
}
