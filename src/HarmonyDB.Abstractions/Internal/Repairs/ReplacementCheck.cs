using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace HarmonyDB.Client;

/// <summary>
/// Checks a payload that an operator has edited, for the command line and the console. It goes by the event's old
/// payload, also if that is broken.
/// </summary>
internal sealed partial class ReplacementCheck
{
    private const int MaxJsonDepth = 1024;
    private const int ExaminedBytes = 256;

    private static readonly SearchValues<byte> Controls =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Except(['\t', '\n', '\r', '\e']).Select(code => (byte)code)]);

    private readonly ReadOnlyMemory<byte> _old;
    private readonly bool _needsType;
    private readonly int _maxDepth;

    /// <param name="seen">The event.</param>
    /// <param name="newSerializer">The serializer that the replacement names; null if it keeps the old one.</param>
    public ReplacementCheck(StoredEvent seen, int? newSerializer)
    {
        _old = BytesOf(seen.Data);
        int? serializer = PayloadHeader.TryRead(seen.Data.Span)?.SerializerId;
        bool keepsSerializer = newSerializer is null || newSerializer == serializer;
        string start = StartOf(_old.Span);
        bool namesJson = (newSerializer ?? serializer) is { } id && SerializerIds.IsJson(id);
        ResemblesJson = namesJson || (keepsSerializer && JsonStart().IsMatch(start));

        // Another serializer may write a dialect of JSON, or a format that only begins like it.
        bool isBroken = ResemblesJson && (namesJson || IsText) && !IsDialect(_old.Span);
        bool isOwnJson = (newSerializer ?? serializer) is SerializerIds.PlainJson or SerializerIds.TypedJson;
        NeedsJson = isOwnJson || isBroken || IsJson(_old.Span);
        _needsType = NeedsJson && newSerializer is null && TypeStart().IsMatch(start);
        _maxDepth = namesJson ? StoredJsonLimits.MaxDepth : MaxJsonDepth;
    }

    /// <summary>Whether the new payload must be JSON in UTF-8.</summary>
    public bool NeedsJson { get; }

    /// <summary>Whether it probably should be.</summary>
    public bool ResemblesJson { get; }

    /// <summary>Whether the old payload is text in UTF-8, without a byte order mark.</summary>
    public bool IsText => !_old.IsEmpty && !HasMark && Utf8.IsValid(_old.Span) && !_old.Span.ContainsAny(Controls);

    /// <summary>Whether the old payload begins with a byte order mark, which its serializer may have written.</summary>
    public bool HasMark => HasByteOrderMark(_old.Span);

    /// <summary>Whether a payload is a JSON object or array.</summary>
    public static bool IsJson(ReadOnlySpan<byte> payload) =>
        payload.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..] && JsonProblem(payload) is null;

    /// <summary>Whether bytes begin with the mark of UTF-8 or UTF-16.</summary>
    public static bool HasByteOrderMark(ReadOnlySpan<byte> bytes) =>
        bytes is [0xEF, 0xBB, 0xBF, ..] or [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..];

    /// <summary>What is wrong with a new payload; null if nothing is.</summary>
    /// <param name="payload">The serializer's bytes.</param>
    /// <param name="name">What to call it in the message.</param>
    public string? Problem(ReadOnlySpan<byte> payload, string name)
    {
        if (NeedsJson && JsonProblem(payload, new() { MaxDepth = _maxDepth }) is { } problem)
        {
            return $"the event's payload is JSON, but {name} {problem}";
        }

        return _needsType && !BeginsWithType(payload)
            ? $"{name} must begin with \"$type\", as the event's payload does"
            : null;
    }

    /// <summary>The same for an event's whole new data. A payload that stays as it is passes.</summary>
    public string? ProblemOfData(ReadOnlyMemory<byte> data, string name) =>
        BytesOf(data) is var bytes && bytes.Span.SequenceEqual(_old.Span) ? null : Problem(bytes.Span, name);

    // Data that Akka.Persistence has not written is its own payload.
    private static ReadOnlyMemory<byte> BytesOf(ReadOnlyMemory<byte> data)
    {
        try
        {
            return PayloadHeader.TryRead(data.Span)?.BytesOf(data) ?? data;
        }
        catch (InvalidDataException)
        {
            return default;
        }
    }

    // The first characters, also of a payload that was stored as an editor had saved it.
    private static string StartOf(ReadOnlySpan<byte> payload)
    {
        using var bytes = new MemoryStream(payload[..Math.Min(payload.Length, ExaminedBytes)].ToArray());
        using var text = new StreamReader(bytes, Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return text.ReadToEnd();
    }

    // An object, or an array of objects or strings. A bracket alone also begins other text, and binary formats.
    [GeneratedRegex("""^[ \t\r\n]*(\[[ \t\r\n]*"|(\[[ \t\r\n]*)?\{[ \t\r\n]*("|\z))""")]
    private static partial Regex JsonStart();

    // Akka.NET's serializer needs the type at the start, and puts "$id" before it.
    [GeneratedRegex("""^\s*\{\s*("\$id"\s*:[^,]*,\s*)?"\$type["]""")]
    private static partial Regex TypeStart();

    [GeneratedRegex("""-?\b(NaN|Infinity)\b""")]
    private static partial Regex NamedNumbers();

    // Several values, comments, trailing commas and named numbers.
    private static bool IsDialect(ReadOnlySpan<byte> text)
    {
        var lenient = new JsonReaderOptions
        {
            AllowMultipleValues = true,
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
        };
        byte[] plain = Encoding.UTF8.GetBytes(NamedNumbers().Replace(Encoding.UTF8.GetString(text), "0"));
        return !text.IsEmpty && JsonProblem(text) is not null && JsonProblem(plain, lenient) is null;
    }

    private static bool BeginsWithType(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$id"u8))
        {
            reader.Skip();
        }

        return reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$type"u8);
    }

    private static string? JsonProblem(ReadOnlySpan<byte> text, JsonReaderOptions options = default)
    {
        if (!Utf8.IsValid(text))
        {
            return "is not in UTF-8 or UTF-16";
        }

        try
        {
            int maxDepth = options.MaxDepth == 0 ? MaxJsonDepth : options.MaxDepth;
            var reader = new Utf8JsonReader(text, options with { MaxDepth = maxDepth + 1 });
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.StartObject or JsonTokenType.StartArray }
                    && reader.CurrentDepth == maxDepth)
                {
                    return $"has more than {maxDepth} levels";
                }
            }

            return null;
        }
        catch (JsonException e)
        {
            return $"is not valid JSON at line {e.LineNumber + 1}";
        }
    }
}
