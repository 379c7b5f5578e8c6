using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Summary;

/// <summary><c>summary</c>: measures all figures of the manual, and writes their tables and the chart.</summary>
/// <param name="root">The repository.</param>
internal sealed class SummaryBenchmark(string root)
{
    public const string Verb = "summary";

    private readonly string _outputs = Path.Combine(root, "artifacts", "summary");
    private readonly string _page = Path.Combine(root, "docs", "reference", "performance.md");

    /// <param name="only">The runs to measure, while the others keep their results; none for all.</param>
    /// <param name="resumes">Whether to skip the runs that have a result.</param>
    /// <param name="token">Ends it after the current run.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(string[] only, bool resumes, CancellationToken token)
    {
        if (only.Except(SummaryRun.All.Select(run => run.Name)).FirstOrDefault() is { } unknown)
        {
            throw new FormatException($"'--only {unknown}': the runs are {NamesOf(SummaryRun.All)}.");
        }

        if (!File.Exists(_page))
        {
            throw new InvalidOperationException($"{_page} does not exist. Run {Verb} in the repository's root.");
        }

        Directory.CreateDirectory(_outputs);
        SummaryRun[] due =
        [
            .. SummaryRun.All.Where(run => (only is [] || only.Contains(run.Name)) && !(resumes && HasResult(run))),
        ];

        // Otherwise a resumed measurement would take the results of the one before for its own.
        Array.ForEach(due, run => File.Delete(ResultOf(run)));
        foreach ((int i, SummaryRun run) in due.Index().TakeWhile(_ => !token.IsCancellationRequested))
        {
            Console.WriteLine($"== {i + 1} of {due.Length}, {run.Name}: {run.Command}");
            await MeasureAsync(run, token);
        }

        if (SummaryRun.All.Where(run => !HasResult(run)).ToArray() is [_, ..] missing)
        {
            Console.Error.WriteLine($"No page was written. '{Verb} --resume' measures the rest: {NamesOf(missing)}.");
            return 1;
        }

        WritePages();
        return 0;
    }

    private static string NamesOf(IEnumerable<SummaryRun> runs) => string.Join(", ", runs.Select(run => run.Name));

    // A result of another release, machine or command does not count.
    private static string HeadingOf(SummaryRun run) => $"{Machine.Release}; {Machine.Description}; {run.Command}";

    private string ResultOf(SummaryRun run) => Path.Combine(_outputs, $"{run.Name}.txt");

    private bool HasResult(SummaryRun run) =>
        File.Exists(ResultOf(run)) && File.ReadLines(ResultOf(run)).FirstOrDefault() == HeadingOf(run);

    private async Task MeasureAsync(SummaryRun run, CancellationToken token)
    {
        var clock = Stopwatch.StartNew();
        (long All, long Stolen) before = Machine.CpuTicks();
        (bool succeeded, List<string> output) = await BenchmarkProcess.RunAsync(run.Command.Split(' '));
        succeeded &= !token.IsCancellationRequested;
        Console.WriteLine($"== {run.Name} {(succeeded ? "took" : "FAILED after")} {clock.Elapsed.TotalSeconds:F0} s");
        if (succeeded)
        {
            (long all, long stolen) = Machine.CpuTicks();
            output.Add($"figure {SummaryTables.Steal} {100 * (stolen - before.Stolen) / (all - before.All)} %");
            await File.WriteAllLinesAsync(ResultOf(run), [HeadingOf(run), .. output], CancellationToken.None);
        }
    }

    private void WritePages()
    {
        var tables = new SummaryTables(
            File.ReadAllText(Path.Combine(root, "tests", "HarmonyDB.Benchmarks", "Summary", "tables.md")),
            SummaryRun.All.ToDictionary(
                run => run.Name, run => BenchmarkProcess.FiguresOf(File.ReadLines(ResultOf(run)))));
        (string readme, string chart) =
            (Path.Combine(root, "README.md"), Path.Combine(root, "docs", "images", "performance.svg"));
        File.WriteAllText(_page, tables.Fill(File.ReadAllText(_page)));
        File.WriteAllText(readme, tables.Fill(File.ReadAllText(readme)));
        File.WriteAllLines(chart, SummaryChart.Draw(SummaryRow.Read(_page)));
        Console.WriteLine($"Wrote {_page}, {readme} and {chart}.");
    }
}
