using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Benchmarks.Summary;

/// <summary>The blocks of <c>tables.md</c>, with measured figures in place of their names.</summary>
internal sealed partial class SummaryTables
{
    /// <summary>A figure of every run: its steal time, in percent.</summary>
    public const string Steal = "steal";

    private readonly Dictionary<string, Dictionary<string, double>> _runs;
    private readonly Dictionary<string, string> _blocks;

    /// <exception cref="InvalidOperationException">A figure was not measured.</exception>
    public SummaryTables(string template, Dictionary<string, Dictionary<string, double>> runs)
    {
        _runs = runs;
        _blocks = Block().Matches(template).ToDictionary(
            block => block.Groups[1].Value,
            block => Placeholder().Replace(block.Value, placeholder => TextOf(placeholder.Groups[1].Value)));
    }

    /// <summary>Replaces each block of a page, and keeps the text around it.</summary>
    public string Fill(string page) => Block().Replace(
        page,
        block => _blocks.GetValueOrDefault(block.Groups[1].Value)
            ?? throw new InvalidOperationException($"tables.md has no block '{block.Groups[1].Value}'."));

    [GeneratedRegex(@"<!-- measured: (\S+) -->.*?<!-- end -->", RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"\{(.+?)\}")]
    private static partial Regex Placeholder();

    private static string TwoDigits(double value)
    {
        string[] rounded = value.ToString("E1", CultureInfo.InvariantCulture).Split('E');
        int exponent = int.Parse(rounded[1], CultureInfo.InvariantCulture);
        return (double.Parse(rounded[0], CultureInfo.InvariantCulture) * Math.Pow(10, exponent))
            .ToString($"N{Math.Max(0, 1 - exponent)}", CultureInfo.InvariantCulture);
    }

    private string TextOf(string placeholder) => placeholder.Split(' ') switch
    {
        ["release"] => Machine.Release,
        ["machine"] => Machine.Description,
        [Steal] => $"{_runs.Values.Max(run => run[Steal])}",
        [var run, var figure] => TwoDigits(ValueOf(run, figure)),
        [var run, var figure, "inverse"] => TwoDigits(1 / ValueOf(run, figure)),
        [var run, var figure, "whole"] => ValueOf(run, figure).ToString("N0", CultureInfo.InvariantCulture),
        _ => throw new InvalidOperationException($"tables.md: '{placeholder}' does not name a run and a figure."),
    };

    private double ValueOf(string run, string figure) =>
        _runs.TryGetValue(run, out Dictionary<string, double>? figures) && figures.TryGetValue(figure, out double value)
            ? value
            : throw new InvalidOperationException(
                $"The run {run} has no figure {figure}. If its peer is missing, install it and use '--only {run}'.");
}
