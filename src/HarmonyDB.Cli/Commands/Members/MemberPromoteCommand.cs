using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary><c>harmony member promote</c>: gives a learner that has caught up a vote.</summary>
internal sealed class MemberPromoteCommand : MemberChangeCommand
{
    private readonly Argument<string> _id = MemberId.Argument("The learner.");

    public MemberPromoteCommand(CommandHost host, GlobalOptions globals)
        : base(host, globals)
    {
    }

    /// <inheritdoc/>
    public override string[] Examples => ["harmony member promote 4"];

    /// <inheritdoc/>
    public override Command Describe() => new("promote", "Promote a caught-up learner to voter.") { _id };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = Globals.ConnectEtcd(arguments);
        ulong id = await ResolveAsync(client, arguments.GetRequiredValue(_id), cancellationToken);
        var response = await client.MemberPromoteAsync(new() { ID = id }, cancellationToken);
        Print(arguments, $"member {MemberId.Text(id)} votes", response.Members.ToMembers());
        return ExitCode.Success;
    }
}
