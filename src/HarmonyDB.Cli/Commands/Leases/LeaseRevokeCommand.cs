using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary><c>harmony lease revoke</c>: the end of a lease and of its keys.</summary>
internal sealed class LeaseRevokeCommand(CommandHost host, GlobalOptions globals) : LeaseCommand(host, globals)
{
    private readonly Argument<long> _id = LeaseId.Argument();

    /// <inheritdoc/>
    public override string[] Examples => ["harmony lease revoke 694d81417acd4754"];

    /// <inheritdoc/>
    public override Command Describe() => new("revoke", "End a lease now, and delete its keys.") { _id };

    private protected override async Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken)
    {
        var id = arguments.GetValue(_id);
        var revoked = await client.RevokeLeaseAsync(id, cancellationToken);
        Print(arguments, $"lease {LeaseId.Text(id)} revoked", () => JsonReport.Done(revoked.Header));
    }
}
