using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal unskip</c>: shows a skipped event again.</summary>
internal sealed class JournalUnskipCommand(CommandHost host, GlobalOptions globals) : RepairCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony journal unskip order-17 42"];

    /// <inheritdoc/>
    public override string Notes => "Queries and projections that have passed its offset do not get it.";

    protected override RepairKind Kind => RepairKind.Unskip;

    protected override Command DescribeOwn() => NewCommand("unskip", "Show a skipped event again.");

    protected override string DefaultReason(ParseResult arguments) => "undo a skip";

    protected override PreparedRepair Prepare(StoredEvent seen, ParseResult arguments, CancellationToken token) =>
        new(options => Repairs.UnskipAsync(seen, options, token));
}
