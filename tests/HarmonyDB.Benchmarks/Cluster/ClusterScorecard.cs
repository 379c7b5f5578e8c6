using System.Globalization;
using HarmonyDB.Benchmarks.Bursts;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary><c>cluster</c>: every <see cref="ClusterFigure"/> beside its limit.</summary>
internal static class ClusterScorecard
{
    /// <summary>Runs it.</summary>
    /// <param name="only">The figures that are wanted; none for all.</param>
    /// <param name="options">For each benchmark.</param>
    /// <param name="check">
    /// Whether a limit that is missed, or a figure that could not be measured, is a failure.
    /// </param>
    /// <returns>The exit code.</returns>
    /// <exception cref="FormatException">There is no such figure.</exception>
    public static async Task<int> RunAsync(
        IReadOnlyList<string> only, IEnumerable<KeyValuePair<string, string>> options, bool check)
    {
        if (only.Except(ClusterFigure.All.Select(figure => figure.Name)).FirstOrDefault() is { } unknown)
        {
            throw new FormatException(
                $"'{unknown}' is no figure; "
                + $"there are {string.Join(", ", ClusterFigure.All.Select(figure => figure.Name))}.");
        }

        var wanted = ClusterFigure.All.Where(figure => only.Count == 0 || only.Contains(figure.Name)).ToList();
        var outputs = new List<string>();
        var failed = new List<string>();
        foreach (var verb in wanted.Select(figure => figure.Verb).Distinct())
        {
            Console.WriteLine($"== {verb}");
            string[] part = verb == BurstsBenchmark.Verb ? ["--only", BurstsBenchmark.Generator] : [];
            (bool succeeded, List<string> output) = await BenchmarkProcess.RunAsync(
                [verb, .. part, .. options.SelectMany(option => (string[])[option.Key, option.Value])]);
            outputs.AddRange(output);
            if (!succeeded)
            {
                failed.Add(verb);
            }

            Console.WriteLine();
        }

        Console.WriteLine($"  {"figure",-20} {"limit",10} {"measured",12}");
        Dictionary<string, double> values = BenchmarkProcess.FiguresOf(outputs);
        var isAnyMissed = false;
        foreach (var figure in wanted)
        {
            var isMeasured = values.TryGetValue(figure.Name, out var value);
            var verdict = !isMeasured ? "ABSENT" : figure.IsReached(value) ? "met" : "MISSED";
            isAnyMissed |= verdict != "met";
            var text = isMeasured ? value.ToString(CultureInfo.InvariantCulture) : "";
            Console.WriteLine($"  {figure.Name,-20} {figure.LimitText,10} {text,12}  {verdict,-6}  {figure.Meaning}");
        }

        failed.ForEach(verb => Console.WriteLine($"FAILED: {verb}"));
        return failed.Count > 0 || (check && isAnyMissed) ? 1 : 0;
    }
}
