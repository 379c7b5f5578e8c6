using System.CommandLine;
using System.CommandLine.Parsing;
using Akka.Configuration;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Settings;

/// <summary><c>harmony config show</c>: the settings that a node would run with.</summary>
internal sealed class ConfigShowCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly NodeArguments _node = new(host);
    private readonly Option<bool> _changed = new("--changed") { Description = "Leave out settings at their default." };
    private readonly Option<bool> _reference = new("--reference")
    {
        Description = "Print every setting with its meaning, range and default instead.",
    };

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony config show --config node.conf --changed",
        "harmony config show --reference",
    ];

    /// <inheritdoc/>
    public string Notes => "Takes the arguments of harmony start, and prints HOCON. Secrets are masked.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("show", "Print a node's settings after includes, variables and overrides.")
        {
            _changed, _reference,
        };
        _node.AddTo(command);
        globals.RefuseIn(command);
        command.Validators.Add(result =>
        {
            Option[] given = [.. result.Children.OfType<OptionResult>().Where(o => !o.Implicit).Select(o => o.Option)];
            if (given.Length > 1 && given.Contains(_reference))
            {
                result.AddError("--reference takes no other option.");
            }
        });
        return command;
    }

    /// <inheritdoc/>
    public Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        IEnumerable<string> lines = arguments.GetValue(_reference)
            ? [HarmonyConfig.ReferenceText.TrimEnd()]
            : Lines(_node.Load(arguments).Config, arguments.GetValue(_changed));
        foreach (string line in lines.SelectMany(text => text.ReplaceLineEndings("\n").Split('\n')))
        {
            host.Terminal.WriteLine(line);
        }

        return Task.FromResult(ExitCode.Success);
    }

    private static IEnumerable<string> Lines(Config given, bool onlyChanged)
    {
        Config defaults = NodeArguments.ProcessDefaults(given).WithFallback(HarmonyConfig.Reference);

        // Other top-level keys are the file's own variables, which may hold secrets under any name.
        return from setting in HoconText.Settings(given.WithFallback(defaults).Root)
                   .Except(onlyChanged ? HoconText.Settings(defaults.Root) : [])
               where setting.Path.Split('.')[0] is "harmony" or "akka"
               let isSecret = setting.Path.Contains("password", StringComparison.OrdinalIgnoreCase)
                   || setting.Path.Contains("secret", StringComparison.OrdinalIgnoreCase)
               select $"{setting.Path} = {(isSecret && setting.Value != "\"\"" ? "\"***\"" : setting.Value)}";
    }
}
