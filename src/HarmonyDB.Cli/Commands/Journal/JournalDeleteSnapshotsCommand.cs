using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal delete-snapshots</c>: deletes snapshots of a persistence id.</summary>
internal sealed class JournalDeleteSnapshotsCommand(CommandHost host, GlobalOptions globals)
    : JournalCommand(host, globals)
{
    private readonly Argument<string> _id = PersistenceId.NewArgument();
    private readonly Option<long> _after = NumberOption("--after", "Only those after this sequence number.");
    private readonly Option<long> _through = NumberOption("--through", "Only those up to this sequence number.");
    private readonly Option<long> _keep = NumberOption("--keep", "Keep the id's newest N snapshots.");
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Delete also a state that the remaining events and snapshots cannot rebuild.",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
    [
        "harmony journal delete-snapshots account-7 --dry-run",
        "harmony journal delete-snapshots account-7 --after 900",
        "harmony journal delete-snapshots account-7 --keep 1 --yes",
    ];

    /// <inheritdoc/>
    public override string Notes =>
        "Without options it deletes all. A running actor keeps its state; its next recovery starts from the newest "
        + "snapshot that is left. Without --force, it cannot then delete events that no snapshot covers any more.";

    private Confirmation Confirmation => field ??= new(Host);

    protected override Command DescribeOwn()
    {
        var command = new Command("delete-snapshots", "Delete snapshots of a persistence id.")
        {
            _id, _after, _through, _keep, _force,
        };
        Confirmation.AddTo(command);
        return command;
    }

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        string id = arguments.GetRequiredValue(_id);
        StreamInfo stream = await PersistenceId.FindAsync(streams, id, cancellationToken);
        Selection selected = await SelectAsync(streams, id, arguments, cancellationToken);
        if (!arguments.GetValue(_force) && LossOf(stream, selected) is { } loss)
        {
            throw WouldLose(id, loss);
        }

        string what = $"{ByteText.Count(selected.Count, "snapshot")} of {ByteText.ForLine(id)}{Numbers(selected)}";
        if (selected.Count > 0 && await Confirmation.ConfirmAsync(arguments, $"delete {what}", cancellationToken))
        {
            await ProgressDisplay.SpinAsync(Host.Terminal, "deleting", () => arguments.GetValue(_force)
                ? DeleteAsync(streams, id, selected, cancellationToken)
                : DropAsync(streams, id, selected, cancellationToken));
        }

        bool isDryRun = Confirmation.IsDryRun(arguments);
        string done = isDryRun ? "would delete" : "deleted";
        Host.Terminal.WriteLine(IsJson(arguments)
            ? JsonReport.Write(json =>
            {
                json.WriteString("stream", id);
                JsonReport.Number(json, "snapshots", selected.Count);
                json.WriteBoolean("dry_run", isDryRun);
            })
            : $"{done} {what}");
        return ExitCode.Success;
    }

    private static CommandException WouldLose(string id, string loss) => new(
        ExitCode.Failed,
        $"{ByteText.Excerpt(id)} could not recover its state without these snapshots: {loss}",
        "--keep 1 to keep the newest, or --force to lose that state");

    // The bounds spare a newer snapshot that the actor has saved meanwhile.
    private static Task DeleteAsync(IEventStreams streams, string id, Selection shown, CancellationToken token) =>
        streams.DeleteSnapshotsAsync(
            id, new() { MinSequenceNumber = shown.Lowest, MaxSequenceNumber = shown.Highest }, token);

    // The actor may have deleted events or snapshots since the check, so the database checks again.
    private static async Task DropAsync(IEventStreams streams, string id, Selection shown, CancellationToken token)
    {
        if (!await streams.Own().DropSnapshotsAsync(id, shown.Lowest, shown.Highest, token))
        {
            throw WouldLose(id, "its actor has deleted events or snapshots meanwhile");
        }
    }

    // Why a recovery would end with another state than before; null if it would not.
    private static string? LossOf(StreamInfo stream, Selection selected)
    {
        if (selected.Count == 0 || selected.NewestKept > selected.Highest)
        {
            return null;
        }

        if (stream.DeletedThrough > (selected.NewestKept ?? 0))
        {
            return $"its events through {stream.DeletedThrough} are deleted";
        }

        return stream.HighestSequenceNumber == 0 ? "it has no events in this journal" : null;
    }

    private static string Numbers(Selection selected) => selected.Count switch
    {
        0 => "",
        1 => $", at sequence number {selected.Lowest}",
        _ => $", at the sequence numbers {selected.Lowest} to {selected.Highest}",
    };

    private async Task<Selection> SelectAsync(
        IEventStreams streams, string id, ParseResult arguments, CancellationToken cancellationToken)
    {
        long after = arguments.GetResult(_after) is null ? -1 : arguments.GetValue(_after);
        long through = arguments.GetResult(_through) is null ? long.MaxValue : arguments.GetValue(_through);
        long toKeep = arguments.GetValue(_keep);
        Selection selected = default;
        await foreach (long number in streams.ListSnapshotsAsync(id, new(), cancellationToken)
            .Select(snapshot => snapshot.SequenceNumber))
        {
            bool isKept = toKeep-- > 0 || number <= after || number > through;
            selected = isKept
                ? selected with { NewestKept = selected.NewestKept ?? number }
                : new(selected.Count + 1, number, Math.Max(selected.Highest, number), selected.NewestKept);
        }

        return selected;
    }

    private readonly record struct Selection(long Count, long Lowest, long Highest, long? NewestKept);
}
