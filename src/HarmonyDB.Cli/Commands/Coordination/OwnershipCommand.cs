using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary>What <c>lock</c> and <c>elect</c> share: wait for a name, own it, and release it.</summary>
internal abstract class OwnershipCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly Argument<string> _name = new("NAME") { Description = "The name. Its keys begin with NAME/." };
    private readonly Option<int> _timeToLive = new("--ttl")
    {
        Description = "The time after which a process that has died loses its ownership.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 10,
    };

    /// <summary>Does what the owner does.</summary>
    /// <param name="own">The owner's key.</param>
    /// <param name="lost">Canceled when the ownership is lost or in doubt.</param>
    /// <returns>The exit code.</returns>
    protected delegate Task<int> Owner(KeyValue own, CancellationToken lost);

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public abstract string Notes { get; }

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "run the command again; a lease that was granted will expire";

    protected CommandHost Host => host;

    protected GlobalOptions Globals => globals;

    /// <inheritdoc/>
    public abstract Command Describe();

    /// <inheritdoc/>
    public abstract Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken);

    /// <summary>Creates a command with the shared argument and option.</summary>
    protected Command Describe(string name, string description)
    {
        _timeToLive.Expect(seconds => seconds is >= 1 and <= 86_400, "--ttl must be 1 to 86400 seconds.");
        _name.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && (text.Length == 0 || KeyArguments.IsDamaged(text)))
            {
                result.AddError("NAME must be UTF-8 text, and not empty.");
            }
        });
        return new Command(name, description) { _name, _timeToLive };
    }

    protected Contender Contend(IHarmonyDb client, ParseResult arguments) =>
        new(client, arguments.GetRequiredValue(_name), host.Time);

    /// <summary>Waits for the name, runs <paramref name="owner"/>, and releases the name.</summary>
    /// <exception cref="CommandException">The ownership was lost before the owner ended.</exception>
    protected async Task<int> OwnAsync(
        ParseResult arguments, byte[] value, Owner owner, CancellationToken cancellationToken)
    {
        string name = ByteText.ForLine(arguments.GetRequiredValue(_name));
        using HarmonyDbClient client = globals.Connect(arguments);
        await using var session = await OwnerSession.StartAsync(
            client, TimeSpan.FromSeconds(arguments.GetValue(_timeToLive)), host.Time, cancellationToken);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, session.Ended);
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(session.Ended);
        Contender contender = Contend(client, arguments);
        Task watching = Task.CompletedTask;
        bool isQuiet = !host.Terminal.IsInteractive;
        try
        {
            KeyValue own = await contender.AcquireAsync(session.Id, value, ReportWaiting, waiting.Token);
            watching = contender.DeletionAsync(own, lost.Token).ContinueWith(_ => lost.Cancel(), TaskScheduler.Default);
            return await owner(own, lost.Token);
        }
        catch (OperationCanceledException exception)
            when (session.Ended.IsCancellationRequested || lost.IsCancellationRequested)
        {
            string cause = session.Ended.IsCancellationRequested
                ? "its lease could not be renewed"
                : "its key was deleted";
            throw new CommandException(
                ExitCode.Failed, $"lost {name}: {cause}", "check harmony status --cluster, or use a longer --ttl",
                exception);
        }
        finally
        {
            await lost.CancelAsync();
            await watching;
        }

        void ReportWaiting()
        {
            if (!isQuiet)
            {
                host.Terminal.WriteRemark($"waiting for {name}");
            }

            isQuiet = true;
        }
    }

    /// <summary>Waits for Ctrl+C, which is the normal way to end the ownership.</summary>
    protected static async Task<int> HoldAsync(CancellationToken lost, CancellationToken interrupted)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, interrupted);
        await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lost.ThrowIfCancellationRequested();
        return ExitCode.Success;
    }

    /// <summary>Prints an owner's key, and its value on the next line if asked to.</summary>
    protected void Print(ParseResult arguments, KeyValue owner, bool withValue) => host.Terminal.WriteLine(
        globals.Format(arguments) == OutputFormat.Json
            ? JsonReport.RangePage([owner])
            : ByteText.ForLine(owner.Key.Span) + (withValue ? "\n" + ByteText.ForLine(owner.Value.Span) : ""));
}
