using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Projections;

/// <summary><c>harmony projections parked</c>: lists the events that a projection has skipped.</summary>
internal sealed class ProjectionParkedCommand(CommandHost host, GlobalOptions globals)
    : ProjectionCommand(host, globals)
{
    private readonly Argument<int> _version = VersionArgument(isRequired: false);

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony projections parked balances", "harmony projections parked balances 2 -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "Each line has the version, the event's offset, persistence id and sequence number, and the error. "
        + "'harmony journal events' prints the event itself.";

    /// <inheritdoc/>
    public override Command Describe() =>
        new("parked", "List the events that a projection has parked.") { Name, _version };

    protected override async Task RunAsync(
        ProjectionCatalog catalog, ParseResult arguments, CancellationToken cancellationToken)
    {
        foreach (ProjectionStatus status in await FindAsync(catalog, arguments, _version, cancellationToken))
        {
            await foreach (ProjectionFailure parked in
                catalog.ParkedAsync(status.Name, status.Version, cancellationToken))
            {
                string line = $"{status.Version}\t{parked.Position}\t{ByteText.ForLine(parked.PersistenceId ?? "")}\t"
                    + $"{parked.SequenceNumber}\t{ByteText.ForLine(parked.Error)}";
                Print(arguments, status, line, json => WriteFields(json, parked));
            }
        }
    }
}
