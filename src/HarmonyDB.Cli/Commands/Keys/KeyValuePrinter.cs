using System.Globalization;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Keys;

/// <summary>Prints a range of keys page by page, so that its size does not matter.</summary>
internal sealed class KeyValuePrinter(CommandHost host, OutputFormat format, bool isHex)
{
    private Terminal Terminal => host.Terminal;

    /// <summary>
    /// Prints one line for each key: the key, a tab and the value. A terminal gets one page as a table.
    /// </summary>
    public async Task PrintAsync(PagedRead read, RangeRequest request, CancellationToken cancellationToken)
    {
        long total = request.CountOnly ? 0 : read.IsLimited ? request.Limit : read.Count;
        bool isJson = format == OutputFormat.Json;
        if (request.CountOnly && !isJson)
        {
            Terminal.WriteLine(read.Count.ToString(CultureInfo.InvariantCulture));
            return;
        }

        long printed = 0;
        CancellationToken? readerGone = null;
        Terminal.Write(isJson ? JsonReport.RangeStart(read.Header) : "");
        await foreach (IReadOnlyList<KeyValue> page in read.PagesAsync(cancellationToken))
        {
            if (isJson)
            {
                Terminal.Write((printed > 0 ? "," : "") + JsonReport.RangePage(page));
            }
            else if (page.Count > 0)
            {
                Print(page, request.KeysOnly, asTable: Terminal.IsInteractive && page.Count == total);
            }

            // As with "| head": the remaining pages have no reader.
            printed += page.Count;
            if (printed < total && (readerGone ??= host.OutputReaderGone()).IsCancellationRequested)
            {
                return;
            }
        }

        if (isJson)
        {
            Terminal.WriteLine(JsonReport.RangeEnd(read.IsLimited, read.Count));
        }
        else if (read.IsLimited || Terminal.IsInteractive)
        {
            Terminal.WriteRemark(
                $"{ByteText.Number(printed)} of {ByteText.Number(read.Count)} keys at revision {read.Revision}");
        }
    }

    private void Print(IReadOnlyList<KeyValue> page, bool keysOnly, bool asTable)
    {
        if (asTable)
        {
            Terminal.WriteTable(
                keysOnly ? ["key", ">version", ">revision"] : ["key", "value", ">version", ">revision"],
                page.Select(pair => (string[])
                    [.. Cells(pair), ByteText.Number(pair.Version), ByteText.Number(pair.ModRevision)]));
        }
        else
        {
            Terminal.WriteLine(string.Join(Environment.NewLine, page.Select(pair => string.Join('\t', Cells(pair)))));
        }

        string[] Cells(KeyValue pair) => keysOnly ? [Text(pair.Key)] : [Text(pair.Key), Text(pair.Value)];
    }

    private string Text(ReadOnlyMemory<byte> bytes) =>
        isHex ? Convert.ToHexStringLower(bytes.Span) : ByteText.ForLine(bytes.Span);
}
