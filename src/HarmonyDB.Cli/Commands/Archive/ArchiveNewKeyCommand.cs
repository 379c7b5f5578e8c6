using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive new-key</c>: a random encryption key.</summary>
internal sealed class ArchiveNewKeyCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    public string[] Examples => ["harmony archive new-key > archive.key"];

    public string Notes => "Nothing can be restored without the key. Keep it private, with a copy outside the cluster.";

    public Command Describe()
    {
        var command = new Command("new-key", "Print a new encryption key.");
        globals.RefuseIn(command);
        return command;
    }

    public Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        host.Terminal.WriteLine(ArchiveOptions.NewKey());
        return Task.FromResult(ExitCode.Success);
    }
}
