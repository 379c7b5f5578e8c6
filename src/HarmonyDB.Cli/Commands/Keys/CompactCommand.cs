using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Keys;

/// <summary><c>harmony compact</c>: lets the history before a revision go.</summary>
internal sealed class CompactCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;
    private readonly Argument<long> _revision = new("REVISION")
    {
        Description = "The oldest revision that stays readable and watchable.",
    };
    private readonly Option<bool> _physical = new("--physical")
    {
        Description = "Wait, up to --timeout, until the space is free for reuse. By default later writes free it.",
    };

    public CompactCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples => ["harmony compact 1200", "harmony compact --physical --timeout 60m 1200"];

    /// <inheritdoc/>
    public string Notes => "The newest version of each key is kept. Freed space is reused; 'harmony defrag' shrinks "
        + "the file.";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "run it again: 'has been compacted' means that it succeeded, and later "
        + "writes free the rest";

    /// <inheritdoc/>
    public Command Describe()
    {
        _revision.Expect(revision => revision >= 1, "REVISION must be 1 or more.");
        return new Command("compact", "Discard the history of keys before a revision.") { _revision, _physical };
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = _globals.Connect(arguments);
        var revision = arguments.GetValue(_revision);
        var result = await client.CompactAsync(
            new CompactRequest(revision) { Physical = arguments.GetValue(_physical) }, cancellationToken);
        _host.Terminal.WriteLine(_globals.Format(arguments) == OutputFormat.Json
            ? JsonReport.Done(result.Header)
            : $"compacted revision {revision}");
        return ExitCode.Success;
    }
}
