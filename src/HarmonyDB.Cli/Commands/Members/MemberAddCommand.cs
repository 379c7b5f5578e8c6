using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>
/// <c>harmony member add</c>: adds a member, whose node is then started with an empty data directory.
/// </summary>
internal sealed class MemberAddCommand : MemberChangeCommand
{
    private readonly Argument<string> _address = AddressArgument();
    private readonly Option<bool> _learner =
        new("--learner") { Description = "Keep it a learner until 'harmony member promote'." };

    public MemberAddCommand(CommandHost host, GlobalOptions globals)
        : base(host, globals)
    {
    }

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony member add 10.0.0.4:4053", "harmony member add 10.0.0.4:4053 --learner"];

    /// <inheritdoc/>
    public override string Notes =>
        "A new member starts as a learner, so it does not affect the quorum. Start its node next, with an empty data "
            + "directory, harmony.cluster.join = on, and this address. It is promoted to voter when it has caught up, "
            + "unless --learner is given.";

    /// <inheritdoc/>
    public override Command Describe() => new("add", "Add a member to the cluster.") { _address, _learner };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string address = arguments.GetRequiredValue(_address);
        using var client = Globals.ConnectEtcd(arguments);
        var added = await client.MemberAddAsync(
            MemberLists.Adding(address, arguments.GetValue(_learner)), cancellationToken);
        var (id, members) = (added.Member.ID, added.Members.ToMembers());
        Print(
            arguments,
            $"member {MemberId.Text(id)} added; now start its node with harmony.cluster.join = on and "
                + $"raft-address {address}",
            members);
        return ExitCode.Success;
    }
}
