using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>
/// Chooses the delimiter. Each one that splits most rows is a reading of the input. Evidence rules readings out, and
/// the input is rejected if more than one remains.
/// </summary>
internal static class DelimiterDetector
{
    private static readonly string[] Delimiters = [";", "\t", ",", "|"];

    /// <summary>Returns the beginning of the input, split with its delimiter.</summary>
    /// <exception cref="CommandException">The delimiter is ambiguous.</exception>
    public static TableSample Detect(byte[] text, bool isWhole, ImportOptions options, ImportWarnings warnings)
    {
        int firstLineEnd = text.AsSpan().IndexOfAny("\r\n"u8);
        if (TableSample.SeparatorLine(firstLineEnd < 0 ? text : text.AsSpan(0, firstLineEnd)) is { } named)
        {
            return (options.Delimiter ?? named) == named
                ? Split(named)
                : throw new CommandException(
                    ExitCode.Usage,
                    $"line 1 names {Show(named)} as the delimiter, but --delimiter is {Show(options.Delimiter!)}",
                    "leave --delimiter out");
        }

        TableSample[] readings = [.. Delimiters.Select(Split).Where(sample => sample.SplitsMostRows)];
        if (options.Delimiter is null && readings.Length > 0)
        {
            return Choose(readings, options, warnings);
        }

        TableSample given = Split(options.Delimiter ?? ";");
        if (given.SplitRows == 0 && options.Delimiter is null && CommonSeparator(given) is { } separator)
        {
            warnings.Add(
                "no delimiter was found, so each whole line is a key; "
                + $"--delimiter {Show(separator)} splits the lines there");
        }
        else if (given.SplitRows == 0 && readings.FirstOrDefault(sample => sample.IsRegular) is { } other)
        {
            warnings.Add(
                $"the delimiter {Show(given.Delimiter)} does not occur, so each whole line is a key; "
                + $"the lines have {Show(other.Delimiter)}");
        }

        return given;

        TableSample Split(string delimiter) => new(text, isWhole, delimiter, options);
    }

    private static TableSample Choose(TableSample[] readings, ImportOptions options, ImportWarnings warnings)
    {
        // The strongest evidence first. Evidence that fits no reading rules none out.
        Func<TableSample, bool>[] evidence =
        [
            sample => TableLayout.HasFields(sample, options),
            sample => IsNamedByExtension(sample, options) && sample.IsRegular,
            sample => sample.SplitsAlike(skippedRows: 0),
            sample => sample.SplitsAlike(sample.TitleRows),
            sample => sample.HasValidQuotes,
            sample => sample.IsRegular,
            sample => options.Extension == ".csv" && sample.Delimiter is "," or ";",
            sample =>
                !(sample.Delimiter == "," && readings.Any(other => other != sample && other.HasOnlyDecimalCommas)),
        ];
        TableSample[] left = evidence.Aggregate(readings, Narrow);
        TableSample[] best = Narrow(left, sample => !sample.IsPunctuation);
        if (best is not [TableSample chosen])
        {
            throw Ambiguous(
                $"the lines have both {Show(best[0].Delimiter)} and {Show(best[1].Delimiter)}",
                best.Select(sample => sample.Delimiter));
        }

        bool mayBeKeys = !options.ExpectsFields && chosen.Delimiter != ";" && !IsNamedByExtension(chosen, options);
        if (mayBeKeys && (!chosen.IsRegular || chosen.Delimiter == "|" || chosen.IsPunctuation))
        {
            throw Ambiguous(
                $"the lines have {Show(chosen.Delimiter)}, which may separate fields or be part of the keys",
                [chosen.Delimiter, ";"]);
        }

        if (left.FirstOrDefault(sample => sample != chosen) is { } rival)
        {
            WarnOfRival(chosen, rival, warnings);
        }

        return chosen;
    }

    private static TableSample[] Narrow(TableSample[] readings, Func<TableSample, bool> fits) =>
        readings.Any(fits) ? [.. readings.Where(fits)] : readings;

    private static bool IsNamedByExtension(TableSample sample, ImportOptions options) =>
        (options.Extension, sample.Delimiter) is (".tsv" or ".tab", "\t") or (".psv", "|");

    // A character that most lines have, and that is unusual in a key.
    private static string? CommonSeparator(TableSample sample) => "=: ~^#"
        .Where(separator => sample.Rows.Count(row => row.Text.Contains((byte)separator)) * 2 > sample.Rows.Count)
        .Select(char.ToString)
        .FirstOrDefault();

    private static void WarnOfRival(TableSample chosen, TableSample rival, ImportWarnings warnings) => warnings.Add(
        $"the lines have both {Show(chosen.Delimiter)} and {Show(rival.Delimiter)}; using {Show(chosen.Delimiter)} "
        + $"(--delimiter {Show(rival.Delimiter)} selects the other)");

    private static CommandException Ambiguous(string cause, IEnumerable<string> delimiters) => new(
        ExitCode.Usage,
        $"the delimiter is ambiguous: {cause}",
        string.Join(" or ", delimiters.Select(delimiter => $"--delimiter {Show(delimiter)}")));

    private static string Show(string delimiter) => $"'{delimiter.Replace("\t", "\\t", StringComparison.Ordinal)}'";
}
