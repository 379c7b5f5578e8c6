using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal export</c>: writes a journal to a file or to standard output.</summary>
internal sealed class JournalExportCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private readonly Option<string?> _output = ExportFile.NewOption();
    private readonly Option<string[]> _streams = new("--stream")
    {
        Description = "Only this persistence id. Repeat it for several.",
        HelpName = "ID",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
    [
        "harmony journal export -o journal.jsonl.gz",
        "harmony journal export > journal.jsonl",
        "harmony journal export --stream account-7 --stream order-17 -o ada.jsonl",
    ];

    /// <inheritdoc/>
    public override string Notes =>
        "It has the events that existed when it began. For one point in time, stop the writers or use 'harmony "
        + "snapshot save'. It has the journal's rules, and 'harmony export' has their collections.";

    protected override Command DescribeOwn()
    {
        _streams.Validators.Add(result =>
        {
            foreach (string problem in result.Tokens.Select(id => PersistenceId.Problem("--stream", id.Value))
                .OfType<string>().Distinct())
            {
                result.AddError(problem);
            }
        });
        return new("export", "Write a journal's events, snapshots and rules as JSON Lines.") { _output, _streams };
    }

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        string[] ids = [.. (arguments.GetValue(_streams) ?? []).Distinct()];
        foreach (string id in ids)
        {
            await PersistenceId.FindAsync(streams, id, cancellationToken);
        }

        string file = arguments.GetValue(_output) ?? "-";
        if (file == "-")
        {
            await using Stream output = Host.OpenOutput();
            await ExportAsync(streams, ids, output, !Host.Terminal.IsInteractive, cancellationToken);
            return ExitCode.Success;
        }

        JournalRecord totals = await ExportFile.WriteAsync(
            file, output => ExportAsync(streams, ids, output, showsProgress: true, cancellationToken));
        Print(arguments, totals, $"exported to {file}");
        return ExitCode.Success;
    }

    private async Task<JournalRecord> ExportAsync(
        IEventStreams streams, string[] ids, Stream output, bool showsProgress, CancellationToken cancellationToken)
    {
        JournalStatistics start = await streams.StatisticsAsync(cancellationToken);
        var exporter = new JournalExporter(streams, start, output) { Selected = new(streams, ids) };
        long records = ids is [] ? start.Events + start.Streams + start.Snapshots : 0;
        JournalRecord totals = showsProgress
            ? await ProgressDisplay.RunAsync(
                Host.Terminal, "exporting", records, report => exporter.RunAsync(report, cancellationToken))
            : await exporter.RunAsync(_ => { }, cancellationToken);
        if (exporter.HasChanged)
        {
            Host.Terminal.WriteRemark(
                $"warning: the events after offset {start.Position} came during the export, and are not in it");
        }

        if (exporter.WasRepaired)
        {
            Host.Terminal.WriteRemark("warning: events were repaired during the export; export again to include that");
        }

        return totals;
    }
}
