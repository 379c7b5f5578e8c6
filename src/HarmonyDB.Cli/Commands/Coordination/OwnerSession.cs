using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary>The lease of a lock or an election: renewed in the background, and revoked when it is disposed.</summary>
internal sealed class OwnerSession(IHarmonyDb client, LeaseResult lease, long requestedAt, TimeProvider time)
    : LeaseRenewer(lease.TimeToLive / RenewalsPerLife, lease.TimeToLive * TrustedShare, requestedAt, time),
        IAsyncDisposable
{
    private const int RenewalsPerLife = 4;

    /// <summary>The lease.</summary>
    public long Id => lease.Id;

    /// <inheritdoc/>
    protected override TimeSpan? RetryInterval => TimeSpan.FromMilliseconds(250);

    /// <summary>Grants a lease and starts to renew it.</summary>
    public static async Task<OwnerSession> StartAsync(
        IHarmonyDb client, TimeSpan timeToLive, TimeProvider time, CancellationToken cancellationToken)
    {
        long requestedAt = time.GetTimestamp();
        LeaseResult lease = await client.GrantLeaseAsync(new GrantLeaseRequest(timeToLive), cancellationToken);
        var session = new OwnerSession(client, lease, requestedAt, time);
        _ = session.RunAsync(CancellationToken.None);
        return session;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        End("the command has ended");

        // If this fails, the lease expires.
        await ((Task)client.RevokeLeaseAsync(Id)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    /// <remarks>A node that hangs must leave time to try another one.</remarks>
    protected override Task KeepAliveAsync(CancellationToken cancellationToken) =>
        client.WithTimeout(lease.TimeToLive / RenewalsPerLife).KeepAliveAsync(Id, cancellationToken);
}
