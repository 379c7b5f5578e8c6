namespace HarmonyDB.Benchmarks.Cost;

/// <summary>The medians of each kind of write on each build, and their ratios to the first build.</summary>
internal sealed class CostTable(string[] builds)
{
    private static readonly Column[] Columns =
    [
        new("bytes", "bytes", round => round.PerWrite(Counter.Bytes)),
        new("pages", "pages", round => round.PerWrite(Counter.Pages)),
        new("entries", "entries", round => round.PerWrite(Counter.Entries)),
        new("messages", "messages", round => round.PerWrite(Counter.Messages)),
        new("flushes", "flushes", round => round.PerWrite(Counter.LogFlushes) + round.PerWrite(Counter.StoreFlushes)),
        new("cpu-us", "us", round => 1e6 * round.PerWrite(Counter.CpuSeconds)),
        new("rate", "writes/s", round => round.Writes / round.Seconds),
        new("p50-ms", "ms", round => round.MedianMilliseconds),
        new("p99-ms", "ms", round => round.P99Milliseconds),
        new("jit", "%", round => round.Jit.Percent, HasRatio: false),
    ];

    private readonly List<string> _lines = [];
    private readonly List<string> _figures = [];

    private static string Heading => Line("", Columns.Select(column => column.Name), "");

    /// <summary>Adds a kind with each build's rounds, and prints its rows. The last build gives the figures.</summary>
    public void Add(string kind, List<CostRound>[] rounds)
    {
        int printed = _lines.Count;
        foreach ((int build, List<CostRound> own) in rounds.Index())
        {
            AddRow(kind, column => Quantile.Median(own.Select(column.Of)), builds[build]);
            if (build > 0)
            {
                AddRow("  over the first", column => Ratio(column, own, 0.5));
                AddRow("    lower quartile", column => Ratio(column, own, 0.25));
                AddRow("    upper quartile", column => Ratio(column, own, 0.75));
            }
        }

        Console.WriteLine(string.Join('\n', [Heading, .. _lines[printed..]]));
        foreach (Column column in Columns)
        {
            AddFigure($"{kind}-{column.Name}", Quantile.Median(rounds[^1].Select(column.Of)), column.Unit);
            if (rounds.Length > 1)
            {
                AddFigure($"{kind}-{column.Name}-ratio", Ratio(column, rounds[^1], 0.5), "x");
            }
        }

        double Ratio(Column column, List<CostRound> own, double share) => column.HasRatio
            ? Quantile.Of(own.Zip(rounds[0], (round, first) => column.Of(round) / column.Of(first)), share)
            : double.NaN;
    }

    public void Print()
    {
        Console.WriteLine(string.Join('\n', ["", "For one write, over all members:", Heading, .. _lines, ""]));
        _figures.ForEach(Console.WriteLine);
    }

    private static string Line(string name, IEnumerable<string> cells, string build) =>
        $"{name,-19}{string.Concat(cells.Select(cell => $"{cell,9}"))}  {build}".TrimEnd();

    private static string Text(double value) => value switch
    {
        _ when !double.IsFinite(value) => "-",
        0 or >= 1000 => $"{value:F0}",
        >= 10 => $"{value:F1}",
        >= 0.1 => $"{value:F3}",
        _ => $"{value:F5}",
    };

    private void AddRow(string name, Func<Column, double> value, string build = "") =>
        _lines.Add(Line(name, Columns.Select(column => Text(value(column))), build));

    private void AddFigure(string name, double value, string unit)
    {
        if (double.IsFinite(value))
        {
            _figures.Add($"figure {CostBenchmark.Verb}-{name} {Text(value)} {unit}");
        }
    }

    private sealed record Column(string Name, string Unit, Func<CostRound, double> Of, bool HasRatio = true);
}
