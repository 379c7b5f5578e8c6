using System.CommandLine;
using Google.Protobuf;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>What the archive's commands that ask a running cluster share: one long request, and its errors.</summary>
internal abstract class ArchiveRequestCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromDays(1);

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public abstract string Notes { get; }

    /// <inheritdoc/>
    public abstract string UnknownOutcomeRemedy { get; }

    /// <inheritdoc/>
    public Command Describe()
    {
        Command command = DescribeOwn();
        var surplus = new Argument<string[]>("SURPLUS") { Hidden = true };
        command.Add(surplus);
        command.Validators.Add(result =>
        {
            string[] words =
                [.. command.Arguments.SelectMany(a => result.GetResult(a)?.Tokens ?? []).Select(token => token.Value)];
            if (result.GetResult(surplus)?.Tokens.Count > 0 || words.Any(IsLocationOrOption))
            {
                result.AddError(
                    $"Unexpected argument. '{command.Name}' asks a running cluster, and takes no URL, key or "
                    + $"--config: {Examples[0]} --endpoints HOST:PORT");
            }
        });
        return command;
    }

    /// <inheritdoc/>
    public abstract Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken);

    protected abstract Command DescribeOwn();

    protected void Print(ParseResult arguments, string text, string json) =>
        host.Terminal.WriteLine(globals.Format(arguments) == OutputFormat.Json ? json : text);

    protected async Task<T> CallAsync<T>(
        ParseResult arguments,
        string title,
        string method,
        IMessage request,
        MessageParser<T> parser,
        CancellationToken token)
        where T : class, IMessage<T>
    {
        using EtcdClient client = globals.ConnectEtcd(arguments);

        // This finds a member with a leader, or fails within the usual timeout.
        await client.MemberListAsync(new MemberListRequest { Linearizable = true }, token);
        using EtcdClient patient = client.WithTimeout(globals.Timeout(arguments, DefaultTimeout));
        try
        {
            return await ProgressDisplay.SpinAsync(
                host.Terminal,
                title,
                () => patient.CallAsync(method, request, parser, isWrite: true, needsLeader: false, token));
        }
        catch (EtcdException e) when (e.IsUnknownMethod)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"{e.Endpoint.Authority} does not have this command: it runs etcd, or HarmonyDB before 0.10.0",
                "upgrade it, or name an upgraded member in --endpoints",
                e);
        }
    }

    private static bool IsLocationOrOption(string word) => word is ['-', '-', ..]
        || word.Contains("://", StringComparison.Ordinal) || (Path.IsPathRooted(word) && Directory.Exists(word));
}
