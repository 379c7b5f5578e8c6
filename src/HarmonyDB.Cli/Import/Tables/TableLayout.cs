using System.Globalization;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Where a table's data begins, and which of its fields are the key and the value.</summary>
/// <param name="Header">The header row, if there is one. It and the rows above it are not data.</param>
/// <param name="KeyField">The index of the key's field.</param>
/// <param name="ValueField">The index of the value's field; null for the whole row.</param>
internal sealed record TableLayout(Row? Header, int KeyField, int? ValueField)
{
    private const int MaxNamesShown = 20;

    /// <summary>Whether the table looks like the CSV of <c>harmony export</c>.</summary>
    public bool IsExport { get; private init; }

    /// <exception cref="CommandException">A named field is missing from the header, or is there twice.</exception>
    public static TableLayout Detect(TableSample sample, ImportOptions options, ImportWarnings warnings)
    {
        string[] names = Names(sample, options);
        Row? first = sample.Rows.ElementAtOrDefault(sample.TitleRows);
        if (first is null)
        {
            return new TableLayout(null, 0, null);
        }

        // As harmony export writes it.
        if (options is { KeyField: null, ValueField: null, HasHeader: false }
            && sample.Rows[0].Names.SequenceEqual(["key", "value"], StringComparer.OrdinalIgnoreCase))
        {
            return new TableLayout(sample.Rows[0], 0, 1) { IsExport = true };
        }

        Row? header = null;
        if (options.HasHeader || names.Length > 0)
        {
            header = sample.Rows.FirstOrDefault(row => names.Length > 0 && names.All(n => Find(row, n).Length > 0));
            header ??= first;
            if (header != sample.Rows[0])
            {
                warnings.Add($"line {header.LineNumber} is the header; the lines above it are skipped");
            }
        }

        if (!options.TakesAllRows)
        {
            RowChecks.CheckBeginning(sample, header);
        }

        return new TableLayout(
            header,
            options.KeyField is { } key ? IndexOf(key) : 0,
            options.ValueField is { } value ? IndexOf(value) : null);

        int IndexOf(string field)
        {
            if (names.Contains(field))
            {
                return Index(header!, field);
            }

            int index = Number(field)!.Value - 1;
            if (header is not null && Find(header, field) is [int other] && other != index)
            {
                warnings.Add(
                    $"{field} is read as the number of a field; the field named {field} has number {other + 1}");
            }

            return index;
        }
    }

    /// <summary>Whether a reading has the fields that the options give by name or by number.</summary>
    public static bool HasFields(TableSample sample, ImportOptions options)
    {
        string[] names = Names(sample, options);
        return sample.Rows.Any(row => Given(options).All(field =>
            names.Contains(field) ? Find(row, field).Length > 0 : Number(field) <= row.Fields.Length));
    }

    /// <summary>The number that a field option gives; null if it gives a name.</summary>
    public static int? Number(string field) =>
        int.TryParse(field, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number)
            ? number
            : null;

    private static IEnumerable<string> Given(ImportOptions options) =>
        new[] { options.KeyField, options.ValueField }.OfType<string>();

    // A number is a name, such as a year, if no row has that many fields and the header has it.
    private static string[] Names(TableSample sample, ImportOptions options) =>
    [
        .. Given(options).Where(field => Number(field) is not int number
            || (sample.Rows.All(row => row.Fields.Length < number)
                && sample.Rows.Take(sample.TitleRows + 1).Any(row => Find(row, field).Length > 0))),
    ];

    private static int Index(Row header, string field)
    {
        int[] found = Find(header, field);
        if (found is [int index])
        {
            return index;
        }

        string names = string.Join(", ", header.Names.Take(MaxNamesShown).Select(ByteText.Excerpt));
        throw new CommandException(
            ExitCode.Usage,
            $"the header in line {header.LineNumber} has {(found is [] ? "no" : "more than one")} field '{field}'",
            $"give the field's number, or one of: {names}");
    }

    // An exact match is preferred to one that ignores case.
    private static int[] Find(Row row, string name)
    {
        string[] names = row.Names;
        var comparer = names.Contains(name.Trim()) ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase;
        return [.. Enumerable.Range(0, names.Length).Where(i => comparer.Equals(names[i], name.Trim()))];
    }
}
