using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Checks the clients' responses against the actual history. Strict serializability: the revisions are one order of all
/// writes, and every response must be that of its position in this order, which must respect the times of the calls. As
/// the servers report the positions, nothing has to be searched for, and the whole key space is judged at once,
/// transactions on several keys included. A history that has an order but not the one the servers named is a violation
/// too: of what their revisions mean.
/// </summary>
/// <param name="history">What happened.</param>
/// <param name="calls">The clients' requests and responses.</param>
internal sealed class CallChecker(RevisionHistory history, IReadOnlyList<RecordedCall> calls)
{
    private readonly Dictionary<long, long> _revisionOf = [];
    private readonly List<string> _problems = [];

    /// <summary>Revisions at which the keys of leases vanished without a call, by lease.</summary>
    public Dictionary<long, long> LeaseEnds { get; } = [];

    /// <summary>How many reads were compared with what was there.</summary>
    public int ReadsCompared { get; private set; }

    /// <summary>The revision that a call created, regardless of its response; 0 for none.</summary>
    public long RevisionOf(RecordedCall call) => _revisionOf.GetValueOrDefault(call.Id);

    /// <summary>Checks everything.</summary>
    /// <returns>What is wrong; empty if all is well.</returns>
    public IReadOnlyList<string> Check()
    {
        var looks = calls.Where(c => c.Outcome == CallOutcome.Answered)
            .GroupBy(PlaceOf)
            .ToDictionary(g => g.Key, g => g.ToList());
        var state = new KeyState();
        Look(looks, RevisionHistory.Empty, state);
        for (var revision = RevisionHistory.Empty + 1; revision <= history.Last; revision++)
        {
            Explain(revision, state);
            foreach (var told in history.At(revision))
            {
                state.Apply(told);
            }

            Look(looks, revision, state);
        }

        foreach (var (place, lost) in looks.Where(l => l.Key > history.Last || l.Key < RevisionHistory.Empty))
        {
            _problems.AddRange(
                lost.Select(c => string.Create(CultureInfo.InvariantCulture, $"revision {place} never was: {c}")));
        }

        foreach (var call in calls.Where(c => c.Wrote && RevisionOf(c) != c.Revision))
        {
            _problems.Add($"acknowledged, but lost or at revision {RevisionOf(call)}: {call}");
        }

        CheckTimes();
        CheckFuture();
        return _problems;
    }

    // The revision whose state a call observed: for a write, the one just before it.
    private static long PlaceOf(RecordedCall call) =>
        call.Wrote ? call.Revision - 1 : call.AsOf != RecordedCall.Newest ? call.AsOf : call.Revision;

    private static bool Hold(RecordedCall call, KeyState state) =>
        call.Conditions.All(c => (state.Find(c.Key)?.ModRevision ?? 0) == c.ModRevision);

    private void Look(Dictionary<long, List<RecordedCall>> looks, long revision, KeyState state)
    {
        foreach (var call in looks.GetValueOrDefault(revision, []))
        {
            if (Hold(call, state) != call.Succeeded)
            {
                _problems.Add(string.Create(
                    CultureInfo.InvariantCulture,
                    $"at revision {revision} the comparisons are not as it says: {call}"));
            }

            if (call.Reads is { } range)
            {
                ReadsCompared++;
                if (!state.In(range).SequenceEqual(call.Seen))
                {
                    _problems.Add(string.Create(
                        CultureInfo.InvariantCulture,
                        $"at revision {revision} there was [{string.Join(", ", state.In(range))}], "
                            + $"not what was seen: {call}"));
                }
            }
        }
    }

    // The origin of a revision: one call, all of whose effects it has; or the end of a lease, which takes all its keys.
    private void Explain(long revision, KeyState before)
    {
        var events = history.At(revision);
        var authors = events.Where(e => !e.IsDelete).Select(e => CallValue.CallOf(e.Current.Value)).Distinct().ToList();
        if (authors.Count == 0)
        {
            ExplainByLease(revision, events, before);
            return;
        }

        if (authors.Count > 1 || authors[0] < 1 || authors[0] > calls.Count)
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"revision {revision} has no call that made it: {string.Join(", ", events)}"));
            return;
        }

        var call = calls[(int)authors[0] - 1];
        if (!_revisionOf.TryAdd(call.Id, revision))
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"happened twice, at revisions {RevisionOf(call)} and {revision}: {call}"));
        }

        var expected = call.Puts.Select(p => (p.Key, p.Value, p.Lease))
            .Concat(call.Deletes.Where(d => before.Find(d) is not null).Select(d => (Key: d, Value: "", Lease: 0L)))
            .Order();
        if (!events.Select(e => (e.Key, e.Current.Value, e.Current.Lease)).Order().SequenceEqual(expected))
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"revision {revision} has other effects, {string.Join(", ", events)}: {call}"));
        }

        if (call.Puts.Any(p => LeaseEnds.ContainsKey(p.Lease)))
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture, $"revision {revision} has keys of a lease that had ended: {call}"));
        }

        if (!Hold(call, before) || call.Outcome == CallOutcome.Refused
            || (call.Outcome == CallOutcome.Answered && !call.Wrote))
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture, $"happened at revision {revision} and must not have: {call}"));
        }
    }

    private void ExplainByLease(long revision, IReadOnlyList<KeyEvent> events, KeyState before)
    {
        var lease = events[0].Previous?.Lease ?? 0;
        if (lease == 0
            || !before.OfLease(lease)
                .Order(StringComparer.Ordinal)
                .SequenceEqual(events.Select(e => e.Key).Order(StringComparer.Ordinal)))
        {
            _problems.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"revision {revision} is not all keys of a lease, and no call made it: {string.Join(", ", events)}"));
        }

        LeaseEnds[lease] = revision;
    }

    // Whatever ended before a call began comes before it in the order. Two writes never share a place; reads may share
    // that of a write before them.
    private void CheckTimes()
    {
        var placed = calls.Select(c => (Call: c, Revision: c.IsLinearizable ? c.Revision : RevisionOf(c)))
            .Where(c => c.Revision > 0)
            .ToList();
        var ended = new Queue<(RecordedCall Call, long Revision)>(
            placed.Where(c => c.Call.IsLinearizable).OrderBy(c => c.Call.End));
        (RecordedCall? Call, long Revision) latest = default;
        foreach (var (call, revision) in placed.OrderBy(c => c.Call.Begin))
        {
            while (ended.TryPeek(out var first) && first.Call.End < call.Begin)
            {
                latest = first.Revision > latest.Revision ? first : latest;
                ended.Dequeue();
            }

            if (revision < latest.Revision || (revision == latest.Revision && RevisionOf(call) == revision))
            {
                _problems.Add(
                    $"before it began there was an answer from a later place: {call}; that answer: {latest.Call}");
            }
        }
    }

    // No call, not even a serializable read, may observe a write that had not begun.
    private void CheckFuture()
    {
        var beginOf = _revisionOf.ToDictionary(r => r.Value, r => calls[(int)r.Key - 1].Begin);
        var latest = new long[history.Last + 1];
        for (var revision = RevisionHistory.Empty + 1; revision <= history.Last; revision++)
        {
            latest[revision] = Math.Max(latest[revision - 1], beginOf.GetValueOrDefault(revision));
        }

        foreach (var call in calls.Where(c => c.Outcome == CallOutcome.Answered && c.Revision <= history.Last))
        {
            if (latest[call.Revision] > call.End || call.AsOf > call.Revision)
            {
                _problems.Add($"it was told of what had not begun: {call}");
            }
        }
    }
}
