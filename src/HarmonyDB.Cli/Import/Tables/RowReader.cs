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

        bool isQuoted = _csv is not null && fields.Exists(field => field is [(byte)'"', ..]);
        return (isQuoted ? ParseQuoted(line.Length) : null) ?? new Row(_lines.LineNumber, line, [.. fields], isQuoted);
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
                return new Row(_lines.LineNumber, text, fields);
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
