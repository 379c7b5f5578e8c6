using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary><c>harmony move-leader</c>: another member leads from now on.</summary>
internal sealed class MoveLeaderCommand : MemberChangeCommand
{
    private readonly Argument<string> _id =
        MemberId.Argument("The voter that becomes the leader; by default the most up-to-date one.");

    public MoveLeaderCommand(CommandHost host, GlobalOptions globals)
        : base(host, globals)
    {
        _id.Arity = ArgumentArity.ZeroOrOne;
    }

    /// <inheritdoc/>
    public override string[] Examples => ["harmony move-leader 2", "harmony move-leader"];

    /// <inheritdoc/>
    public override string Notes => "A leader that stops gracefully transfers leadership automatically.";

    /// <inheritdoc/>
    public override string UnknownOutcomeRemedy => "harmony status, to see which member leads";

    /// <inheritdoc/>
    public override Command Describe() => new("move-leader", "Transfer leadership to another member.") { _id };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        (Uri endpoint, ulong leader) = await FindLeaderAsync(arguments, cancellationToken);
        using var client = Globals.ConnectEtcd(arguments, [endpoint]);
        IReadOnlyList<Member> members = await client.MembersAsync(cancellationToken);
        ulong target = arguments.GetValue(_id) is { } member ? MemberId.Resolve(member, members, Host.Terminal) : 0;
        await client.MoveLeaderAsync(endpoint, new() { TargetID = target }, cancellationToken);
        if (Globals.Format(arguments) == OutputFormat.Json)
        {
            Host.Terminal.WriteLine(JsonReport.MoveLeader(leader, target));
        }
        else
        {
            Host.Terminal.WriteLine(
                $"leadership went from {MemberId.Text(leader)} to "
                + $"{(target == 0 ? "another member" : MemberId.Text(target))}");
        }

        return ExitCode.Success;
    }

    // An endpoint that leads comes first: what members call themselves may mean nothing here, as with containers behind
    // forwarded ports.
    private async Task<(Uri Endpoint, ulong Id)> FindLeaderAsync(
        ParseResult arguments, CancellationToken cancellationToken)
    {
        IReadOnlyList<Uri> endpoints = Globals.Endpoints(arguments);
        EndpointReport[] reports = await Task.WhenAll(
            endpoints.Select(endpoint =>
                EndpointReport.AskAsync(endpoint, one => Globals.ConnectEtcd(arguments, one), cancellationToken)));

        // A deposed leader may not know it yet; the node with the newest term does.
        EndpointReport? newest = reports.Where(report => report.IsHealthy).MaxBy(report => report.Status!.RaftTerm);
        if (newest is null)
        {
            throw new CommandException(
                ExitCode.Unavailable,
                reports.All(report => report.Status is null) ? reports[0].Error! : "the cluster has no leader",
                "harmony status");
        }

        ulong id = newest.Status!.Leader;
        int index = Array.FindIndex(reports, report => report.Status?.Header.MemberId == id);
        if (index >= 0)
        {
            return (endpoints[index], id);
        }

        using var any = Globals.ConnectEtcd(arguments, [new Uri(newest.Endpoint)]);
        Member? leader = (await any.MembersAsync(cancellationToken)).FirstOrDefault(member => member.Id == id);
        if (leader?.ClientUrl(new Uri(newest.Endpoint)) is { } url)
        {
            return (url, id);
        }

        throw new CommandException(
            ExitCode.Unavailable, $"the leader, member {MemberId.Text(id)}, is not among the endpoints, and has no "
                + "usable client URL",
            "add the leader to --endpoints");
    }
}
