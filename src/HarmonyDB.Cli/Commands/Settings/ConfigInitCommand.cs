using System.CommandLine;
using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Settings;

/// <summary><c>harmony config init</c>: writes the file for what <c>harmony start</c> would run.</summary>
internal sealed class ConfigInitCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private const string Header = """
        # A HarmonyDB node. "harmony config check" checks this file, and "harmony config show --reference" explains
        # every setting. Relative paths begin at the directory in which the node is started.
        #
        # For a cluster, give all nodes the same harmony.cluster.members, and each its own name and addresses.
        # Addresses beyond loopback need harmony.peer.cluster-key, and harmony.server.tls with logins.


        """;

    private readonly NodeArguments _node = new(host);
    private readonly Option<string> _output = new("--output", "-o")
    {
        Description = "The file to create, or - for standard output.",
        HelpName = "FILE",
        DefaultValueFactory = _ => NodeArguments.DefaultFile,
    };

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony config init",
        "harmony config init --name n1 --data-dir /var/lib/harmony -o node.conf",
        "harmony config init --config-file etcd.conf.yml",
    ];

    /// <inheritdoc/>
    public string Notes =>
        $"Takes the arguments of harmony start. It never overwrites a file.\n{NodeArguments.FlagsHelp}";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("init", "Write a configuration file, for one node or from etcd's flags.") { _output };
        _node.AddTo(command);
        globals.RefuseIn(command);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string output = arguments.GetRequiredValue(_output);
        string? path = output == "-" ? null : NewFile.FullPath(output);
        LoadedConfig loaded = _node.Load(arguments, readsDefaultFile: false);
        var settings = HoconText.Settings(loaded.Config.Root, revealsSecrets: true);
        string text = Header + string.Concat(settings.Select(setting => $"{setting.Path} = {setting.Value}\n"));
        if (path is null)
        {
            Array.ForEach(text.TrimEnd().Split('\n'), host.Terminal.WriteLine);
            return ExitCode.Success;
        }

        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows() && !settings.SequenceEqual(HoconText.Settings(loaded.Config.Root)))
        {
            // It has a secret.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        await using (var file = new FileStream(path, options))
        {
            await file.WriteAsync(Encoding.UTF8.GetBytes(text), cancellationToken);
        }

        string option = output == NodeArguments.DefaultFile ? "" : $" --config {output}";
        host.Terminal.WriteLine($"Wrote {path}. Run the node with: harmony start{option}");
        return ExitCode.Success;
    }
}
