using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary><c>harmony lease list</c>: all leases there are.</summary>
internal sealed class LeaseListCommand(CommandHost host, GlobalOptions globals) : LeaseCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony lease list"];

    /// <inheritdoc/>
    public override Command Describe() => new("list", "List the IDs of all leases.");

    private protected override async Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken)
    {
        var all = await client.LeasesAsync(cancellationToken);
        Print(arguments, string.Join('\n', all.Ids.Select(LeaseId.Text).Prepend($"found {all.Ids.Count} leases")), () =>
            JsonReport.Leases(all));
    }
}
