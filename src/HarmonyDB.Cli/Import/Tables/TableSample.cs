using System.Text;
using System.Text.RegularExpressions;
using HarmonyDB.Cli.Input;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>The first rows of the input, split with one delimiter.</summary>
internal sealed partial class TableSample
{
    private const int MaxRows = 1000;
    private const int MaxTitleRows = 20;

    // Whether a field has a line break that cannot be the end of a row.
    private readonly bool _hasMultilineFields;
    private readonly int _mostFields;

    /// <param name="text">The beginning of the input.</param>
    /// <param name="isWhole">Whether the input ends there. Otherwise its last row may be cut off.</param>
    /// <param name="delimiter">The field separator.</param>
    /// <param name="options">What the user said about it.</param>
    public TableSample(byte[] text, bool isWhole, string delimiter, ImportOptions options)
    {
        using var input = new InputBuffer(new MemoryStream(text), CancellationToken.None);
        IsCrALineBreak = LineReader.UsesCr(text);
        Delimiter = delimiter;
        List<Row> rows = [.. new RowReader(input, delimiter, IsCrALineBreak, options.NoQuotes).Read().Take(MaxRows)];
        if (!isWhole && rows.Count > 1 && text is not [.., (byte)'\n'])
        {
            rows.RemoveAt(rows.Count - 1);
        }

        HasSeparatorLine = rows.Count > 0 && SeparatorLine(rows[0].Text) is not null;
        Rows =
        [
            .. rows.Skip(HasSeparatorLine ? 1 : 0)
                .Where(row => !row.IsTooLong && !options.SkippedLines.Contains(row.LineNumber)),
        ];
        _mostFields = Rows.Select(row => row.Fields.Length).DefaultIfEmpty().Max();
        _hasMultilineFields = Rows.Any(row => row.IsQuoted && SpansLines(row) && !HasWholeLines(row));
        Width = Rows.CountBy(row => row.Width).OrderBy(width => (width.Value, width.Key)).LastOrDefault().Key;

        // Titles can outnumber the rows of a small table.
        int widest = Rows.Select(row => row.Width).DefaultIfEmpty().Max();
        Width = Width == 1 && Rows[^1].Width == widest ? widest : Width;
        TitleRows = Rows.Take(MaxTitleRows).TakeWhile(row => row.Width * 2 <= Width).Count();
    }

    /// <summary>The field separator.</summary>
    public string Delimiter { get; }

    /// <summary>Whether a lone CR ends a line.</summary>
    public bool IsCrALineBreak { get; }

    /// <summary>Whether the input begins with Excel's <c>sep=</c> line, which is not in <see cref="Rows"/>.</summary>
    public bool HasSeparatorLine { get; }

    /// <summary>The rows that are not empty.</summary>
    public IReadOnlyList<Row> Rows { get; }

    /// <summary>The most common width of a row.</summary>
    public int Width { get; }

    /// <summary>The number of leading rows that are too narrow to belong to the table.</summary>
    public int TitleRows { get; }

    /// <summary>The number of rows that the delimiter splits.</summary>
    public int SplitRows => Rows.Count(row => row.Fields.Length > 1);

    /// <summary>Whether the delimiter splits most rows, or all of several rows below a title.</summary>
    public bool SplitsMostRows =>
        SplitRows * 2 > Rows.Count || (SplitRows > 1 && Rows.Skip(TitleRows).All(row => row.Fields.Length > 1));

    /// <summary>Whether most of the split rows are valid CSV with the same number of fields.</summary>
    public bool IsRegular => Rows
        .Where(row => row.Fields.Length > 1 && !row.HasBadQuotes)
        .CountBy(row => row.Fields.Length)
        .Any(count => count.Value * 2 > SplitRows);

    /// <summary>Whether some fields are quoted, and all quotes are where CSV has them.</summary>
    public bool HasValidQuotes => Rows.Any(row => row.IsQuoted) && !Rows.Any(row => row.HasBadQuotes);

    /// <summary>Whether a space always follows the delimiter, as in "Smith, Ann". Programs write none.</summary>
    public bool IsPunctuation => Delimiter is "," or ";" && Rows.All(row => row.IsPadded);

    /// <summary>Whether the fields have commas only as the decimal separators of numbers.</summary>
    public bool HasOnlyDecimalCommas => Rows.All(row => row.Fields.Length > 1)
        && Rows.SelectMany(row => row.Names).All(text => !text.Contains(',') || DecimalNumber().IsMatch(text));

    /// <summary>Whether all rows but the first few are valid CSV with the same number of fields, two or more.</summary>
    public bool SplitsAlike(int skippedRows) => Rows.Skip(skippedRows).All(row =>
        row.Fields.Length > 1 && row.Fields.Length == Rows[^1].Fields.Length && !row.HasBadQuotes);

    /// <summary>Whether a row spans lines that would each be a row, if its quotes were ordinary characters.</summary>
    public bool MayBeSeveralRows(Row row) => !_hasMultilineFields && SpansLines(row) && HasWholeLines(row);

    /// <summary>The delimiter that a line such as <c>sep=;</c> names; null for any other line.</summary>
    public static string? SeparatorLine(ReadOnlySpan<byte> line)
    {
        line = line.Trim((byte)'"');
        bool isHint = line.Length > 4 && Ascii.EqualsIgnoreCase(line[..4], "sep="u8) && line[4] < 0x80;
        return isHint && !char.IsAsciiLetterOrDigit((char)line[4]) && !line[4..].ContainsAnyExcept(line[4], (byte)' ')
            ? ((char)line[4]).ToString()
            : null;
    }

    private static bool SpansLines(Row row) => row.Text.AsSpan().ContainsAny("\r\n"u8);

    private bool HasWholeLines(Row row) => Encoding.UTF8.GetString(row.Text)
        .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .All(line => line.Split(Delimiter).Length == _mostFields);

    [GeneratedRegex(@"^[-+]?[0-9][0-9.]*,[0-9]+$")]
    private static partial Regex DecimalNumber();
}
