using HarmonyDB.Keyspace;

namespace HarmonyDB.Housekeeping;

/// <summary>
/// Compares the state hashes that members report for the newest check. The reports come from the log, so every member
/// reads the same ones and judges itself without trusting another's verdict. Pure.
/// </summary>
internal sealed class HashComparison
{
    private readonly Dictionary<ulong, StateSummary> _reports = [];
    private ulong _index;
    private StateSummary? _own;

    /// <summary>This node's report for a check that it has not reported yet; null if there is none.</summary>
    /// <param name="reports">The reports in applied entries, in order.</param>
    public StateHashReport? Take(IReadOnlyList<StateHashReport> reports)
    {
        StateHashReport? toReport = null;
        foreach (StateHashReport report in reports)
        {
            if (report.Member == 0)
            {
                // A newer check supersedes an incomplete older one, whose reports might never arrive.
                _reports.Clear();
                _index = report.Index;
                _own = report.Content;
                toReport = report;
            }
            else if (report.Index == _index)
            {
                _reports[report.Member] = report.Content;
            }
        }

        return toReport;
    }

    /// <summary>Judges this node's own state.</summary>
    /// <param name="voters">Ids of the members that vote.</param>
    /// <param name="finding">What was found, as a sentence; empty while nothing is wrong.</param>
    public HashVerdict Judge(IReadOnlyCollection<ulong> voters, out string finding)
    {
        finding = "";
        var reported =
            voters.Where(_reports.ContainsKey).GroupBy(v => _reports[v]).OrderByDescending(g => g.Count()).ToList();
        if (_own is not { } own || reported.Count == 0)
        {
            return HashVerdict.NothingWrong;
        }

        int quorum = (voters.Count / 2) + 1;
        StateSummary most = reported[0].Key;
        if (reported[0].Count() >= quorum)
        {
            if (own == most)
            {
                return HashVerdict.NothingWrong;
            }

            finding =
                $"After entry {_index} the state here is {own}, and {most} on {reported[0].Count()} of "
                + $"{voters.Count} voters.";
            return HashVerdict.Diverged;
        }

        if (reported.Sum(g => g.Count()) < voters.Count)
        {
            return HashVerdict.NothingWrong;
        }

        finding =
            $"After entry {_index} no state is that of a majority: "
            + $"{string.Join("; ", reported.Select(g => $"{g.Key} on {string.Join(", ", g.Select(v => $"{v:x}"))}"))}.";
        return HashVerdict.NoMajority;
    }
}

/// <summary>A member's verdict on its own state.</summary>
internal enum HashVerdict
{
    /// <summary>It matches the majority, or the result is not known yet.</summary>
    NothingWrong,

    /// <summary>A majority agrees, and this member differs.</summary>
    Diverged,

    /// <summary>All have reported and no state has a majority, so the correct one is unknown.</summary>
    NoMajority,
}
