using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Settings;

/// <summary><c>harmony config check</c>: what <c>harmony start</c> checks before it starts anything.</summary>
internal sealed class ConfigCheckCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly NodeArguments _node = new(host);

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony config check --config node.conf",
        "harmony config check --config-file etcd.conf.yml",
    ];

    /// <inheritdoc/>
    public string Notes => "Takes the arguments of harmony start. Exit code 2 lists the problems.\n"
        + "It opens neither ports nor the data directory, so the node may be running.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("check", "Check a node's settings and TLS files.");
        _node.AddTo(command);
        globals.RefuseIn(command);
        return command;
    }

    /// <inheritdoc/>
    public Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var (_, settings, source) = _node.Load(arguments);
        foreach (string warning in settings.Warnings)
        {
            host.Terminal.WriteRemark($"warning: {warning}");
        }

        host.Terminal.WriteLine($"The configuration is valid ({source}).");
        host.Terminal.WriteLine($"  name     {settings.Name}");
        host.Terminal.WriteLine($"  members  {string.Join(", ", settings.Members.Select(member => member.Name))}");
        host.Terminal.WriteLine($"  data     {(settings.IsTemporary ? "temporary" : settings.DataDirectory)}");
        return Task.FromResult(ExitCode.Success);
    }
}
