using System.Globalization;
using System.Text;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Refuses rows that may be no data: titles, headers and totals.</summary>
internal static class RowChecks
{
    private const int MaxFooterRows = 20;
    private const int MaxLabelBytes = 48;

    // A spreadsheet's errors, such as #DIV/0!, count too.
    private static readonly HashSet<string> MissingNumbers =
        new(["", "-", "?", "n/a", "na", "null", "none"], StringComparer.OrdinalIgnoreCase);

    private static readonly HashSet<string> SubtotalLabels =
        new(["subtotal", "sub-total", "zwischensumme", "sous-total"], StringComparer.OrdinalIgnoreCase);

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
                throw Refusal("looks like a second row of the header", second);
            }

            return;
        }

        Row first = sample.Rows[sample.TitleRows];
        Row[] below = [.. sample.Rows.Skip(sample.TitleRows + 1)];
        if (below.Length > 0 && IsPlainText(first) && HeadingsOf(first) + TextsAboveNumbers(first, below) > 0)
        {
            throw Refusal("looks like a header", first, "--header");
        }

        if (sample.TitleRows > 0)
        {
            throw Refusal("has fewer fields than the table, like a title", [.. sample.Rows.Take(sample.TitleRows)]);
        }
    }

    /// <summary>Passes rows on. One that may be the totals waits until a row follows that is no footer.</summary>
    /// <exception cref="CommandException">One repeats the header, or looks like the totals of others.</exception>
    public static IEnumerable<Row> CheckRest(IEnumerable<Row> rows, Row? header)
    {
        List<Row> held = [];
        foreach ((int index, Row row) in rows.Index())
        {
            if (header is { Fields.Length: > 1 } && row.Text.AsSpan().SequenceEqual(header.Text))
            {
                throw Refusal("repeats the header", row);
            }

            if (held.Count is > 0 and <= MaxFooterRows && row.Width == 1)
            {
                held.Add(row);
                continue;
            }

            foreach (Row data in held)
            {
                yield return data;
            }

            held.Clear();
            string? label = index > 0 ? LabelOf(row) : null;
            if (label is not null && SubtotalLabels.Contains(label))
            {
                throw Refusal("looks like a row of subtotals", row);
            }

            if (label is not null && TotalLabels.Contains(label))
            {
                held.Add(row);
                continue;
            }

            yield return row;
        }

        if (held is [_, ..])
        {
            throw Refusal("looks like a row of totals", [.. held]);
        }
    }

    private static CommandException Refusal(string problem, params Row[] rows) =>
        Refusal(problem, rows[0], string.Join(' ', rows.Select(row => $"--skip-line {row.LineNumber}")));

    private static CommandException Refusal(string problem, Row row, string flags) => new(
        ExitCode.Usage, $"line {row.LineNumber} {problem}", $"{flags} to leave it out, or --all-rows if it is data");

    // Below a header, one sign alone is more likely to be data, such as a word for a number. So it takes two.
    private static bool ContinuesHeader(Row header, Row row, Row[] below)
    {
        if (below is [] || !IsPlainText(row))
        {
            return false;
        }

        bool hasMergedCells = header.Names.Contains("");
        bool hasUnits = row.Names[0] is "" or "-" || row.Names.Any(name => name is ['(' or '[', ..]);
        int aboveNumbers = below.Length > 1 ? TextsAboveNumbers(row, below) : 0;
        return HeadingsOf(row) + aboveNumbers > (hasMergedCells || hasUnits ? 0 : 1);
    }

    // The first text of a row with a number, without a remark in parentheses.
    private static string? LabelOf(Row row) =>
        Array.Find(row.Fields, field => field.Length > 0) is { Length: < MaxLabelBytes } label
        && row.Text.AsSpan().ContainsAnyInRange((byte)'0', (byte)'9')
            ? Encoding.UTF8.GetString(label).Split('(')[0].Trim(' ', ':')
            : null;

    private static bool IsPlainText(Row row) =>
        !row.HasBadQuotes && !row.Fields.Any(IsNumber) && !row.Text.AsSpan().ContainsAny("\r\n"u8);

    private static int HeadingsOf(Row row) => row.Names.Count(CommonHeadings.Contains);

    private static int TextsAboveNumbers(Row row, Row[] below) => row.Names.Index().Count(field =>
        !MissingNumbers.Contains(field.Item) && field.Item is not ['#', _, ..]
        && below.All(other => field.Index < other.Fields.Length && IsNumber(other.Fields[field.Index])));

    private static bool IsNumber(byte[] field) =>
        double.TryParse(Encoding.UTF8.GetString(field), NumberStyles.Number, CultureInfo.InvariantCulture, out _);
}
