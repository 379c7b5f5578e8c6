using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary><c>harmony lease timetolive</c>: a lease's remaining time.</summary>
internal sealed class LeaseTimeToLiveCommand(CommandHost host, GlobalOptions globals) : LeaseCommand(host, globals)
{
    private readonly Argument<long> _id = LeaseId.Argument();
    private readonly Option<bool> _keys = new("--keys") { Description = "Also print the keys attached to it." };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony lease timetolive 694d81417acd4754 --keys"];

    /// <inheritdoc/>
    public override Command Describe() => new("timetolive", "Print the remaining TTL of a lease.") { _id, _keys };

    private protected override async Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken)
    {
        var hasKeys = arguments.GetValue(_keys);
        var request = new TimeToLiveRequest(arguments.GetValue(_id)) { Keys = hasKeys };
        var found = await ExistingAsync(request.Id, client.TimeToLiveAsync(request, cancellationToken));
        var keys = hasKeys
            ? $", attached keys([{string.Join(' ', found.Keys.Select(key => ByteText.ForLine(key.Span)))}])"
            : "";
        Print(
            arguments,
            $"lease {LeaseId.Text(found.Id)} granted with TTL({(long)found.Granted.TotalSeconds}s), "
                + $"remaining({(long)found.Remaining.TotalSeconds}s){keys}",
            () => JsonReport.TimeToLive(found));
    }
}
