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
    private readonly Argument<long> _revision = new("REVISION") { Description = "The oldest revision that can still be read and watched from afterwards." };
    private readonly Option<bool> _physical = new("--physical") { Description = "Wait until the space can be used again, for as long as --timeout, instead of leaving that to later writes." };

    public CompactCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples => ["harmony compact 1200", "harmony compact --physical --timeout 60m 1200"];

    /// <inheritdoc/>
    public string Notes => "No key is lost: the newest version of each stays. The file becomes no shorter, but what is freed in it is used again.";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "the same again: 'has been compacted' says that it happened, and later writes free the rest";

    /// <inheritdoc/>
    public Command Describe()
    {
        _revision.Expect(revision => revision >= 1, "REVISION is one that was, so it is 1 or more.");
        return new Command("compact", "Lets the history of keys before a revision go.") { _revision, _physical };
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = _globals.Connect(arguments);
        var revision = arguments.GetValue(_revision);
        var result = await client.CompactAsync(new CompactRequest(revision) { Physical = arguments.GetValue(_physical) }, cancellationToken);
        _host.Terminal.WriteLine(_globals.Format(arguments) == OutputFormat.Json ? JsonReport.Done(result.Header) : $"compacted revision {revision}");
        return ExitCode.Success;
    }
}
