using System.Globalization;
using System.Text;

namespace HarmonyDB.Cli.Output;

/// <summary>
/// Shows a Protobuf message without its schema, on one line: <c>{1: "order-17", 2: {1: 42}}</c>. The console's
/// protobuf.js follows the same rules.
/// </summary>
internal sealed class ProtobufText
{
    public const int MaxMessageBytes = 1 << 20;
    public const int MaxDepth = 8;
    public const int MaxFields = 1000;

    /// <summary>How many characters of a string, or bytes of other content, are shown.</summary>
    public const int MaxValueLength = 256;

    private readonly StringBuilder _text = new();
    private int _fields;

    private ProtobufText()
    {
    }

    /// <summary>The fields by number; null if the bytes are text, too many, or not a message.</summary>
    public static string? Of(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length > MaxMessageBytes || !IsMessage(bytes))
        {
            return null;
        }

        var writer = new ProtobufText();
        writer.WriteMessage(bytes, depth: 1);
        return writer._text.ToString();
    }

    private static bool IsMessage(ReadOnlyMemory<byte> bytes)
    {
        // Many short texts are valid messages too. But a line feed is the tag of a string in field 1.
        if (bytes.IsEmpty || (bytes.Span[0] != '\n' && ByteText.IsText(bytes.Span)))
        {
            return false;
        }

        while (!bytes.IsEmpty)
        {
            if (ProtobufField.Take(ref bytes) is null)
            {
                return false;
            }
        }

        return true;
    }

    // Nothing says whether the bits are a floating-point number. An integer's would be an extreme one.
    private static string Fixed(IFormattable real, double size, long integer, string hex) =>
        $"{(Math.Abs(size) is >= 1e-4 and < 1e15 ? real : integer).ToString(null, CultureInfo.InvariantCulture)} "
        + $"(0x{hex})";

    private static string Escape(Rune character) => character.Value switch
    {
        '"' or '\\' => $"\\{character}",
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        _ when ByteText.IsControl(character) => $"\\u{{{character.Value:x}}}",
        _ => character.ToString(),
    };

    private static string Content(ReadOnlySpan<byte> bytes)
    {
        string more = $"... ({ByteText.Count(bytes.Length, "byte")})";
        if (!IsString(bytes))
        {
            string hex = Convert.ToHexStringLower(bytes[..Math.Min(bytes.Length, MaxValueLength)]);
            return $"x'{hex}'{(bytes.Length > MaxValueLength ? more : "")}";
        }

        Rune[] start = [.. Encoding.UTF8.GetString(bytes).EnumerateRunes().Take(MaxValueLength + 1)];
        string text = string.Concat(start.Take(MaxValueLength).Select(Escape));
        return $"\"{text}\"{(start.Length > MaxValueLength ? more : "")}";
    }

    // Packed small numbers are valid UTF-8 too, but have control characters.
    private static bool IsString(ReadOnlySpan<byte> bytes) => System.Text.Unicode.Utf8.IsValid(bytes)
        && !bytes.ContainsAnyInRange((byte)0, (byte)8);

    private void WriteMessage(ReadOnlyMemory<byte> rest, int depth)
    {
        _text.Append('{');
        for (string separator = ""; ProtobufField.Take(ref rest) is { } field; separator = ", ")
        {
            _text.Append(separator);
            if (++_fields > MaxFields)
            {
                _text.Append("...");
                break;
            }

            _text.Append(field.Number).Append(": ");
            if (depth < MaxDepth && IsMessage(field.Bytes))
            {
                WriteMessage(field.Bytes, depth + 1);
            }
            else
            {
                _text.Append(Value(field));
            }
        }

        _text.Append('}');
    }

    private static string Value(ProtobufField field)
    {
        double wide = BitConverter.UInt64BitsToDouble(field.Value);
        float narrow = BitConverter.UInt32BitsToSingle((uint)field.Value);
        return field.WireType switch
        {
            ProtobufField.Varint => ((long)field.Value).ToString(CultureInfo.InvariantCulture),
            ProtobufField.Fixed64 => Fixed(wide, wide, (long)field.Value, $"{field.Value:x16}"),
            ProtobufField.Fixed32 => Fixed(narrow, narrow, (int)field.Value, $"{field.Value:x8}"),
            _ => Content(field.Bytes.Span),
        };
    }
}
