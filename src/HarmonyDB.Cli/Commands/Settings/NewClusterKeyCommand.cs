using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Settings;

/// <summary><c>harmony new-cluster-key</c>: a random secret for the peer port.</summary>
internal sealed class NewClusterKeyCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    public string[] Examples => ["harmony new-cluster-key > cluster.key"];

    public string Notes => """
        Give all nodes the same key: as HARMONY_CLUSTER_KEY or harmony.peer.cluster-key,
        and in an application as ClusterKey. Whoever has it can do everything.
        """;

    public Command Describe()
    {
        var command = new Command("new-cluster-key", "Print a new key for mutual TLS between the nodes.");
        globals.RefuseIn(command);
        return command;
    }

    public Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        host.Terminal.WriteLine(ClusterKey.New());
        return Task.FromResult(ExitCode.Success);
    }
}
