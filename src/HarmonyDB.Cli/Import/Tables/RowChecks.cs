using System.Globalization;
using System.Text;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Refuses rows that may be no data: titles, headers and totals.</summary>
internal static class RowChecks
{
    private static readonly HashSet<string> CommonHeadings = new(StringComparer.OrdinalIgnoreCase)
    {
        "key", "id", "name", "code", "value", "email", "description", "date", "type",
    };

    private static readonly HashSet<string> TotalLabels = new(StringComparer.OrdinalIgnoreCase)
    {
        "total", "totals", "grand total", "sum", "summe", "gesamt", "gesamtergebnis", "summa", "somme", "suma",
        "totale", "totaal", "total général", "total general", "razem", "итого", "合計", "合计", "总计",
    };

    /// <summary>Checks the first row that would be data.</summary>
    /// <exception cref="CommandException">It may be a header or a title.</exception>
    public static void CheckBeginning(TableSample sample, Row? header)
    {
        if (header is not null)
        {
            Row[] rows = [.. sample.Rows.Where(row => row.LineNumber > header.LineNumber)];
            if (rows is [var second, .. var rest] && ContinuesHeader(header, second, rest))
            {
                throw Refusal(second, "looks like a second row of the header", $"--skip-line {second.LineNumber}");
            }

            return;
        }

        Row first = sample.Rows[sample.TitleRows];
        Row[] below = [.. sample.Rows.Skip(sample.TitleRows + 1)];
        if (below.Length > 0 && IsPlainText(first) && (HeadingsOf(first) > 0 || IsAboveNumbers(first, below)))
        {
            throw Refusal(first, "looks like a header", "--header");
        }

        if (sample.TitleRows > 0)
        {
            Row title = sample.Rows[0];
            throw Refusal(title, "has fewer fields than the table, like a title", $"--skip-line {title.LineNumber}");
        }
    }

    /// <summary>Passes rows on. One that may be the totals waits until another one follows.</summary>
    /// <exception cref="CommandException">The last one looks like the totals of the others.</exception>
    public static IEnumerable<Row> CheckEnd(IEnumerable<Row> rows)
    {
        Row? held = null;
        foreach ((int index, Row row) in rows.Index())
        {
            if (held is not null)
            {
                yield return held;
            }

            held = index > 0 && LooksLikeTotals(row) ? row : null;
            if (held is null)
            {
                yield return row;
            }
        }

        if (held is not null)
        {
            throw Refusal(held, "looks like a row of totals", $"--skip-line {held.LineNumber}");
        }
    }

    private static CommandException Refusal(Row row, string problem, string flag) => new(
        ExitCode.Usage, $"line {row.LineNumber} {problem}", $"{flag} to leave it out, or --all-rows if it is data");

    // Below a header, one sign alone is more likely to be data, such as "n/a" for a number. So it takes two.
    private static bool ContinuesHeader(Row header, Row row, Row[] below)
    {
        if (below is [] || !IsPlainText(row))
        {
            return false;
        }

        bool hasMergedCells = header.Names.Contains("");
        bool hasUnits = row.Names.Any(name => name is "" or "-" or ['(' or '[', ..]);
        int signs = HeadingsOf(row) + (IsAboveNumbers(row, below) ? 1 : 0);
        return signs > (hasMergedCells || hasUnits ? 0 : 1);
    }

    private static bool LooksLikeTotals(Row row) =>
        Array.Find(row.Fields, field => field.Length > 0) is { Length: < 32 } label
        && TotalLabels.Contains(Encoding.UTF8.GetString(label).Trim(' ', ':'))
        && row.Text.AsSpan().ContainsAnyInRange((byte)'0', (byte)'9');

    private static bool IsPlainText(Row row) =>
        !row.HasBadQuotes && !row.Fields.Any(IsNumber) && !row.Text.AsSpan().ContainsAny("\r\n"u8);

    private static int HeadingsOf(Row row) => row.Names.Count(CommonHeadings.Contains);

    private static bool IsAboveNumbers(Row row, Row[] below) => row.Names.Index().Any(field => field.Item.Length > 0
        && below.All(other => field.Index < other.Fields.Length && IsNumber(other.Fields[field.Index])));

    private static bool IsNumber(byte[] field) =>
        double.TryParse(Encoding.UTF8.GetString(field), NumberStyles.Number, CultureInfo.InvariantCulture, out _);
}
