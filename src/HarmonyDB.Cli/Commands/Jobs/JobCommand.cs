using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Jobs;

/// <summary>What the commands under <c>harmony jobs</c> share: the connection, errors and output.</summary>
internal abstract class JobCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public abstract string Notes { get; }

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "harmony jobs list";

    protected Terminal Terminal => host.Terminal;

    protected Argument<string> Name { get; } = new("NAME") { Description = "The job." };

    /// <summary>All commands of the group.</summary>
    public static ICommand[] All(CommandHost host, GlobalOptions globals) =>
    [
        new JobListCommand(host, globals),
        new JobHistoryCommand(host, globals),
        .. JobActionCommand.Each(host, globals),
    ];

    /// <inheritdoc/>
    public abstract Command Describe();

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using HarmonyDbClient client = globals.Connect(arguments);
        try
        {
            await RunAsync(new HarmonyJobs(new HarmonyCollections(client)), arguments, cancellationToken);
            return ExitCode.Success;
        }
        catch (Exception e) when (e is KeyNotFoundException or ArgumentException)
        {
            int code = e is ArgumentException ? ExitCode.Usage : ExitCode.NotFound;
            throw new CommandException(code, ByteText.ForLine(e.Message), "harmony jobs list");
        }
        catch (CollectionException e)
        {
            throw new CommandException(
                ExitCode.Failed, ByteText.ForLine(e.Message), "harmony collections get harmony.jobs");
        }
    }

    protected static string? Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    protected static string OutcomeOf(RecordedRun run) => run.Outcome.ToString().ToLowerInvariant();

    protected static void WriteFields(Utf8JsonWriter json, RecordedRun run)
    {
        json.WriteString("due", run.Due.UtcDateTime);
        json.WriteNumber("attempt", run.Attempt);
        json.WriteString("node", run.Node);
        json.WriteString("started", run.Started.UtcDateTime);
        if (run.Duration is { } duration)
        {
            json.WriteNumber("duration_seconds", duration.TotalSeconds);
        }

        json.WriteString("outcome", OutcomeOf(run));
        json.WriteString("error", run.Error);
    }

    protected bool IsJson(ParseResult arguments) => globals.Format(arguments) == OutputFormat.Json;

    protected abstract Task RunAsync(HarmonyJobs jobs, ParseResult arguments, CancellationToken cancellationToken);
}
