using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal stats</c>: prints a journal's counters.</summary>
internal sealed class JournalStatsCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony journal stats", "harmony journal stats --journal sharding -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "Deleted events count until their space is free. PENDING is the number of such deletes and of large writes in "
        + "progress. Deleted events that a projection has yet to handle stay, and are named below the table.";

    protected override Command DescribeOwn() => new("stats", "Print the position and the size of a journal.");

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        JournalStatistics s = await streams.StatisticsAsync(cancellationToken);
        if (IsJson(arguments))
        {
            Host.Terminal.WriteLine(JsonReport.Write(json =>
            {
                JsonReport.Number(json, "position", s.Position);
                JsonReport.Number(json, "streams", s.Streams);
                JsonReport.Number(json, "events", s.Events);
                JsonReport.Number(json, "event_bytes", s.EventBytes);
                JsonReport.Number(json, "snapshots", s.Snapshots);
                JsonReport.Number(json, "snapshot_bytes", s.SnapshotBytes);
                JsonReport.Number(json, "pending", s.Pending);
            }));
            return ExitCode.Success;
        }

        string[] row =
        [
            $"{s.Position}", ByteText.Number(s.Streams), ByteText.Number(s.Events), ByteText.Size(s.EventBytes),
            ByteText.Number(s.Snapshots), ByteText.Size(s.SnapshotBytes), ByteText.Number(s.Pending),
        ];
        Host.Terminal.WriteTable(
            [">POSITION", ">IDS", ">EVENTS", ">EVENT SIZE", ">SNAPSHOTS", ">SNAPSHOT SIZE", ">PENDING"], [row]);
        foreach (ProjectionHold hold in s.Holds)
        {
            Host.Terminal.WriteLine(
                $"kept for the projection {hold.Name}, version {hold.Version}: "
                + $"{ByteText.Count(hold.Events, "deleted event")} of {ByteText.Size(hold.Bytes)}");
        }

        return ExitCode.Success;
    }
}
