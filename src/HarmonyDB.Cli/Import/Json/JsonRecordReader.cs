using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import.Json;

/// <summary>Reads keys and values from JSON Lines, an array of objects, or <c>etcdctl get -w json</c>.</summary>
internal sealed class JsonRecordReader(
    InputBuffer input, JsonLayout layout, ImportOptions options, ImportWarnings warnings)
{
    private const int MaxNamesShown = 20;

    private readonly string _keyField = options.KeyField ?? "key";

    // Without options the records are those of harmony export.
    private readonly string? _valueField = options.ValueField ?? (options.KeyField is null ? "value" : null);

    private bool _hasCheckedFields;

    /// <summary>Reads the records, once.</summary>
    /// <exception cref="CommandException">The options do not fit the input, or a document is invalid.</exception>
    public IEnumerable<ImportItem> Read()
    {
        if (options.HasHeader || options.NoQuotes)
        {
            throw new CommandException(
                ExitCode.Usage,
                "the input is JSON, so --header and --no-quotes do not apply",
                "leave them out, or give --delimiter to read the input as a table");
        }

        if (layout.IsEtcdResponse && (options.KeyField ?? options.ValueField) is not null)
        {
            throw new CommandException(
                ExitCode.Usage,
                "the input is the JSON output of a get, so --key-field and --value-field do not apply",
                "leave them out");
        }

        return layout.IsLines ? ReadLines() : ReadDocuments();
    }

    private IEnumerable<ImportItem> ReadLines()
    {
        var lines = new LineReader(input, JsonScanner.MaxRecordBytes, LineReader.UsesCr(input.Buffered.Span));
        while (lines.TryPeek(out ReadOnlyMemory<byte> line))
        {
            if (line.Span.ContainsAnyExcept(JsonLayout.Space))
            {
                yield return ParseLine(lines.LineNumber, line);
            }

            lines.Consume(line.Length);
        }
    }

    private ImportItem ParseLine(long lineNumber, ReadOnlyMemory<byte> line)
    {
        if (line.Length > JsonScanner.MaxRecordBytes)
        {
            return new BadLine(lineNumber, $"longer than {JsonScanner.MaxRecordBytes} bytes");
        }

        try
        {
            // Files that were concatenated may each have had a byte order mark.
            using var document = JsonDocument.Parse(line.Span.StartsWith("\ufeff"u8) ? line[3..] : line);
            return ToItem(lineNumber, document.RootElement);
        }
        catch (JsonException exception)
        {
            return new BadLine(lineNumber, $"invalid JSON: {JsonScanner.Reason(exception)}");
        }
    }

    private IEnumerable<ImportItem> ReadDocuments()
    {
        var scanner = new JsonScanner(input);
        while (scanner.Peek() is >= 0 and int next)
        {
            IEnumerable<ImportItem> items = layout.IsEtcdResponse ? ReadResponse(scanner)
                : next == '[' ? ReadArray(scanner)
                : [ToItem(scanner.LineNumber, scanner.ReadValue())];
            foreach (ImportItem item in items)
            {
                yield return item;
            }
        }
    }

    private IEnumerable<ImportItem> ReadArray(JsonScanner scanner) =>
        scanner.Items('[', ']').Select(line => ToItem(line, scanner.ReadValue()));

    private IEnumerable<ImportItem> ReadResponse(JsonScanner scanner)
    {
        foreach (long _ in scanner.Items('{', '}'))
        {
            string name = Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(scanner.ReadValue()));
            scanner.Expect(':');
            if (name == "\"kvs\"" && scanner.Peek() == '[')
            {
                foreach (ImportItem item in ReadArray(scanner))
                {
                    yield return item;
                }
            }
            else if (scanner.ReadValue().ValueKind == JsonValueKind.True && name == "\"more\"")
            {
                warnings.Add("the input has \"more\": true, so it holds only a part of the keys that were asked for");
            }
        }
    }

    private ImportItem ToItem(long lineNumber, JsonElement record)
    {
        if (record.ValueKind != JsonValueKind.Object)
        {
            return new BadLine(lineNumber, "is not a JSON object");
        }

        if (!Utf8.IsValid(JsonMarshal.GetRawUtf8Value(record)))
        {
            return new BadLine(lineNumber, "is not UTF-8; --encoding converts it");
        }

        try
        {
            return ToRecord(lineNumber, record);
        }
        catch (FormatException exception)
        {
            return new BadLine(lineNumber, exception.Message);
        }
        catch (InvalidOperationException)
        {
            return new BadLine(lineNumber, "has half of a surrogate pair in a \\u escape");
        }
    }

    private ImportRecord ToRecord(long lineNumber, JsonElement record)
    {
        byte[]? key = Field(record, _keyField, isKey: true);
        byte[]? value = _valueField is null
            ? JsonMarshal.GetRawUtf8Value(record).ToArray()
            : Field(record, _valueField);

        // etcd omits an empty value.
        value ??= layout.IsEtcdResponse ? [] : null;
        if (key is null || value is null)
        {
            string problem = $"has no field '{(key is null ? _keyField : _valueField)}'";
            throw _hasCheckedFields ? new FormatException(problem) : UnknownFields(lineNumber, problem, record);
        }

        if (record.TryGetProperty("lease", out JsonElement lease) && lease.ToString() != "0"
            && options.KeyField is null)
        {
            warnings.Add("some keys had a lease; they are imported without one, and do not expire");
        }

        if (!_hasCheckedFields && !layout.IsEtcdResponse && options.KeyField is null
            && record.TryGetProperty("mod_revision", out _))
        {
            warnings.Add("the records look like etcd's, but are imported as text; only a whole response is decoded");
        }

        _hasCheckedFields = true;
        return key.Length > 0
            ? new ImportRecord(lineNumber, key, value)
            : throw new FormatException($"field '{_keyField}' is empty");
    }

    /// <summary>A string gives its text, NAME_base64 its bytes, and any other value its JSON.</summary>
    private byte[]? Field(JsonElement record, string name, bool isKey = false)
    {
        string encodedName = name + "_base64";
        JsonProperty[] found = [.. record.EnumerateObject()
            .Where(p => p.NameEquals(name) || p.NameEquals(encodedName))];
        if (found is not [JsonProperty property])
        {
            return found is [] ? null : throw new FormatException($"has the field '{name}' twice");
        }

        JsonElement value = property.Value;
        if (layout.IsEtcdResponse || property.NameEquals(encodedName))
        {
            return value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out byte[]? bytes)
                ? bytes
                : throw new FormatException($"field '{property.Name}' is not base64");
        }

        return value.ValueKind switch
        {
            JsonValueKind.String => Encoding.UTF8.GetBytes(value.GetString()!),
            not JsonValueKind.Number when isKey => throw new FormatException($"field '{name}' is not text or a number"),
            _ => JsonMarshal.GetRawUtf8Value(value).ToArray(),
        };
    }

    private static CommandException UnknownFields(long lineNumber, string problem, JsonElement record)
    {
        var names = record.EnumerateObject().Take(MaxNamesShown).Select(field => ByteText.Excerpt(field.Name));
        return new CommandException(
            ExitCode.Usage,
            $"the input is JSON, and the record in line {lineNumber} {problem}",
            $"--key-field, and optionally --value-field, with one of: {string.Join(", ", names)}");
    }
}
