using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary>What the commands about leases share.</summary>
internal abstract class LeaseCommand : ICommand
{
    private readonly GlobalOptions _globals;

    private protected LeaseCommand(CommandHost host, GlobalOptions globals)
    {
        Host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public virtual string Notes => "";

    /// <inheritdoc/>
    public virtual bool Lasts => false;

    private protected CommandHost Host { get; }

    /// <inheritdoc/>
    public virtual string UnknownOutcomeRemedy => "harmony lease list, to see whether it exists";

    /// <inheritdoc/>
    public abstract Command Describe();

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = _globals.Connect(arguments);
        await RunAsync(client, arguments, cancellationToken);
        return ExitCode.Success;
    }

    private protected abstract Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken);

    /// <summary>Prints a line for people, or a document for programs.</summary>
    private protected void Print(ParseResult arguments, string line, Func<string> json) =>
        Host.Terminal.WriteLine(_globals.Format(arguments) == OutputFormat.Json ? json() : line);

    /// <summary>Awaits a request to which etcd responds without an error when the lease does not exist.</summary>
    private protected static async Task<T> ExistingAsync<T>(long id, Task<T> request)
    {
        try
        {
            return await request;
        }
        catch (LeaseException exception) when (exception.InnerException is null)
        {
            throw new CommandException(ExitCode.NotFound, $"there is no lease {id:x16}: it has ended or never existed");
        }
    }
}
