using System.Text;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>One row of a table.</summary>
/// <param name="LineNumber">The line on which it begins, from 1.</param>
/// <param name="Text">The row as the input has it, without the line break.</param>
/// <param name="Fields">Its fields, unquoted. Empty if the row is too long.</param>
/// <param name="HasBadQuotes">Whether it is invalid CSV, so that the quotes were read as ordinary characters.</param>
internal sealed record Row(long LineNumber, byte[] Text, byte[][] Fields, bool HasBadQuotes = false)
{
    /// <summary>Whether some of its fields were in quotes.</summary>
    public bool IsQuoted { get; init; }

    /// <summary>Whether a space follows each delimiter.</summary>
    public bool IsPadded { get; init; }

    /// <summary>Whether the row is over the length limit.</summary>
    public bool IsTooLong => Fields.Length == 0;

    /// <summary>The number of fields up to the last one that is not blank.</summary>
    public int Width => Array.FindLastIndex(Fields, bytes => bytes.AsSpan().ContainsAnyExcept(" \t\x1a"u8)) + 1;

    /// <summary>The fields as trimmed text.</summary>
    public string[] Names => Array.ConvertAll(Fields, bytes => Encoding.UTF8.GetString(bytes).Trim());
}
