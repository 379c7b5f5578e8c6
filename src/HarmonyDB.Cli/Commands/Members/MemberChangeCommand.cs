using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>
/// What the commands that change the members share: how an address is written, and how the members are printed
/// afterwards.
/// </summary>
internal abstract class MemberChangeCommand : ICommand
{
    private protected MemberChangeCommand(CommandHost host, GlobalOptions globals)
    {
        Host = host;
        Globals = globals;
    }

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public virtual string Notes => "";

    private protected CommandHost Host { get; }

    private protected GlobalOptions Globals { get; }

    /// <inheritdoc/>
    public virtual string UnknownOutcomeRemedy => "harmony member list, to see whether it happened";

    /// <inheritdoc/>
    public abstract Command Describe();

    /// <inheritdoc/>
    public abstract Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken);

    /// <summary>An argument that takes the address of a member's remoting.</summary>
    private protected static Argument<string> AddressArgument() => new("RAFT-ADDRESS")
    {
        Description = "The new node's raft-address (host:port), exactly as in its configuration.",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (Uri.TryCreate("tcp://" + text, UriKind.Absolute, out Uri? url) && url.Port > 0
                && url.AbsolutePath == "/" && url.Authority.Equals(text, StringComparison.OrdinalIgnoreCase))
            {
                return text;
            }

            result.AddError($"'{text}' is not an address; write it as host:port, such as 10.0.0.4:4053.");
            return "";
        },
    };

    /// <summary>Returns the ID of the member that an argument names.</summary>
    private protected async Task<ulong> ResolveAsync(
        EtcdClient client, string member, CancellationToken cancellationToken) =>
        MemberId.Resolve(member, await client.MembersAsync(cancellationToken), Host.Terminal);

    /// <summary>Prints the members, after a line that says what happened.</summary>
    private protected void Print(ParseResult arguments, string line, IReadOnlyList<Member> members)
    {
        if (Globals.Format(arguments) == OutputFormat.Json)
        {
            Host.Terminal.WriteLine(JsonReport.Members(members));
            return;
        }

        Host.Terminal.WriteLine(line);
        Host.Terminal.WriteTable(MemberListCommand.Columns, members.Select(MemberListCommand.Row));
    }
}
