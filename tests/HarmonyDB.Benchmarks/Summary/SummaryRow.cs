using System.Globalization;

namespace HarmonyDB.Benchmarks.Summary;

/// <summary>A row of the table under "Summary" on the performance page.</summary>
/// <param name="Peer">Empty if it is that of the row above.</param>
/// <param name="Load">What was measured.</param>
/// <param name="Ratios">On sockets, on DotNetty, and on sockets with TLS. Null where it was not measured.</param>
internal sealed record SummaryRow(string Peer, string Load, decimal?[] Ratios)
{
    /// <exception cref="InvalidOperationException">The page has no such table, or a row is malformed.</exception>
    public static SummaryRow[] Read(string page)
    {
        SummaryRow[] rows =
        [
            .. File.ReadLines(page)
                .SkipWhile(line => line != "## Summary")
                .SkipWhile(line => !line.StartsWith('|'))
                .TakeWhile(line => line.StartsWith('|'))
                .Skip(2)
                .Select(Parse),
        ];
        return rows.Length > 0 ? rows : throw new InvalidOperationException($"Found no summary table in {page}.");
    }

    private static SummaryRow Parse(string line) =>
        line.Split('|', StringSplitOptions.TrimEntries) is [_, var peer, var load, .. var ratios, _]
            && ratios.Length == 3
            ? new SummaryRow(peer, load, Array.ConvertAll(ratios, ParseRatio))
            : throw new InvalidOperationException($"This row does not have five cells: {line}");

    // A decimal keeps the digits as they were written.
    private static decimal? ParseRatio(string cell) => cell switch
    {
        "" => null,
        _ when decimal.TryParse(cell, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal ratio)
            && ratio > 0 => ratio,
        _ => throw new InvalidOperationException($"'{cell}' is no ratio."),
    };
}
