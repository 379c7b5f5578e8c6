using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary><c>harmony member update</c>: changes a member's Raft address.</summary>
internal sealed class MemberUpdateCommand(CommandHost host, GlobalOptions globals) : MemberChangeCommand(host, globals)
{
    private readonly Argument<string> _member = MemberId.Argument("The member that has moved.");
    private readonly Argument<string> _address = AddressArgument();

    /// <inheritdoc/>
    public override string[] Examples => ["harmony member update n3 10.0.0.7:4053"];

    /// <inheritdoc/>
    public override string Notes => "Restart the member's node with the same raft-address in its configuration.";

    /// <inheritdoc/>
    public override Command Describe() => new("update", "Change the Raft address of a member.") { _member, _address };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string address = arguments.GetRequiredValue(_address);
        using EtcdClient client = Globals.ConnectEtcd(arguments);
        ulong id = await ResolveAsync(client, arguments.GetRequiredValue(_member), cancellationToken);
        var response = await client.MemberUpdateAsync(
            new() { ID = id, PeerURLs = { RemoteConversions.PeerUrl(address) } }, cancellationToken);
        Print(arguments, $"member {MemberId.Text(id)} now has the address {address}", response.Members.ToMembers());
        return ExitCode.Success;
    }
}
