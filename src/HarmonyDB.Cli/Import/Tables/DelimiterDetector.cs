using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Chooses the delimiter. The semicolon wins every tie: it was the only default in release 0.1.0.</summary>
internal static class DelimiterDetector
{
    private static readonly string[] Alternatives = ["\t", ",", "|"];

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

        TableSample preferred = Split(options.Delimiter ?? ";");
        TableSample? other = Alternatives.Append(";").Where(delimiter => delimiter != preferred.Delimiter)
            .Select(Split)
            .Where(sample => sample.SplitsMostRows)
            .MaxBy(sample => (sample.IsRegular, sample.SplitRows));
        if (other is null)
        {
            return preferred;
        }

        if (options.Delimiter is not null)
        {
            if (preferred.SplitRows == 0 && other.IsRegular)
            {
                warnings.Add(
                    $"the delimiter {Show(preferred.Delimiter)} does not occur, so each whole line is a key; "
                    + $"the lines have {Show(other.Delimiter)}");
            }

            return preferred;
        }

        return Choose(preferred, other, options, warnings);

        TableSample Split(string delimiter) => new(text, isWhole, delimiter, options.NoQuotes);
    }

    private static TableSample Choose(
        TableSample semicolon, TableSample other, ImportOptions options, ImportWarnings warnings)
    {
        string shown = Show(other.Delimiter);
        if (semicolon.SplitsMostRows && other.Rows.Any(HasUnquotedSemicolon))
        {
            // Both split the lines. That is harmless if the other one comes later, as a decimal comma does.
            byte rival = (byte)other.Delimiter[0];
            bool comesFirst = other.IsRegular && semicolon.Rows.All(row => row.Fields[0].Contains(rival));
            if (comesFirst && (other.SplitRows > semicolon.SplitRows || !IsValid(semicolon)))
            {
                return IsValid(other) && !IsValid(semicolon)
                    ? other
                    : throw Ambiguous($"the lines have both ';' and {shown}", shown);
            }

            if (comesFirst)
            {
                warnings.Add($"the lines have both ';' and {shown}; using ';' (--delimiter {shown} selects the other)");
            }

            return semicolon;
        }

        bool expectsFields = options is not { KeyField: null or "1", ValueField: null, HasHeader: false };
        if (!expectsFields && (!other.IsRegular || other.Delimiter == "|" || IsProse(other)))
        {
            throw Ambiguous($"the lines have {shown}, which may separate fields or be part of the keys", shown);
        }

        return other;
    }

    private static bool HasUnquotedSemicolon(Row row)
    {
        bool isQuoted = false;
        return row.HasBadQuotes || row.Text.Any(value => !(isQuoted ^= value == '"') && value == ';');
    }

    private static bool IsValid(TableSample sample) => !sample.Rows.Any(row => row.HasBadQuotes);

    // As in "Smith, Ann": programs write no space after a delimiter.
    private static bool IsProse(TableSample sample) =>
        sample.Delimiter == "," && sample.Rows.All(row => row.Fields.Skip(1).All(field => field is [(byte)' ', ..]));

    private static CommandException Ambiguous(string cause, string shown) =>
        new(ExitCode.Usage, $"the delimiter is ambiguous: {cause}", $"--delimiter {shown} or --delimiter ';'");

    private static string Show(string delimiter) => $"'{delimiter.Replace("\t", "\\t", StringComparison.Ordinal)}'";
}
