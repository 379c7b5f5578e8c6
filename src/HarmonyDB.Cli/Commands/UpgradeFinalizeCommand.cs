using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands;

/// <summary><c>harmony upgrade finalize</c>: raises the cluster version.</summary>
internal sealed class UpgradeFinalizeCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    /// <inheritdoc/>
    public string[] Examples => ["harmony upgrade finalize"];

    /// <inheritdoc/>
    public string Notes =>
        "Needed only with harmony.cluster.auto-upgrade = off. Afterwards no member can run an older release.";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "run it again; that does no harm";

    /// <inheritdoc/>
    public Command Describe() => new("finalize", "Raise the cluster version to the newest that all members support.");

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using HarmonyDbClient client = globals.Connect(arguments);
        int version = await client.FinalizeUpgradeAsync(cancellationToken);
        host.Terminal.WriteLine(globals.Format(arguments) == OutputFormat.Json
            ? JsonReport.ClusterVersion(version)
            : $"the cluster is at version {version}");
        return ExitCode.Success;
    }
}
