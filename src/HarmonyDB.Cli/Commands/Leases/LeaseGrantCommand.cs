using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary><c>harmony lease grant</c>: a new lease.</summary>
internal sealed class LeaseGrantCommand(CommandHost host, GlobalOptions globals) : LeaseCommand(host, globals)
{
    private const long SecondsMax = 9_000_000_000;

    private readonly Argument<long> _seconds = new("SECONDS")
    {
        Description = "The TTL. A very short one is raised to outlast an election.",
    };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony lease grant 60"];

    /// <inheritdoc/>
    public override Command Describe()
    {
        _seconds.Expect(seconds => seconds is >= 1 and <= SecondsMax, $"SECONDS must be 1 to {SecondsMax}.");
        return new Command("grant", "Create a lease and print its ID.") { _seconds };
    }

    private protected override async Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken)
    {
        var granted = await client.GrantLeaseAsync(
            new GrantLeaseRequest(TimeSpan.FromSeconds(arguments.GetValue(_seconds))), cancellationToken);
        Print(
            arguments,
            $"lease {LeaseId.Text(granted.Id)} granted with TTL({(long)granted.TimeToLive.TotalSeconds}s)",
            () => JsonReport.Lease(granted));
    }
}
