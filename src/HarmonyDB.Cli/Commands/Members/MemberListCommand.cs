using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary><c>harmony member list</c>: the members, as the replicated configuration has them.</summary>
internal sealed class MemberListCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;

    public MemberListCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <summary>Columns of a table of members.</summary>
    public static IReadOnlyList<string> Columns { get; } =
        ["id", "name", "raft address", "client endpoints", "votes", "zone?"];

    /// <inheritdoc/>
    public string[] Examples => ["harmony member list", "harmony member list -w json"];

    /// <summary>A member in such a table.</summary>
    public static IReadOnlyList<string> Row(Member member) =>
    [
        MemberId.Text(member.Id), member.Name, member.RaftAddress, string.Join(',', member.ClientUrls),
        member.IsLearner ? "no, learner" : "yes", member.Zone ?? "",
    ];

    /// <inheritdoc/>
    public Command Describe() => new("list", "List the members of the cluster.");

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = _globals.ConnectEtcd(arguments);
        var members = await client.MembersAsync(cancellationToken);
        if (_globals.Format(arguments) == OutputFormat.Json)
        {
            _host.Terminal.WriteLine(JsonReport.Members(members));
            return ExitCode.Success;
        }

        _host.Terminal.WriteTable(Columns, members.Select(Row));
        return ExitCode.Success;
    }
}
