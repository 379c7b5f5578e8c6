using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// Turns what Akka.NET's default serializer writes into plain JSON. That serializer stores 42 as <c>{"$":"I42"}</c>, a
/// list under <c>$values</c>, and the second use of an object as a <c>$ref</c> to its <c>$id</c>.
/// </summary>
/// <remarks>Not thread-safe. Each read replaces the result of the previous one.</remarks>
internal sealed partial class AkkaJson
{
    // References can double the size at each level. Beyond this size they stay references, as cyclic ones do.
    private const int MaxExpandedBytes = 64 << 20;

    private readonly ArrayBufferWriter<byte> _plain = new();
    private readonly Dictionary<int, Range> _objects = [];

    /// <summary>The plain JSON. Nested objects of the application's own types keep their <c>$type</c>.</summary>
    public ReadOnlySpan<byte> Plain => _plain.WrittenSpan;

    /// <summary>The value, unless it is an object or an array.</summary>
    public JsonElement? Scalar { get; private set; }

    /// <summary>The <c>$type</c> of the whole value; null if it has none.</summary>
    public string? Type { get; private set; }

    /// <summary>Removes the assembly names from the name of a .NET type.</summary>
    public static string WithoutAssemblies(string type) => AssemblyName().Replace(type, "");

    /// <returns>False if the bytes are not JSON.</returns>
    public bool TryRead(ReadOnlySpan<byte> stored)
    {
        _plain.ResetWrittenCount();
        _objects.Clear();
        Type = null;
        try
        {
            var reader = new Utf8JsonReader(stored, new JsonReaderOptions { MaxDepth = 512 });
            reader.Read();
            CopyValue(ref reader);

            // Unlike the parser, the serializer rejects invalid text in a string.
            Scalar = Plain[0] is (byte)'{' or (byte)'['
                ? null
                : JsonSerializer.SerializeToElement(JsonElement.Parse(Plain));
            return !reader.Read();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return false;
        }
    }

    [GeneratedRegex(@", [^\[\]]+(?=\]|\z)")]
    private static partial Regex AssemblyName();

    private static int IdOf(in Utf8JsonReader reader) => int.TryParse(reader.ValueSpan, out int id) ? id : -1;

    private void CopyValue(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                CopyObject(ref reader);
                break;
            case JsonTokenType.StartArray:
                _plain.Write("["u8);
                for (int i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
                {
                    _plain.Write(i == 0 ? [] : ","u8);
                    CopyValue(ref reader);
                }

                _plain.Write("]"u8);
                break;
            case JsonTokenType.String:
                Write("\""u8, reader.ValueSpan, "\""u8);
                break;
            default:
                _plain.Write(reader.ValueSpan);
                break;
        }
    }

    private void CopyObject(ref Utf8JsonReader reader)
    {
        (int start, int id, bool isWrapper) = (_plain.WrittenCount, -1, false);
        ReadOnlySpan<byte> type = [];
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            ReadOnlySpan<byte> name = reader.ValueSpan;
            reader.Read();
            bool isFirst = _plain.WrittenCount == start;
            bool isMetadata = isFirst && reader.TokenType == JsonTokenType.String;
            if (isMetadata && id < 0 && name.SequenceEqual("$id"u8))
            {
                id = IdOf(reader);
            }
            else if (isMetadata && name.SequenceEqual("$type"u8))
            {
                Type = reader.CurrentDepth == 1 ? reader.GetString() : Type;
                type = reader.CurrentDepth == 1 || reader.ValueSpan.StartsWith("System."u8) ? [] : reader.ValueSpan;
            }
            else if (isFirst && name is [(byte)'$', ..] && TryUnwrap(name, hasId: id >= 0, ref reader))
            {
                isWrapper = true;
            }
            else
            {
                Write(isFirst ? "{\""u8 : ",\""u8, name, "\":"u8);
                CopyValue(ref reader);
            }
        }

        if (!isWrapper && !type.IsEmpty)
        {
            Write(_plain.WrittenCount == start ? "{\"$type\":\""u8 : ",\"$type\":\""u8, type, "\""u8);
        }

        _plain.Write(isWrapper ? [] : _plain.WrittenCount == start ? "{}"u8 : "}"u8);
        if (id >= 0)
        {
            _objects[id] = start.._plain.WrittenCount;
        }
    }

    // Writes the content of an object whose only member is one of the serializer's.
    private bool TryUnwrap(ReadOnlySpan<byte> name, bool hasId, ref Utf8JsonReader reader)
    {
        Utf8JsonReader ahead = reader;
        if (!ahead.TrySkip() || !ahead.Read() || ahead.TokenType != JsonTokenType.EndObject)
        {
            return false;
        }

        int start = _plain.WrittenCount;
        if (name.SequenceEqual("$values"u8) || name.SequenceEqual("$value"u8))
        {
            CopyValue(ref reader);
        }
        else if (name.SequenceEqual("$ref"u8) && start < MaxExpandedBytes
            && _objects.TryGetValue(IdOf(reader), out Range earlier))
        {
            _plain.Write(Plain[earlier]);
        }
        else if (name.Length == 1 && !hasId && reader.ValueSpan is [(byte)'I' or (byte)'F' or (byte)'M', .. var digits]
            && double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out double number))
        {
            ReadOnlySpan<byte> quote = double.IsFinite(number) ? [] : "\""u8;

            // SQLite would divide a whole decimal as an integer.
            bool lacksPoint = quote.IsEmpty && reader.ValueSpan[0] != 'I' && !digits.ContainsAny(".eE"u8);
            Write(quote, digits, lacksPoint ? ".0"u8 : quote);
        }

        return _plain.WrittenCount > start;
    }

    private void Write(ReadOnlySpan<byte> before, ReadOnlySpan<byte> text, ReadOnlySpan<byte> after)
    {
        _plain.Write(before);
        _plain.Write(text);
        _plain.Write(after);
    }
}
