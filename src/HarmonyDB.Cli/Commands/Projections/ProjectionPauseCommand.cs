using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Projections;

/// <summary><c>harmony projections pause</c> and <c>resume</c>.</summary>
internal sealed class ProjectionPauseCommand(CommandHost host, GlobalOptions globals, bool pauses)
    : ProjectionCommand(host, globals)
{
    private readonly Argument<int> _version = VersionArgument(isRequired: false);

    /// <inheritdoc/>
    public override string[] Examples =>
        [$"harmony projections {Verb} balances", $"harmony projections {Verb} balances 2"];

    /// <inheritdoc/>
    public override string Notes => pauses
        ? "The pause outlasts restarts. The read model stays readable, and callers of WaitAsync wait."
        : "A projection that is failing retries its event at once.";

    private string Verb => pauses ? "pause" : "resume";

    /// <inheritdoc/>
    public override Command Describe() =>
        new(Verb, pauses ? "Stop handling events." : "Continue from the checkpoint.") { Name, _version };

    protected override async Task RunAsync(
        ProjectionCatalog catalog, ParseResult arguments, CancellationToken cancellationToken)
    {
        foreach (ProjectionStatus status in await FindAsync(catalog, arguments, _version, cancellationToken))
        {
            bool exists = await catalog.SetPausedAsync(status.Name, status.Version, pauses, cancellationToken);
            PrintDone(arguments, status, exists ? $"{Verb}d" : "dropped");
        }
    }
}
