using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>The usual help, followed by notes and by examples that can be copied and run.</summary>
internal sealed class HelpWithExamples : SynchronousCommandLineAction
{
    private readonly HelpAction _help;
    private readonly IReadOnlyDictionary<Command, (string Notes, string[] Examples)> _examples;
    private readonly GlobalOptions _globals;

    public HelpWithExamples(
        HelpAction help,
        IReadOnlyDictionary<Command, (string Notes, string[] Examples)> examples,
        GlobalOptions globals)
    {
        _globals = globals;
        _help = help;
        _examples = examples;
    }

    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        var exitCode = InvokeWithout(_globals.RefusedBy(parseResult.CommandResult.Command), parseResult);
        if (_examples.TryGetValue(parseResult.CommandResult.Command, out var more))
        {
            var output = parseResult.InvocationConfiguration.Output;
            if (more.Notes.Length > 0)
            {
                output.WriteLine("Notes:");
                output.WriteLine("  " + more.Notes.Replace("\n", "\n  ", StringComparison.Ordinal));
                output.WriteLine();
            }

            output.WriteLine("Examples:");
            foreach (var example in more.Examples)
            {
                output.WriteLine("  " + example);
            }

            output.WriteLine();
        }

        return exitCode;
    }

    private int InvokeWithout(IReadOnlyList<Option> refused, ParseResult parseResult)
    {
        // All commands share these.
        foreach (var option in refused)
        {
            option.Hidden = true;
        }

        var exitCode = _help.Invoke(parseResult);
        foreach (var option in refused)
        {
            option.Hidden = false;
        }

        return exitCode;
    }
}
