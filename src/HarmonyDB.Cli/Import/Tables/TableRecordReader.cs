using System.Text.Unicode;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Reads keys and values from CSV, TSV and other delimited text.</summary>
/// <param name="input">The text, with its beginning buffered.</param>
/// <param name="options">What the user said about it.</param>
/// <param name="warnings">Receives what may be a mistake.</param>
internal sealed class TableRecordReader(InputBuffer input, ImportOptions options, ImportWarnings warnings)
{
    /// <summary>Reads the records, once.</summary>
    /// <exception cref="CommandException">The table is ambiguous.</exception>
    public IEnumerable<ImportItem> Read()
    {
        TableSample sample = DelimiterDetector.Detect(input.Buffered.ToArray(), input.IsComplete, options, warnings);
        var layout = TableLayout.Detect(sample, options, warnings);
        long lastSkippedLine = layout.Header?.LineNumber ?? 0;

        // People type that header too, but only harmony export quotes every field.
        bool isExact = layout.IsExport && sample.Rows.Skip(1).All(row => row.Text is [(byte)'"', ..]);

        // The last row of an incomplete sample may be cut off inside its quotes.
        foreach (Row row in input.IsComplete ? sample.Rows.Where(row => row.LineNumber > lastSkippedLine) : [])
        {
            CheckQuotes(row, sample, isExact);
        }

        var reader = new RowReader(input, sample.Delimiter, sample.IsCrALineBreak, options.NoQuotes)
        {
            SkipsPadding = layout.Header is { IsPadded: true, Fields.Length: > 1 },
        };
        IEnumerable<Row> rows = reader.Read().Skip(sample.HasSeparatorLine ? 1 : 0)
            .Where(row => row.LineNumber > lastSkippedLine && !options.SkippedLines.Contains(row.LineNumber));
        foreach (Row row in options.TakesAllRows || isExact ? rows : RowChecks.CheckRest(rows, layout.Header))
        {
            CheckQuotes(row, sample, isExact);
            yield return ToItem(row, layout, sample.Width);
        }
    }

    private ImportItem ToItem(Row row, TableLayout layout, int usualWidth)
    {
        if (Problem(row, layout) is { } problem)
        {
            return new BadLine(row.LineNumber, problem);
        }

        byte[] key = row.Fields[layout.KeyField];
        byte[] value = layout.ValueField is { } field ? row.Fields[field] : row.Text;
        if (!Utf8.IsValid(key) || !Utf8.IsValid(value))
        {
            warnings.Add(
                $"line {row.LineNumber} is not UTF-8, and its bytes are imported as they are; "
                + "--encoding converts them, for example --encoding windows-1252");
        }

        if (layout.IsExport && (MayBeEscaped(key) || MayBeEscaped(value)))
        {
            warnings.Add(
                $"line {row.LineNumber} may have been escaped by harmony export, and is imported as it is; "
                + "an export as JSON Lines is exact");
        }

        if (ByteText.HasInvisibleEdge(key))
        {
            warnings.Add($"line {row.LineNumber}: the key begins or ends with a space or an invisible character");
        }

        if (row.Text.Contains((byte)'\r') && !row.Text.Contains((byte)'"'))
        {
            warnings.Add($"line {row.LineNumber} has a carriage return, which is imported as data");
        }

        if (layout is { ValueField: not null, Header: null } && row.Width > usualWidth)
        {
            warnings.Add($"line {row.LineNumber} has more fields than most lines; a value may be missing its quotes");
        }

        return new ImportRecord(row.LineNumber, key, value);
    }

    private static bool MayBeEscaped(ReadOnlySpan<byte> cell) =>
        cell is [(byte)'\'', ..] || cell.IndexOf("\\x"u8) >= 0 || cell.IndexOf("\\u"u8) >= 0;

    private static string? Problem(Row row, TableLayout layout)
    {
        int count = row.Fields.Length;
        return row switch
        {
            { IsTooLong: true } => $"longer than {RowReader.MaxRowBytes} bytes",
            _ when count <= Math.Max(layout.KeyField, layout.ValueField ?? 0) =>
                count == 1 ? "has only 1 field" : $"has only {count} fields",
            _ when row.Fields[layout.KeyField].Length == 0 => $"field {layout.KeyField + 1} is empty",
            _ when layout is { ValueField: not null, Header: { } header } && row.Width > header.Fields.Length =>
                $"has {row.Width} fields, but the header has {header.Fields.Length}",
            _ => null,
        };
    }

    private void CheckQuotes(Row row, TableSample sample, bool isExact)
    {
        if (row.HasBadQuotes)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"line {row.LineNumber} has a quote that is not closed, or text after a closing quote",
                "correct the line, or use --no-quotes if quotes are ordinary characters");
        }

        if (row.IsQuoted && !options.IsMultiline && !isExact && sample.MayBeSeveralRows(row))
        {
            throw new CommandException(
                ExitCode.Usage,
                $"a quote in line {row.LineNumber} is closed in a later line, but each of them looks like a whole row",
                "--no-quotes if quotes are ordinary characters, or --multiline if the field has line breaks");
        }
    }
}
