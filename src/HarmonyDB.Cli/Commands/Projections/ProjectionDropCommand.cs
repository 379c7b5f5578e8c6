using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Projections;

/// <summary><c>harmony projections drop</c>: deletes one version of a projection.</summary>
internal sealed class ProjectionDropCommand(CommandHost host, GlobalOptions globals) : ProjectionCommand(host, globals)
{
    private readonly Argument<int> _version = VersionArgument(isRequired: true);

    /// <inheritdoc/>
    public override string[] Examples => ["harmony projections drop balances 1"];

    /// <inheritdoc/>
    public override string Notes =>
        "Events and external targets are not touched. If a running program still has this version, it starts again "
        + "from the beginning, and an external handler gets all events again.";

    /// <inheritdoc/>
    public override Command Describe() =>
        new("drop", "Delete a version's read model, parked events and checkpoint.") { Name, _version };

    protected override async Task RunAsync(
        ProjectionCatalog catalog, ParseResult arguments, CancellationToken cancellationToken)
    {
        ProjectionStatus status = (await FindAsync(catalog, arguments, _version, cancellationToken))[0];
        await catalog.DropAsync(status.Name, status.Version, cancellationToken);
        PrintDone(arguments, status, "dropped");
    }
}
