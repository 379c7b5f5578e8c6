using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary><c>harmony member remove</c>: removes a member permanently.</summary>
internal sealed class MemberRemoveCommand : MemberChangeCommand
{
    private readonly Argument<string> _id = MemberId.Argument("The member to remove.");

    public MemberRemoveCommand(CommandHost host, GlobalOptions globals)
        : base(host, globals)
    {
    }

    /// <inheritdoc/>
    public override string[] Examples => ["harmony member remove 3"];

    /// <inheritdoc/>
    public override string Notes => "Its node stops when it learns of the removal, and its data directory cannot be "
        + "used again. Rejected if the remaining voters would have no quorum.";

    /// <inheritdoc/>
    public override Command Describe() => new("remove", "Remove a member from the cluster permanently.") { _id };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = Globals.ConnectEtcd(arguments);
        ulong id = await ResolveAsync(client, arguments.GetRequiredValue(_id), cancellationToken);
        var response = await client.MemberRemoveAsync(new() { ID = id }, cancellationToken);
        Print(arguments, $"member {MemberId.Text(id)} removed", response.Members.ToMembers());
        return ExitCode.Success;
    }
}
