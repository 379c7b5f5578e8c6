using System.Globalization;
using System.Text;

namespace HarmonyDB.Cli.Output;

/// <summary>Keys and values as text on a command line and a screen.</summary>
internal static class ByteText
{
    private const int MaxExcerptLength = 80;

    /// <summary>UTF-8 that throws on invalid bytes instead of replacing them.</summary>
    public static readonly UTF8Encoding StrictUtf8 = new(
        encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>
    /// For a table or a line of its own among others: text stands for itself; anything with control characters or bytes
    /// that are not UTF-8 is quoted and escaped, so that no value can break a line or steer a terminal.
    /// </summary>
    public static string ForLine(ReadOnlySpan<byte> bytes) =>
        TryDecode(bytes, out var text) && !HasControl(text, "") ? text : Quote(bytes);

    /// <inheritdoc cref="ForLine(ReadOnlySpan{byte})"/>
    public static string ForLine(string text) => HasControl(text, "") ? Quote(Encoding.UTF8.GetBytes(text)) : text;

    /// <summary>
    /// For a value that is all of the output: as <see cref="ForLine(string)"/>, but line breaks and tabs stand for
    /// themselves too.
    /// </summary>
    public static string ForWhole(ReadOnlySpan<byte> bytes) =>
        TryDecode(bytes, out var text) && !HasControl(text, "\n\r\t") ? text : Quote(bytes);

    /// <summary>As <see cref="ForWhole"/>, but a lone CR, which overwrites the line, is escaped too.</summary>
    public static string ForTerminal(ReadOnlySpan<byte> bytes) =>
        bytes.Count((byte)'\r') == bytes.Count("\r\n"u8) ? ForWhole(bytes) : Quote(bytes);

    /// <summary>As <see cref="ForTerminal"/>, with an apostrophe before what a spreadsheet would compute.</summary>
    public static string ForSpreadsheet(ReadOnlySpan<byte> bytes)
    {
        string text = ForTerminal(bytes);
        bool isFormula = (text is ['\t' or '\r' or '\n', ..] || text.TrimStart() is ['=' or '+' or '-' or '@', ..])
            && !decimal.TryParse(
                text,
                NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
                CultureInfo.InvariantCulture,
                out _);
        return isFormula ? "'" + text : text;
    }

    /// <summary>The beginning of a key or a name, for a message.</summary>
    public static string Excerpt(ReadOnlySpan<byte> bytes)
    {
        string line = ForLine(bytes);
        return line.Length <= MaxExcerptLength ? line : line[..MaxExcerptLength] + "...";
    }

    /// <inheritdoc cref="Excerpt(ReadOnlySpan{byte})"/>
    public static string Excerpt(string text) => Excerpt(Encoding.UTF8.GetBytes(text));

    /// <summary>Whether the bytes are UTF-8 without control characters, apart from tabs and line breaks.</summary>
    public static bool IsText(ReadOnlySpan<byte> bytes) =>
        TryDecode(bytes, out var text) && !HasControl(text, "\n\r\t");

    /// <summary>Whether text begins or ends with white space or an invisible character.</summary>
    public static bool HasInvisibleEdge(ReadOnlySpan<byte> bytes)
    {
        Rune.DecodeFromUtf8(bytes, out Rune first, out _);
        Rune.DecodeLastFromUtf8(bytes, out Rune last, out _);
        return Rune.IsWhiteSpace(first) || Rune.IsWhiteSpace(last) || IsControl(first) || IsControl(last);
    }

    /// <summary>Whether a character can control a terminal. Format characters can reorder what it shows.</summary>
    public static bool IsControl(Rune character) => Rune.GetUnicodeCategory(character)
        is UnicodeCategory.Control or UnicodeCategory.Format
        or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    /// <summary>A number with its noun: <c>1 key</c>, <c>2 keys</c>.</summary>
    public static string Count(long number, string noun) => $"{Number(number)} {noun}{(number == 1 ? "" : "s")}";

    /// <summary>Reads a key or value from the command line.</summary>
    /// <param name="text">The argument.</param>
    /// <param name="isHex">Whether it is written in hexadecimal digits rather than as text.</param>
    /// <param name="bytes">The bytes that it represents.</param>
    /// <returns>False when it is not hexadecimal although it should be.</returns>
    public static bool TryParse(string text, bool isHex, out byte[] bytes)
    {
        if (!isHex)
        {
            bytes = Encoding.UTF8.GetBytes(text);
            return true;
        }

        bytes = [];
        if (text.Length % 2 != 0 || text.AsSpan().ContainsAnyExcept("0123456789abcdefABCDEF"))
        {
            return false;
        }

        bytes = Convert.FromHexString(text);
        return true;
    }

    /// <summary>A number of bytes for people.</summary>
    public static string Size(long bytes) => bytes switch
    {
        < 1L << 10 => string.Create(CultureInfo.InvariantCulture, $"{bytes} B"),
        < 1L << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0.0} KiB"),
        < 1L << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1048576.0:0.0} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1073741824.0:0.0} GiB"),
    };

    /// <summary>A whole number for people.</summary>
    public static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private static bool TryDecode(ReadOnlySpan<byte> bytes, out string text)
    {
        text = "";
        if (!System.Text.Unicode.Utf8.IsValid(bytes))
        {
            return false;
        }

        text = StrictUtf8.GetString(bytes);
        return true;
    }

    private static bool HasControl(string text, string allowed)
    {
        foreach (var character in text)
        {
            if (Rune.TryCreate(character, out Rune rune) && IsControl(rune) && !allowed.Contains(character))
            {
                return true;
            }
        }

        return false;
    }

    private static string Quote(ReadOnlySpan<byte> bytes)
    {
        var quoted = new StringBuilder("\"", bytes.Length + 2);
        foreach (var value in bytes)
        {
            _ = value switch
            {
                (byte)'"' => quoted.Append("\\\""),
                (byte)'\\' => quoted.Append("\\\\"),
                (byte)'\n' => quoted.Append("\\n"),
                (byte)'\r' => quoted.Append("\\r"),
                (byte)'\t' => quoted.Append("\\t"),
                >= 0x20 and < 0x7f => quoted.Append((char)value),
                _ => quoted.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}"),
            };
        }

        return quoted.Append('"').ToString();
    }
}
