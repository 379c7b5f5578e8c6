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

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony journal export -o journal.jsonl.gz", "harmony journal export > journal.jsonl"];

    /// <inheritdoc/>
    public override string Notes =>
        "It has the events that existed when it began. For one point in time, stop the writers or use 'harmony "
        + "snapshot save'.";

    protected override Command DescribeOwn() =>
        new("export", "Write a journal's events and snapshots as JSON Lines.") { _output };

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        string file = arguments.GetValue(_output) ?? "-";
        if (file == "-")
        {
            await using Stream output = Host.OpenOutput();
            await ExportAsync(streams, output, !Host.Terminal.IsInteractive, cancellationToken);
            return ExitCode.Success;
        }

        JournalRecord totals = await ExportFile.WriteAsync(
            file, output => ExportAsync(streams, output, showsProgress: true, cancellationToken));
        Print(arguments, totals, $"exported to {file}");
        return ExitCode.Success;
    }

    private async Task<JournalRecord> ExportAsync(
        IEventStreams streams, Stream output, bool showsProgress, CancellationToken cancellationToken)
    {
        JournalStatistics start = await streams.StatisticsAsync(cancellationToken);
        var exporter = new JournalExporter(streams, start, output);
        long records = start.Events + start.Streams + start.Snapshots;
        JournalRecord totals = showsProgress
            ? await ProgressDisplay.RunAsync(
                Host.Terminal, "exporting", records, report => exporter.RunAsync(report, cancellationToken))
            : await exporter.RunAsync(_ => { }, cancellationToken);
        if (exporter.HasChanged)
        {
            Host.Terminal.WriteRemark(
                $"warning: the events after offset {start.Position} came during the export, and are not in it");
        }

        return totals;
    }
}
