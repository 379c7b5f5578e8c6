using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Checks what a watcher received against the actual history. The six guarantees of etcd's watches: <em>ordered</em>,
/// by revision; <em>unique</em>, no event twice; <em>reliable</em>, none left out; <em>atomic</em>, a revision comes
/// whole; <em>resumable</em>, a watch that begins after the last revision of another continues where it ended;
/// <em>bookmarkable</em>, after a progress notification for a revision nothing up to it is still to come. And each
/// event is as it was.
/// </summary>
internal static class WatchChecker
{
    /// <summary>Checks a watcher.</summary>
    /// <param name="history">What happened.</param>
    /// <param name="watch">What it received.</param>
    /// <param name="until">The revision up to which it must have received everything by now.</param>
    /// <returns>
    /// What is wrong, each with the guarantee that is broken; at most one of each, as one fault may show many times.
    /// </returns>
    public static IReadOnlyList<string> Check(RevisionHistory history, WatchRecord watch, long until)
    {
        var problems = new Dictionary<string, string>();
        void Report(string guarantee, string what) =>
            problems.TryAdd(guarantee, $"watch {watch.Name} of {watch.Range}: not {guarantee}: {what}");

        if (watch.Complaint is { } complaint)
        {
            Report("resumable", complaint);
        }

        CheckOrder(watch, Report);
        CheckContent(history, watch, Report);
        if (watch.StartRevision > 0)
        {
            CheckMissing(history, watch, until, Report);
        }

        return [.. problems.Values];
    }

    /// <summary>
    /// Checks a watch that a compaction canceled. That is allowed for a watcher that is catching up or was
    /// disconnected, but not for one that was receiving live events without any fault, however close to the newest
    /// revision the compaction was.
    /// </summary>
    /// <param name="watch">What it received.</param>
    /// <param name="calm">When nothing was done to the cluster.</param>
    /// <returns>What is wrong; null for nothing.</returns>
    public static string? CheckLoss(WatchRecord watch, IReadOnlyList<(long Begin, long End)> calm) =>
        watch.Lost is not { } lost ? null
        : watch.NextRevision >= lost.Oldest ? string.Create(
            CultureInfo.InvariantCulture,
            $"watch {watch.Name} of {watch.Range}: it was canceled as compacted to {lost.Oldest}, "
                + $"and wants revision {watch.NextRevision}")
        : calm.Any(c => c.Begin <= lost.ToldAt && lost.At <= c.End) ? string.Create(
            CultureInfo.InvariantCulture,
            $"watch {watch.Name} of {watch.Range}: it kept up to revision {watch.NextRevision - 1}, "
                + $"and lost its place to a compaction to {lost.Oldest}")
        : null;

    private static void CheckOrder(WatchRecord watch, Action<string, string> report)
    {
        var told = new HashSet<(string Key, long Revision)>();
        long last = 0;
        var bookmark = watch.StartRevision - 1;
        var connection = 0;
        foreach (var delivery in watch.Deliveries)
        {
            var lastBefore = last;
            foreach (var happened in delivery.Events)
            {
                var isNew = told.Add((happened.Key, happened.Revision));
                if (!isNew)
                {
                    report(
                        delivery.Connection == connection || connection == 0 ? "unique" : "resumable",
                        $"{happened} came twice");
                }
                else if (happened.Revision < last)
                {
                    report(
                        "ordered",
                        string.Create(CultureInfo.InvariantCulture, $"{happened} came after revision {last}"));
                }
                else if (happened.Revision == lastBefore)
                {
                    report("atomic", $"{happened} came apart from the rest of its revision");
                }

                if (isNew && happened.Revision <= bookmark)
                {
                    report("bookmarkable", string.Create(
                        CultureInfo.InvariantCulture,
                        $"{happened} came after it was said to be at revision {bookmark}"));
                }

                last = Math.Max(last, happened.Revision);
            }

            bookmark = delivery.IsProgress ? Math.Max(bookmark, delivery.Revision) : bookmark;
            connection = delivery.Connection;
        }
    }

    private static void CheckContent(RevisionHistory history, WatchRecord watch, Action<string, string> report)
    {
        foreach (var told in watch.Deliveries.SelectMany(d => d.Events))
        {
            var real = told.Revision > RevisionHistory.Empty && told.Revision <= history.Last
                ? history.At(told.Revision).FirstOrDefault(e => e.Key == told.Key)
                : null;
            if (real is null || told != (watch.WithPrevious ? real : real with { Previous = null }))
            {
                report(
                    "true",
                    $"{told} (before it {told.Previous?.ToString() ?? "nothing"}) was {real?.ToString() ?? "never"} "
                        + $"(before it {real?.Previous?.ToString() ?? "nothing"})");
            }
            else if (!watch.Range.Contains(told.Key))
            {
                report("true", $"{told} is of a key that is not watched");
            }
        }
    }

    // Attributes a gap to what skipped it: a progress notification, another connection, or the same one.
    private static void CheckMissing(
        RevisionHistory history, WatchRecord watch, long until, Action<string, string> report)
    {
        var next = watch.StartRevision;
        var connection = 1;
        foreach (var delivery in watch.Deliveries)
        {
            var told = delivery.Events.Select(e => (e.Key, e.Revision)).ToHashSet();
            var reached = delivery.IsProgress ? delivery.Revision : delivery.Events[^1].Revision;
            for (; next <= Math.Min(reached, history.Last); next++)
            {
                if (history.At(next).FirstOrDefault(
                    e => watch.Range.Contains(e.Key) && !told.Contains((e.Key, e.Revision))) is { } missing)
                {
                    var isPart = told.Any(t => t.Revision == missing.Revision);
                    report(
                        isPart ? "atomic"
                            : delivery.IsProgress ? "bookmarkable"
                            : delivery.Connection != connection ? "resumable"
                            : "reliable",
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{missing} was left out, and it went on to revision {reached}"));
                }
            }

            connection = delivery.Connection;
        }

        for (; next <= Math.Min(until, history.Last); next++)
        {
            if (history.At(next).FirstOrDefault(e => watch.Range.Contains(e.Key)) is { } missing)
            {
                report("reliable", $"{missing} never came");
            }
        }
    }
}
