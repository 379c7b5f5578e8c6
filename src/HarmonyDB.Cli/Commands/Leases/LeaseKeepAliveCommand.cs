using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary><c>harmony lease keep-alive</c>: a lease that lives for as long as the command runs.</summary>
internal sealed class LeaseKeepAliveCommand(CommandHost host, GlobalOptions globals) : LeaseCommand(host, globals)
{
    private const int RenewalsPerLife = 3;

    // Leases can have centuries, and timers cannot.
    private static readonly TimeSpan IntervalMaximum = TimeSpan.FromDays(1);

    private readonly Argument<long> _id = LeaseId.Argument();
    private readonly Option<bool> _once = new("--once") { Description = "Renew it once instead of until interrupted." };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony lease keep-alive 694d81417acd4754", "harmony lease keep-alive --once 694d81417acd4754"];

    /// <inheritdoc/>
    public override bool Lasts => true;

    /// <inheritdoc/>
    public override Command Describe() => new("keep-alive", "Keep renewing a lease until interrupted.") { _id, _once };

    private protected override async Task RunAsync(
        IHarmonyDb client, ParseResult arguments, CancellationToken cancellationToken)
    {
        var id = arguments.GetValue(_id);
        var (renewedAt, life, failures, isUnheard) = (0L, TimeSpan.Zero, 0, false);
        while (true)
        {
            var sentAt = Host.Time.GetTimestamp();
            TimeSpan interval;
            try
            {
                var renewed = await ExistingAsync(id, client.KeepAliveAsync(id, cancellationToken));
                if (arguments.GetValue(_once))
                {
                    Print(arguments, renewed);
                    return;
                }

                isUnheard = !TryPrint(arguments, renewed, isUnheard);
                renewedAt = sentAt;
                life = renewed.TimeToLive;
                failures = 0;
                interval = Shorter(life / RenewalsPerLife, IntervalMaximum);
            }
            catch (HarmonyException exception) when (RequestFailure.Of(exception) is { IsTransient: true } failure
                && Host.Time.GetElapsedTime(renewedAt) < life)
            {
                if (failures == 0)
                {
                    Host.Terminal.WriteRemark($"not renewed, trying again until the lease expires: {failure.Message}");
                }

                interval = Shorter(life / RenewalsPerLife, Backoff.After(++failures));
            }

            await Task.Delay(interval, Host.Time, cancellationToken);
        }
    }

    private void Print(ParseResult arguments, LeaseResult renewed) =>
        Print(
            arguments,
            $"lease {LeaseId.Text(renewed.Id)} keepalived with TTL({(long)renewed.TimeToLive.TotalSeconds})",
            () => JsonReport.Lease(renewed));

    /// <summary>Prints a renewal if the output takes it. The lease is not to end for a full disk.</summary>
    private bool TryPrint(ParseResult arguments, LeaseResult renewed, bool isUnheard)
    {
        try
        {
            Print(arguments, renewed);
            return true;
        }
        catch (CommandException exception)
        {
            if (!isUnheard)
            {
                Host.Terminal.WriteRemark($"renewing the lease anyway: {exception.Message}");
            }

            return false;
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
