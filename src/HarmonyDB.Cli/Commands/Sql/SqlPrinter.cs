using System.Globalization;
using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>Prints rows as a table, as CSV or as JSON Lines, a page at a time.</summary>
internal sealed class SqlPrinter(Terminal terminal, OutputFormat format)
{
    private const int MaxPageRows = 10_000;
    private const int MaxPageLength = 4 << 20;

    // Beyond this, many readers of JSON would round an integer.
    private const long MaxExactInteger = (1L << 53) - 1;

    private long _escapedCells;

    public void Print(string[] columns, IEnumerable<object?[]> rows)
    {
        _escapedCells = 0;
        HashSet<string> used = [];
        columns = [.. columns.Select(Unique)];
        foreach ((int number, List<object?[]> page) in Pages(rows).Index())
        {
            if (format == OutputFormat.Table)
            {
                terminal.WriteTable(
                    [.. columns.Select((name, i) => Heading(name, page.All(row => row[i] is null or long or double)))],
                    page.Select(row => Array.ConvertAll(row, TextOf)));
                continue;
            }

            IEnumerable<string> lines = format == OutputFormat.Json
                ? page.Select(row => JsonReport.Write(json => Write(json, columns, row)))
                : (number == 0 ? page.Prepend(columns) : page).Select(row => string.Join(',', row.Select(CsvCell)));
            terminal.Write(string.Concat(lines.Select(line => line + '\n')));
        }

        if (_escapedCells > 0)
        {
            terminal.WriteRemark(
                $"warning: {ByteText.Count(_escapedCells, "cell")} escaped for a spreadsheet; -w json is exact");
        }

        // A join has two columns named "key", and JSON would lose one.
        string Unique(string name) =>
            Enumerable.Range(1, columns.Length).Select(i => $"{name}:{i}").Prepend(name).First(used.Add);
    }

    // There is at least one page.
    private static IEnumerable<List<object?[]>> Pages(IEnumerable<object?[]> rows)
    {
        (List<object?[]> page, long length) = ([], 0);
        foreach (object?[] row in rows)
        {
            if (page.Count == MaxPageRows || length > MaxPageLength)
            {
                yield return page;
                page = [];
                length = 0;
            }

            page.Add(row);
            length += row.Sum(value => (value as string)?.Length ?? (value as byte[])?.Length ?? 0L);
        }

        yield return page;
    }

    // The quotes keep a name from being read as the marks of Terminal.WriteTable.
    private static string Heading(string name, bool isNumber) => (isNumber ? ">" : "")
        + ByteText.ForLine(name is ['>', ..] or [.., '?'] or "" ? SqlCatalog.Quote(name) : name);

    private static string TextOf(object? value) => value switch
    {
        null => "NULL",
        byte[] blob => $"x'{Convert.ToHexStringLower(blob)}'",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static void Write(Utf8JsonWriter json, string[] columns, object?[] row)
    {
        foreach ((string name, object? value) in columns.Zip(row))
        {
            json.WritePropertyName(name);
            JsonSerializer.Serialize(json, value switch
            {
                byte[] blob => new { base64 = blob },
                > MaxExactInteger or < -MaxExactInteger or double.PositiveInfinity or double.NegativeInfinity =>
                    TextOf(value),
                _ => value,
            });
        }
    }

    private string CsvCell(object? value)
    {
        if (value is not string text)
        {
            return value is null ? "" : TextOf(value);
        }

        string cell = ByteText.ForSpreadsheet(Encoding.UTF8.GetBytes(text));
        _escapedCells += cell == text ? 0 : 1;
        return SqlCatalog.Quote(cell);
    }
}
