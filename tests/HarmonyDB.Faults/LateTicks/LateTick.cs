using System.Globalization;
using System.Text.RegularExpressions;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.LateTicks;

/// <summary>
/// A timer that fired late, as a node logged it: the first thing to check after an unnecessary election.
/// </summary>
/// <param name="Late">By how much.</param>
/// <param name="CollectorPauses">How long the GC had paused the process since the timer last fired.</param>
/// <param name="RunDelay">For how long the thread had waited for a processor since then.</param>
internal sealed partial record LateTick(TimeSpan Late, TimeSpan CollectorPauses, TimeSpan RunDelay)
{
    /// <summary>The late ones in what a node printed, in order.</summary>
    public static IEnumerable<LateTick> Read(IEnumerable<string> lines) => lines
        .Select(line => Notice().Match(line))
        .Where(match => match.Success)
        .Select(match =>
            new LateTick(Milliseconds(match, "late"), Milliseconds(match, "paused"), Milliseconds(match, "waited")));

    /// <summary>Adds what the nodes logged to the figures.</summary>
    public static void AddTo(Figures figures, IEnumerable<NodeProcess> nodes)
    {
        List<LateTick> ticks = [.. nodes.SelectMany(n => Read(File.ReadLines(n.LogFile)))];
        figures.Add("late-ticks", ticks.Count, "ticks");
        figures.Add("late-tick-longest-ms", Longest(ticks, t => t.Late), "ms");
        figures.Add("late-tick-collector-longest-ms", Longest(ticks, t => t.CollectorPauses), "ms");
        figures.Add("late-tick-run-delay-longest-ms", Longest(ticks, t => t.RunDelay), "ms");
    }

    private static double Longest(List<LateTick> ticks, Func<LateTick, TimeSpan> of) =>
        ticks.Select(t => of(t).TotalMilliseconds).DefaultIfEmpty().Max();

    private static TimeSpan Milliseconds(Match match, string group) =>
        TimeSpan.FromMilliseconds(double.Parse(match.Groups[group].Value, CultureInfo.InvariantCulture));

    [GeneratedRegex(@"fired (?<late>\d+) ms late\..* paused for (?<paused>\d+) ms, .* waited (?<waited>\d+) ms")]
    private static partial Regex Notice();
}
