using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Export;

/// <summary><c>harmony export</c>: streams the keys of one revision, page by page.</summary>
internal sealed class ExportCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private const int JournalsInHint = 10;

    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "Export only the keys that begin with this text.",
        HelpName = "TEXT",
    };

    private readonly Option<long> _revision = ReadOptions.RevisionOption("Export this revision instead of the latest.");
    private readonly Option<string?> _format = new("--format")
    {
        Description = "The format. Default: jsonl, or csv for an output file named *.csv.",
    };

    private readonly Option<string?> _output = ExportFile.NewOption();

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony export > keys.jsonl",
        "harmony export --prefix users/ --rev 1200 -o users.jsonl.gz",
        "harmony export --format csv --prefix config/",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "'harmony import' restores JSON Lines byte for byte, without revisions and leases. "
        + "CSV is for spreadsheets: formulas get a leading apostrophe, and binary data is escaped. "
        + "Events of Akka.Persistence are not keys: 'harmony journal export' writes them.";

    /// <inheritdoc/>
    public Command Describe()
    {
        _format.AcceptOnlyFromAmong("jsonl", "csv");
        _prefix.Refuse(KeyArguments.IsDamaged, "--prefix has bytes that are not UTF-8, or U+FFFD.");
        return new Command("export", "Write the keys of one revision as JSON Lines or CSV.")
        {
            _prefix, _revision, _format, _output,
        };
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string file = arguments.GetValue(_output) ?? "-";
        bool isCsv = arguments.GetValue(_format) is { } format
            ? format == "csv"
            : file.EndsWith(ExportFile.IsGzip(file) ? ".csv.gz" : ".csv", StringComparison.OrdinalIgnoreCase);
        if (file == "-")
        {
            await using Stream output = host.OpenOutput();
            await ExportAsync(
                new ExportWriter(output, isCsv), arguments, !host.Terminal.IsInteractive, cancellationToken);
            return ExitCode.Success;
        }

        (long keys, long revision) = await ExportFile.WriteAsync(file, output =>
        {
            // Excel needs a byte order mark to recognize UTF-8.
            output.Write(isCsv ? "\ufeff"u8 : []);
            return ExportAsync(new ExportWriter(output, isCsv), arguments, true, cancellationToken);
        });
        host.Terminal.WriteLine(globals.Format(arguments) == OutputFormat.Json
            ? JsonReport.Write(json =>
            {
                JsonReport.Number(json, "count", keys);
                JsonReport.Number(json, "revision", revision);
            })
            : $"{ByteText.Count(keys, "key")} at revision {revision} exported to {file}");
        return ExitCode.Success;
    }

    private static async Task<string?> EventsHintAsync(HarmonyDbClient client, CancellationToken cancellationToken)
    {
        try
        {
            IEventStreams streams = client.Streams();
            IReadOnlyList<string> journals = await streams.ListJournalsAsync(cancellationToken);
            bool hasDefault = journals.Contains("");
            string[] names = [.. journals.Where(name => name.Length > 0).Order(StringComparer.Ordinal)];
            if (names is [])
            {
                return hasDefault ? "warning: events are not exported; 'harmony journal export' writes them" : null;
            }

            string shown = string.Join(", ", names.Take(JournalsInHint).Select(name => ByteText.Excerpt(name)));
            string more = names.Length > JournalsInHint ? $" and {names.Length - JournalsInHint} more" : "";
            return "warning: events are not exported; 'harmony journal export' writes those of "
                + $"{(hasDefault ? "the default journal, and of " : "")}{shown}{more} with --journal NAME";
        }
        catch (HarmonyException)
        {
            // The server is etcd, or the user may not read the default journal.
            return null;
        }
    }

    private async Task<(long Keys, long Revision)> ExportAsync(
        ExportWriter writer, ParseResult arguments, bool showsProgress, CancellationToken cancellationToken)
    {
        using HarmonyDbClient client = globals.Connect(arguments);
        byte[] prefix = ByteText.StrictUtf8.GetBytes(arguments.GetValue(_prefix) ?? "");
        var request = new RangeRequest(prefix is [] ? RangeEnd.FirstKey : prefix, RangeEnd.OfPrefix(prefix))
        {
            Revision = arguments.GetValue(_revision),
        };
        var read = await PagedRead.StartAsync(client, request, cancellationToken);
        long leased = 0;
        long keys = showsProgress
            ? await ProgressDisplay.RunAsync(host.Terminal, "exporting", read.Count, CopyAsync, "keys")
            : await CopyAsync(_ => { });
        if (leased > 0)
        {
            host.Terminal.WriteRemark(
                $"warning: {ByteText.Count(leased, "key")} with a lease will not expire after an import");
        }

        if (writer.EscapedCells > 0)
        {
            host.Terminal.WriteRemark(
                $"warning: {ByteText.Count(writer.EscapedCells, "cell")} escaped for spreadsheets; JSON Lines "
                + "is exact");
        }

        if (prefix is [] && await EventsHintAsync(client, cancellationToken) is { } hint)
        {
            host.Terminal.WriteRemark(hint);
        }

        return (keys, read.Revision);

        async Task<long> CopyAsync(Action<TransferProgress> report)
        {
            long copied = 0;
            await foreach (IReadOnlyList<KeyValue> page in read.PagesAsync(cancellationToken))
            {
                writer.Write(page);
                copied += page.Count;
                leased += page.Count(pair => pair.Lease != 0);
                report(new TransferProgress(copied, copied));
            }

            return copied;
        }
    }
}
