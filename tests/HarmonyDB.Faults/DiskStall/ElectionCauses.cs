using System.Globalization;
using System.Text.RegularExpressions;
using HarmonyDB.Faults.LateTicks;

namespace HarmonyDB.Faults.DiskStall;

/// <summary>Separates the elections that a late timer on any node explains from the unexplained ones.</summary>
internal static partial class ElectionCauses
{
    // Two of the longest election timeouts: one until a leader is missed, one for an election without a winner.
    private static readonly TimeSpan Before = TimeSpan.FromMilliseconds(1200);

    /// <summary>Counts the terms whose campaign no late timer explains.</summary>
    /// <param name="lines">What all nodes printed, in any order.</param>
    /// <param name="firstTerm">The term that elections are counted from.</param>
    /// <param name="lastTerm">The last term.</param>
    /// <param name="stall">
    /// For how long a disk stalled. A timer that was late for half of that or more explains nothing, unless its thread
    /// waited for a processor: the actor waited for the disk.
    /// </param>
    public static int CountUnexplained(IEnumerable<string> lines, long firstTerm, long lastTerm, TimeSpan stall)
    {
        var terms = new List<(DateTimeOffset At, long Term)>();
        var pauses = new List<(DateTimeOffset Begin, DateTimeOffset End)>();
        foreach (var line in lines)
        {
            if (Timestamp().Match(line) is not { Success: true } stamp)
            {
                continue;
            }

            var at = DateTimeOffset.Parse(stamp.Groups["at"].Value, CultureInfo.InvariantCulture);
            if (Term().Match(line) is { Success: true } term)
            {
                terms.Add((at, long.Parse(term.Groups["term"].Value, CultureInfo.InvariantCulture)));
            }

            pauses.AddRange(LateTick.Read([line])
                .Where(t => t.Late < stall / 2 || t.RunDelay >= t.Late / 2)
                .Select(t => (at - t.Late, at)));
        }

        var unexplained = 0;
        for (var term = firstTerm + 1; term <= lastTerm; term++)
        {
            // A term that no node logged ended before the next logged one.
            var stood =
                terms.Where(t => t.Term >= term).Select(t => t.At).DefaultIfEmpty(DateTimeOffset.MaxValue).Min();
            unexplained += pauses.Any(p => p.Begin <= stood && p.End >= stood - Before) ? 0 : 1;
        }

        return unexplained;
    }

    [GeneratedRegex(@"^\[\w+\]\[(?<at>\d[^\]]+)\]")]
    private static partial Regex Timestamp();

    [GeneratedRegex(@"(Follower|Candidate|Leader) in term (?<term>\d+),")]
    private static partial Regex Term();
}
