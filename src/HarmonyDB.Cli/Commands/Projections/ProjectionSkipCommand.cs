using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Projections;

/// <summary><c>harmony projections skip</c>: parks the event at which a projection is failing.</summary>
internal sealed class ProjectionSkipCommand(CommandHost host, GlobalOptions globals) : ProjectionCommand(host, globals)
{
    private readonly Argument<int> _version = VersionArgument(isRequired: false);

    /// <inheritdoc/>
    public override string[] Examples => ["harmony projections skip balances", "harmony projections skip balances 2"];

    /// <inheritdoc/>
    public override string Notes =>
        "The projection continues without that one event. Only a rebuild gives it to the handler again.";

    /// <inheritdoc/>
    public override Command Describe() => new("skip", "Park the failing event, and continue.") { Name, _version };

    protected override async Task RunAsync(
        ProjectionCatalog catalog, ParseResult arguments, CancellationToken cancellationToken)
    {
        bool hasSkipped = false;
        foreach (ProjectionStatus status in await FindAsync(catalog, arguments, _version, cancellationToken))
        {
            if (status.Failure is { } failure
                && await catalog.SkipAsync(status.Name, status.Version, failure.Position, cancellationToken))
            {
                hasSkipped = true;
                Print(
                    arguments,
                    status,
                    $"projection {status.Name}, version {status.Version}, parked {ByteText.ForLine($"{failure}")}",
                    json => WriteFields(json, failure));
            }
        }

        if (!hasSkipped)
        {
            throw new CommandException(
                ExitCode.Failed, "the projection is not stopped at a failing event", "harmony projections list");
        }
    }
}
