using System.CommandLine;
using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary><c>harmony elect</c>: campaigns in an election, or observes it.</summary>
internal sealed class ElectCommand(CommandHost host, GlobalOptions globals) : OwnershipCommand(host, globals)
{
    private readonly Argument<string?> _proposal = new("PROPOSAL")
    {
        Description = "The value that observers see while this process is the leader.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _listen = new("--listen", "-l")
    {
        Description = "Do not campaign; print each leader's key and value.",
    };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony elect scheduler host-1", "harmony elect --listen scheduler"];

    /// <inheritdoc/>
    public override string Notes =>
        "Once elected, it prints its key and PROPOSAL, and stays the leader until Ctrl+C. "
        + "The exit code is 1 if it loses the leadership.";

    /// <inheritdoc/>
    public override Command Describe()
    {
        Command command = Describe("elect", "Campaign in a leader election, or observe one.");
        command.Add(_proposal);
        command.Add(_listen);
        return command;
    }

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string? proposal = arguments.GetValue(_proposal);
        if (arguments.GetValue(_listen) == proposal is not null || KeyArguments.IsDamaged(proposal))
        {
            throw new CommandException(
                ExitCode.Usage, "give either a PROPOSAL in UTF-8 or --listen", "harmony elect --help");
        }

        if (proposal is not null)
        {
            return await OwnAsync(arguments, Encoding.UTF8.GetBytes(proposal), LeadAsync, cancellationToken);
        }

        CancellationToken readerGone = Host.OutputReaderGone();
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, readerGone);
        using HarmonyDbClient client = Globals.Connect(arguments);
        try
        {
            await Contend(client, arguments)
                .ObserveAsync(leader => Print(arguments, leader, withValue: true), stopping.Token);
        }
        catch (OperationCanceledException) when (readerGone.IsCancellationRequested)
        {
            // Observing ends only by cancellation.
        }

        return ExitCode.OutputClosed;

        Task<int> LeadAsync(KeyValue own, CancellationToken lost)
        {
            Print(arguments, own, withValue: true);
            return HoldAsync(lost, cancellationToken);
        }
    }
}
