using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal skip</c>: hides an event.</summary>
internal sealed class JournalSkipCommand(CommandHost host, GlobalOptions globals) : RepairCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples =>
    [
        "harmony journal skip order-17 42 --reason \"written by a faulty build\"",
        "harmony journal skip order-17 42 --reason duplicate --snapshots delete --yes",
    ];

    /// <inheritdoc/>
    public override string Notes =>
        "The event's bytes stay, and 'harmony journal unskip' shows it again. The id's running actor cannot write "
        + "until it has recovered again.";

    protected override RepairKind Kind => RepairKind.Skip;

    protected override Command DescribeOwn() =>
        NewCommand("skip", "Hide an event from recoveries, queries and projections.");

    protected override PreparedRepair Prepare(StoredEvent seen, ParseResult arguments, CancellationToken token) =>
        new(options => Repairs.SkipAsync(seen, options, token));
}
