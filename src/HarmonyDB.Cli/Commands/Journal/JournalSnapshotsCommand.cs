using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal snapshots</c>: lists the snapshots of a persistence id.</summary>
internal sealed class JournalSnapshotsCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private readonly Argument<string> _id = PersistenceId.NewArgument();
    private readonly Option<long> _limit = NumberOption("--limit", "List at most N snapshots; 0 for all.");

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony journal snapshots account-7", "harmony journal snapshots account-7 --limit 1 -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "Each line has the sequence number, the time and the stored size in bytes, separated by tabs. "
        + "The table 'snapshots' of 'harmony sql' has their content.";

    /// <inheritdoc/>
    public override bool Lasts => true;

    protected override Command DescribeOwn() =>
        new("snapshots", "List the snapshots of a persistence id, newest first.") { _id, _limit };

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        (string id, long left) = (arguments.GetRequiredValue(_id), arguments.GetValue(_limit));
        await PersistenceId.FindAsync(streams, id, cancellationToken);
        await foreach (SnapshotInfo snapshot in streams.ListSnapshotsAsync(id, new(), cancellationToken))
        {
            Host.Terminal.WriteLine(IsJson(arguments)
                ? JsonReport.Write(json =>
                {
                    json.WriteString("stream", id);
                    JsonReport.Number(json, "sequence_number", snapshot.SequenceNumber);
                    JsonReport.Number(json, "timestamp", snapshot.Timestamp);
                    JsonReport.Number(json, "size", snapshot.Bytes);
                })
                : $"{snapshot.SequenceNumber}\t{Timestamps.ForLine(snapshot.Timestamp)}\t{snapshot.Bytes}");
            if (--left == 0)
            {
                break;
            }
        }

        return ExitCode.Success;
    }
}
