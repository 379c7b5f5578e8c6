using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>The catalog and the content of each timeline, as they were listed at one moment.</summary>
internal sealed class ArchiveContent(ArchiveObjects objects, Catalog catalog, IReadOnlyList<TimelineContent> timelines)
{
    /// <summary>The problem of an archive whose newest restore point has no time.</summary>
    public const string UndatedProblem =
        "The archive's newest writes have no time, and can be restored only by index or as the newest state. Either "
        + "the leader has no archive in its settings, or its clock is not known to match the store's. See its health.";

    public ArchiveObjects Objects => objects;

    public Catalog Catalog => catalog;

    public IReadOnlyList<TimelineContent> Timelines => timelines;

    /// <summary>When a cluster last wrote to the archive, by the store's clock.</summary>
    public DateTimeOffset ChangedAt => timelines.Select(t => t.ChangedAt).Append(catalog.ChangedAt).Max();

    /// <summary>The restorable ranges, as a sentence for an error.</summary>
    public string Restorable =>
        timelines.SelectMany(t => RangesOf(t).Select(range => $"timeline {t.Number} from {range}")).ToArray()
            is [_, ..] ranges
            ? $"Restorable: {string.Join("; ", ranges)}."
            : "Nothing is restorable.";

    private IEnumerable<string> Damage =>
        timelines.SelectMany(timeline => timeline.Reader.Problems).Select(problem => problem.Message).Distinct();

    /// <summary>The timeline with this number.</summary>
    public TimelineContent this[int number] => timelines[catalog.Numbered(number).Number - 1];

    public static async Task<ArchiveContent> ReadAsync(ArchiveObjects objects, CancellationToken token)
    {
        Catalog catalog = await Catalog.ReadAsync(objects, token).ConfigureAwait(false);
        await catalog.CheckIsCompleteAsync(token).ConfigureAwait(false);
        List<TimelineContent> timelines = [];
        foreach (TimelineRecord timeline in catalog.Timelines)
        {
            TimelineContent? source = timelines.Find(earlier => earlier.Number == timeline.Source?.Timeline);
            timelines.Add(await TimelineScan.RunAsync(new(objects, timeline), source, token).ConfigureAwait(false));
        }

        return new ArchiveContent(objects, catalog, timelines);
    }

    /// <summary>The named marks that can be restored.</summary>
    public static async Task<ArchiveMark[]> MarksAsync(TimelineContent timeline, CancellationToken token) =>
    [
        .. from stored in await timeline.Reader.MarksAsync(token).ConfigureAwait(false)
           group stored.Content by stored.Content.Id into attempts
           let mark = attempts.Last()
           where timeline.BaseOf(mark.Index) is not null
           orderby mark.Index
           select new ArchiveMark(mark.Name, mark.Index, DateTimeOffset.FromUnixTimeMilliseconds(mark.Time)),
    ];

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

        TimelineContent? current = catalog.Current is { } newest ? this[newest.Number] : null;
        string? problem = catalog.Conflict ?? (current is null ? null : ProblemOf(current));
        return new ArchiveStatus(described, [.. Damage.Prepend(problem).OfType<string>()])
        {
            IsHealthy = problem is null && current?.Complete is not null,
            UploadedAt = timelines.Where(t => t.LastChunk > 0).Max(t => (DateTimeOffset?)t.ChangedAt),
        };
    }

    /// <summary>The given timeline, or else the current one and those before it, newest first.</summary>
    public TimelineContent[] Select(int? number) =>
        number is { } given ? [this[given]]
        : catalog.Conflict is { } conflict
            ? throw new ArchiveException(ArchiveFailure.Conflict, $"{conflict} {Restorable}")
        : [.. catalog.History().Select(timeline => this[timeline.Number])];

    /// <summary>Adds to a damaged object's error what can still be restored.</summary>
    /// <param name="damage">The error.</param>
    /// <param name="from">Where the loss begins.</param>
    /// <param name="remedy">What else can be tried.</param>
    public ArchiveException Explain(ArchiveException damage, string from, string remedy = "") => new(
        damage.Failure,
        $"{damage.Message} {Restorable} That excludes the time from {from} to the next base.{remedy} If the cluster "
        + "still runs, upload a new one: harmony archive base.",
        damage);

    /// <summary>The error for a target that is not there, with the damage that may be the cause.</summary>
    public ArchiveException Failure(string text) => new(
        timelines.SelectMany(t => t.Reader.Problems).FirstOrDefault()?.Failure ?? ArchiveFailure.NotRestorable,
        string.Join(' ', [text, .. Damage.Take(5), Restorable]));

    private static ArchiveRange[] RangesOf(TimelineContent timeline) =>
    [
        .. from range in timeline.Spans
           select new ArchiveRange(range.Base.Point.At, range.LastPoint.At, range.Base.Point.Index, range.LastIndex),
    ];

    private string? ProblemOf(TimelineContent current)
    {
        if (current.IsWholeThrough(current.LastChunk))
        {
            return current.Ranges[^1].EndsUndated ? UndatedProblem : null;
        }

        bool awaitsFirstBase = timelines.All(timeline => timeline.NewestBaseIndex == 0);
        string finding = current.Complete is null
            ? $"The newest writes cannot be restored: timeline {current.Number} has no base with an unbroken log."
            : $"The newest base of timeline {current.Number} is damaged.";
        return awaitsFirstBase ? null : $"{finding} If its cluster runs, upload a new base: harmony archive base.";
    }
}
