using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using CsvHelper;
using HarmonyDB.Cli.Commands.Leases;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Export;

/// <summary>Writes keys and values as JSON Lines, which is exact, or as CSV, which is safe in a spreadsheet.</summary>
internal sealed class ExportWriter
{
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    // Always quoted: a spreadsheet that splits at semicolons must not find a new cell inside a value.
    private static readonly CsvWriterOptions CsvOptions = new() { Quoting = CsvQuoting.Always, NewLine = "\n" };

    private readonly Stream _output;
    private readonly bool _isCsv;

    /// <summary>Creates a writer, and writes the header of a CSV file.</summary>
    public ExportWriter(Stream output, bool isCsv)
    {
        _output = output;
        _isCsv = isCsv;
        output.Write(isCsv ? "key,value\n"u8 : []);
    }

    /// <summary>The number of CSV cells that had to be escaped, and so differ from what is stored.</summary>
    public long EscapedCells { get; private set; }

    /// <summary>Writes one page of keys.</summary>
    public void Write(IReadOnlyList<KeyValue> pairs)
    {
        if (_isCsv)
        {
            WriteCsv(pairs);
        }
        else
        {
            WriteJsonLines(pairs);
        }
    }

    private void WriteJsonLines(IReadOnlyList<KeyValue> pairs)
    {
        var page = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(page, JsonOptions);
        foreach (KeyValue pair in pairs)
        {
            json.WriteStartObject();
            WriteField(json, "key", pair.Key.Span);
            WriteField(json, "value", pair.Value.Span);
            if (pair.Lease != 0)
            {
                json.WriteString("lease", LeaseId.Text(pair.Lease));
            }

            json.WriteEndObject();
            json.Flush();
            json.Reset();
            page.Write("\n"u8);
        }

        _output.Write(page.WrittenSpan);
    }

    private static void WriteField(Utf8JsonWriter json, string name, ReadOnlySpan<byte> bytes)
    {
        if (ByteText.IsText(bytes))
        {
            json.WriteString(name, bytes);
        }
        else
        {
            json.WriteBase64String(name + "_base64", bytes);
        }
    }

    private void WriteCsv(IReadOnlyList<KeyValue> pairs)
    {
        using var csv = CsvWriter.Create(_output, CsvOptions, leaveOpen: true);
        foreach (KeyValue pair in pairs)
        {
            csv.WriteField(Cell(pair.Key.Span));
            csv.WriteField(Cell(pair.Value.Span));
            csv.EndRecord();
        }
    }

    private string Cell(ReadOnlySpan<byte> bytes)
    {
        string text = ByteText.ForSpreadsheet(bytes);
        EscapedCells += Encoding.UTF8.GetByteCount(text) == bytes.Length ? 0 : 1;
        return text;
    }
}
