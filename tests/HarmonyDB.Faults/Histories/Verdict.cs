using System.Diagnostics;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Histories;

/// <summary>Judges a run: checks all responses that clients received against the actual history.</summary>
/// <param name="history">What happened.</param>
/// <param name="calls">The clients' requests and responses.</param>
internal sealed class Verdict(RevisionHistory history, CallHistory calls)
{
    private readonly List<string> _problems = [];
    private readonly CallChecker _calls = new(history, calls.Calls);

    /// <summary>What is wrong.</summary>
    public IReadOnlyList<string> Problems => _problems;

    /// <summary>Events that watchers received.</summary>
    public int WatchEvents { get; private set; }

    /// <summary>Notices of how far a watch is.</summary>
    public int Bookmarks { get; private set; }

    /// <summary>Watches that rightly ended with a compaction.</summary>
    public int LostWatches { get; private set; }

    /// <summary>Leases that ended because they were not renewed.</summary>
    public int LeasesExpired { get; private set; }

    /// <summary>Reads that were compared with what was there.</summary>
    public int ReadsCompared => _calls.ReadsCompared;

    /// <summary>How late the latest lease was that ended in calm.</summary>
    public TimeSpan LatestLease { get; private set; }

    /// <summary>Something is wrong that was found elsewhere.</summary>
    public void Add(string problem) => _problems.Add(problem);

    /// <summary>Judges the calls.</summary>
    public void JudgeCalls()
    {
        _problems.AddRange(history.Problems);
        _problems.AddRange(_calls.Check());
        _problems.AddRange(RegisterProjection.Judge(
            calls.Calls, Enumerable.Range(0, TestKeys.Registers).Select(TestKeys.Register), _calls.RevisionOf));
        _problems.AddRange(calls.Calls
            .Where(c => c.Reads == TestKeys.AllAccounts && c.Seen.Count > 0
                && (c.Seen.Count != TestKeys.Accounts
                    || c.Seen.Sum(s => CallValue.ContentOf(s.Value)) != TestKeys.Accounts * TestKeys.FirstBalance))
            .Select(c => $"money was lost or made: {c}"));
    }

    /// <summary>Judges the watchers.</summary>
    /// <param name="watches">All of them.</param>
    /// <param name="running">The watchers that must have received everything.</param>
    /// <param name="calm">When nothing was done to the cluster.</param>
    public void JudgeWatches(
        IReadOnlyList<WatchRecord> watches,
        IReadOnlySet<WatchRecord> running,
        IReadOnlyList<(long Begin, long End)> calm)
    {
        foreach (var watch in watches)
        {
            _problems.AddRange(WatchChecker.Check(history, watch, running.Contains(watch) ? history.Last : 0));
            if (WatchChecker.CheckLoss(watch, calm) is { } loss)
            {
                _problems.Add(loss);
            }

            LostWatches += watch.Lost is null ? 0 : 1;
            WatchEvents += watch.Deliveries.Sum(d => d.Events.Count(e => e.Revision <= history.Last));
            Bookmarks += watch.Deliveries.Count(d => d.IsProgress);
        }
    }

    /// <summary>Judges the leases. Call <see cref="JudgeCalls"/> before.</summary>
    public void JudgeLeases(IEnumerable<LeaseRecord> leases, IReadOnlyList<(long Begin, long End)> calm)
    {
        var checker = new LeaseChecker(calm);
        foreach (var lease in leases)
        {
            if (checker.Check(lease) is { } problem)
            {
                _problems.Add(problem);
            }

            LeasesExpired += lease is { WasRevoked: false, Gone: not null } ? 1 : 0;
            var keys = calls.Calls.Any(c => c.Wrote && c.Puts.Any(p => p.Lease == lease.Id));
            if (lease.Gone is not null && keys && !_calls.LeaseEnds.ContainsKey(lease.Id))
            {
                _problems.Add($"lease {lease.Id} is gone, its keys are not");
            }
        }

        LatestLease = checker.Latest;
    }

    /// <summary>Writes all that is known into a file, for diagnosis.</summary>
    /// <returns>Its name.</returns>
    public string Save(
        int seed, IEnumerable<string> faults, IEnumerable<WatchRecord> watches, IEnumerable<LeaseRecord> leases)
    {
        var path = Path.Combine(Path.GetTempPath(), $"harmony-histories-{seed}.txt");
        using var file = new StreamWriter(path);
        foreach (var line in _problems.Select(p => $"PROBLEM {p}")
            .Concat(faults.Select(f => $"FAULT {f}"))
            .Concat(Enumerable.Range(2, (int)history.Last - 1)
                .Select(r => $"REVISION {r}: {string.Join(", ", history.At(r))}"))
            .Concat(calls.Calls.Select(c => $"CALL {c}"))
            .Concat(leases.Select(
                l => $"LEASE {l.Id}: {l.TimeToLive.TotalSeconds} s, renewed {l.Renewed}, "
                    + $"let go {l.LetGo}, gone {l.Gone}, revoked {l.WasRevoked}"))
            .Concat(watches.SelectMany(w => w.Deliveries.Select(d =>
                $"WATCH {w.Name} of {w.Range} from {w.StartRevision}, connection {d.Connection}: "
                + $"at {d.Revision}{(d.IsProgress ? " progress" : "")} {string.Join(", ", d.Events)}"))))
        {
            file.WriteLine(line);
        }

        file.WriteLine($"One second is {Stopwatch.Frequency}.");
        return path;
    }

    /// <summary>Adds what was counted.</summary>
    public void AddTo(Figures figures)
    {
        figures.Add("histories-calls", calls.Calls.Count, "calls");
        figures.Add("histories-answered", calls.Calls.Count(c => c.Outcome == CallOutcome.Answered), "calls");
        figures.Add(
            "histories-unknown", calls.Calls.Count(c => c.Outcome == CallOutcome.Unknown && c.MayWrite), "calls");
        figures.Add(
            "histories-transactions",
            calls.Calls.Count(c => c.Outcome == CallOutcome.Answered && c.Conditions.Count > 0),
            "calls");
        figures.Add("histories-reads-compared", ReadsCompared, "reads");
        figures.Add(
            "histories-old-reads",
            calls.Calls.Count(c => c.Outcome == CallOutcome.Answered && c.AsOf != RecordedCall.Newest),
            "reads");
        figures.Add("histories-revisions", history.Last - RevisionHistory.Empty, "revisions");
        figures.Add("watch-events-checked", WatchEvents, "events");
        figures.Add("watch-bookmarks-checked", Bookmarks, "notices");
        figures.Add("watches-compacted", LostWatches, "watches");
        figures.Add("leases-expired", LeasesExpired, "leases");
        figures.Add("lease-late-in-calm-worst", LatestLease.TotalMilliseconds, "ms");
    }
}
