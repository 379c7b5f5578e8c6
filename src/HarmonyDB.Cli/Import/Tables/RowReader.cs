using System.Text;
using CsvHelper;
using HarmonyDB.Cli.Input;

namespace HarmonyDB.Cli.Import.Tables;

/// <summary>Reads the rows of delimited text, and skips empty ones. It works on bytes, in bounded memory.</summary>
/// <remarks>
/// A row with quotes is parsed as RFC 4180. If that fails, only its first line is consumed and split at each
/// delimiter, so that one stray quote cannot swallow the lines after it.
/// </remarks>
internal sealed class RowReader
{
    /// <summary>The length limit of a row. A node's default request limit is 1.5 MiB.</summary>
    public const int MaxRowBytes = 1 << 20;

    private readonly LineReader _lines;
    private readonly byte[] _delimiter;
    private readonly CsvReaderOptions? _csv;

    public RowReader(InputBuffer input, string delimiter, bool isCrALineBreak, bool noQuotes)
    {
        _lines = new LineReader(input, MaxRowBytes, isCrALineBreak);
        _delimiter = Encoding.UTF8.GetBytes(delimiter);
        if (!noQuotes && _delimiter is [not ((byte)'"' or (byte)'\r' or (byte)'\n' or 0)])
        {
            _csv = new CsvReaderOptions { Separator = delimiter[0], HasHeader = false };
        }
    }

    /// <summary>Whether spaces between a delimiter and an unquoted field are left out.</summary>
    public bool SkipsPadding { get; init; }

    /// <summary>Reads the rows, once.</summary>
    public IEnumerable<Row> Read()
    {
        while (_lines.TryPeek(out ReadOnlyMemory<byte> line))
        {
            Row row = line.Length > MaxRowBytes ? new Row(_lines.LineNumber, [], []) : Parse(line.ToArray());
            _lines.Consume(row.Text.Length);
            if (row.IsTooLong || row.Width > 0)
            {
                yield return row;
            }
        }
    }

    private Row Parse(byte[] line)
    {
        var fields = new List<byte[]>();
        foreach (Range field in line.AsSpan().Split(_delimiter))
        {
            fields.Add(line[field]);
        }

        bool isPadded = fields.Skip(1).All(field => field is [(byte)' ', ..]);
        bool isQuoted = _csv is not null && fields.Exists(field => field is [(byte)'"', ..]);
        bool hasPaddedQuote =
            _csv is not null && fields.Exists(field => field is [(byte)' ', ..] && Unpad(field) is [(byte)'"', ..]);
        bool mayBePadded = hasPaddedQuote || (isQuoted && SkipsPadding);
        Row? quoted = (mayBePadded ? ParsePadded(line) : null) ?? (isQuoted ? ParseQuoted(line.Length) : null);
        if (quoted is not null)
        {
            return quoted;
        }

        bool hasBadQuotes = isQuoted || (hasPaddedQuote && line.AsSpan().Count((byte)'"') % 2 == 1);
        byte[][] values = SkipsPadding ? [.. fields.Select(field => Unpad(field).ToArray())] : [.. fields];
        return new Row(_lines.LineNumber, line, values, hasBadQuotes) { IsPadded = isPadded };
    }

    private static ReadOnlySpan<byte> Unpad(ReadOnlySpan<byte> field) => field.TrimStart((byte)' ');

    // One line with spaces before opening quotes, as people write CSV. RFC 4180, and so the library, has no such
    // fields.
    private Row? ParsePadded(byte[] line)
    {
        var fields = new List<byte[]>();
        bool isPadded = true;
        for (ReadOnlySpan<byte> rest = line; ; rest = rest[1..])
        {
            isPadded &= fields.Count == 0 || rest is [(byte)' ', ..];
            if (Unpad(rest) is [(byte)'"', .. var content])
            {
                int end = ClosingQuote(content);
                if (end < 0)
                {
                    return null;
                }

                string escaped = Encoding.Latin1.GetString(content[..end]);
                fields.Add(Encoding.Latin1.GetBytes(escaped.Replace("\"\"", "\"", StringComparison.Ordinal)));
                rest = Unpad(content[(end + 1)..]);
            }
            else
            {
                int end = rest.IndexOf(_delimiter) is >= 0 and int found ? found : rest.Length;
                fields.Add((SkipsPadding ? Unpad(rest[..end]) : rest[..end]).ToArray());
                rest = rest[end..];
            }

            if (rest.IsEmpty)
            {
                return new Row(_lines.LineNumber, line, [.. fields]) { IsQuoted = true, IsPadded = isPadded };
            }

            if (!rest.StartsWith(_delimiter))
            {
                return null;
            }
        }
    }

    // The index of the first quote that is not doubled, or -1.
    private static int ClosingQuote(ReadOnlySpan<byte> content)
    {
        for (int i = 0; i < content.Length; i++)
        {
            if (content[i] == '"' && (++i == content.Length || content[i] != '"'))
            {
                return i - 1;
            }
        }

        return -1;
    }

    private Row? ParseQuoted(int lineLength)
    {
        InputBuffer input = _lines.Input;
        for (int length = lineLength; ; length = Math.Min(2 * length, input.Buffered.Length))
        {
            using var csv = CsvReader.Create(input.Buffered[..length], _csv);
            if (!csv.Read() || csv.RawRecord.Length > MaxRowBytes || !input.Buffered.Span.StartsWith(csv.RawRecord))
            {
                return null;
            }

            byte[] text = csv.RawRecord.ToArray();
            byte[][]? fields = FieldsIfValid(csv);
            bool hasMore = length < input.Buffered.Length || input.Fill();
            if (fields is not null && _lines.IsAtLineEnd(input.Buffered.Span[text.Length..]))
            {
                return new Row(_lines.LineNumber, text, fields) { IsQuoted = true };
            }

            if (text.Length < length || !hasMore)
            {
                return null;
            }
        }
    }

    // The library recovers from bad quotes. A field is valid if quoting its value gives back what the input has.
    private static byte[][]? FieldsIfValid(CsvReader csv)
    {
        var fields = new byte[csv.FieldCount][];
        for (int i = 0; i < fields.Length; i++)
        {
            int rawLength = csv.GetRawSpan(i).Length;
            (bool opens, bool closes) = (csv.GetRawSpan(i) is [(byte)'"', ..], csv.GetRawSpan(i) is [.., (byte)'"']);
            fields[i] = csv.GetSpan(i).ToArray();
            if (opens && (!closes || rawLength != fields[i].Length + fields[i].AsSpan().Count((byte)'"') + 2))
            {
                return null;
            }
        }

        return fields;
    }
}
