using System.CommandLine;
using System.IO.Compression;
using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.Collections;

/// <summary><c>harmony collections export</c>: writes collections as JSON Lines, all at one revision.</summary>
internal sealed class CollectionsExportCommand(CommandHost host, GlobalOptions globals)
    : CollectionsCommand(host, globals)
{
    private const int WriteChars = 64 << 10;

    private readonly Argument<string[]> _names = new("NAME") { Description = "The collections. Default: all." };
    private readonly Option<string?> _output = new("--output", "-o")
    {
        Description = "Write to this new file instead of standard output. A name that ends in .gz is compressed.",
        HelpName = "FILE",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony collections export -o collections.jsonl", "harmony collections export orders customers | jq .value"];

    /// <inheritdoc/>
    public override string Notes =>
        "Each line has the collection, the key and the value; a dead letter also has \"dead\":true. All are read at "
        + "one revision. The export is for analysis; 'harmony snapshot save' makes a backup.";

    protected override Command DescribeOwn()
    {
        _output.Refuse(file => file is "", "--output is empty.");
        return new Command("export", "Write collections as JSON Lines, with decoded keys and values.")
        {
            _names, _output,
        };
    }

    protected override async Task RunAsync(
        CollectionInspector inspector, ParseResult arguments, CancellationToken cancellationToken)
    {
        string file = arguments.GetValue(_output) ?? "-";
        string? path = file == "-" ? null : NewFile.FullPath(file);
        List<CollectionSummary> collections = await SelectAsync(inspector, arguments, cancellationToken);
        long total = collections.Sum(c => (c.Key.Length == 0 ? 1 : c.Count) + (c.DeadLetters ?? 0));
        Totals totals;
        if (path is null)
        {
            await using Stream output = Host.OpenOutput();
            totals = await (Host.Terminal.IsInteractive ? WriteAsync(output, _ => { }) : WithProgressAsync(output));
        }
        else
        {
            var disk = new SystemDisk();
            totals = await StoreReplacement.WriteAsync(disk, path, async temporary =>
            {
                await using var stream = new DiskFileStream(disk, temporary);
                await using GZipStream? gzip = file.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
                    ? new GZipStream(stream, CompressionLevel.Optimal, leaveOpen: true)
                    : null;
                Totals written = await WithProgressAsync((Stream?)gzip ?? stream);
                gzip?.Dispose();
                stream.FlushToDevice();
                return written;
            });
            Host.Terminal.WriteLine(IsJson(arguments)
                ? JsonReport.Write(json => JsonReport.Number(json, "records", totals.Records))
                : $"{ByteText.Count(totals.Records, "record")} of {ByteText.Count(collections.Count, "collection")} "
                    + $"exported to {file}");
        }

        ThrowIfUndecodable(totals.Problem);

        Task<Totals> WithProgressAsync(Stream output) =>
            ProgressDisplay.RunAsync(Host.Terminal, "exporting", total, report => WriteAsync(output, report));

        async Task<Totals> WriteAsync(Stream output, Action<TransferProgress> report)
        {
            var written = new Totals(0, null);
            var lines = new StringBuilder();
            await foreach ((string line, string? problem) in LinesAsync(inspector, collections, cancellationToken))
            {
                written = new Totals(written.Records + 1, written.Problem ?? problem);
                if (lines.Append(line).Append('\n').Length >= WriteChars)
                {
                    await FlushAsync();
                }
            }

            await FlushAsync();
            return written;

            async Task FlushAsync()
            {
                await output.WriteAsync(Encoding.UTF8.GetBytes(lines.ToString()), cancellationToken);
                lines.Clear();
                report(new TransferProgress(written.Records, written.Records));
            }
        }
    }

    private static IAsyncEnumerable<(string Line, string? Problem)> LinesAsync(
        CollectionInspector inspector, List<CollectionSummary> collections, CancellationToken cancellationToken) =>
        from collection in collections.ToAsyncEnumerable()
        from isDead in collection.DeadLetters > 0 ? (bool[])[false, true] : [false]
        from entry in inspector.ReadAsync(collection.Name, new() { DeadLetters = isDead }, cancellationToken)
        select (JsonReport.Write(json =>
        {
            json.WriteString("collection", collection.Name);
            entry.WriteProperties(json);
            if (isDead)
            {
                json.WriteBoolean("dead", true);
            }
        }), entry.Problem);

    private async Task<List<CollectionSummary>> SelectAsync(
        CollectionInspector inspector, ParseResult arguments, CancellationToken cancellationToken)
    {
        if (arguments.GetValue(_names) is not [_, ..] names)
        {
            return await inspector.ListAsync(null, cancellationToken).ToListAsync(cancellationToken);
        }

        List<CollectionSummary> selected = [];
        foreach (string name in names.Distinct())
        {
            selected.Add(await inspector.DescribeAsync(name, cancellationToken)
                ?? throw new KeyNotFoundException($"There is no collection \"{name}\"."));
        }

        return selected;
    }

    private sealed record Totals(long Records, string? Problem);
}
