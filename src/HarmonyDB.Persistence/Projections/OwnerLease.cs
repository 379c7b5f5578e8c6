using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// The lease of all owner keys that a node has in one database. Renewals write nothing to the log. It is renewed
/// while the node can read, until the database says that it is gone. An owner that is cut off needs no clock, since it
/// cannot commit.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class OwnerLease(IHarmonyDb database, CancellationToken stopping)
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(1);
    private static readonly RangeRequest Probe = new(ProjectionKeys.AllStates) { CountOnly = true };

    private readonly Lock _lock = new();
    private Task<long>? _grant;
    private int _owned;

    /// <summary>The lease; null if there is none.</summary>
    public long? Id => Volatile.Read(ref _grant) is { IsCompletedSuccessfully: true } grant ? grant.Result : null;

    /// <summary>How many projections the node runs in this database.</summary>
    public int Owned => Volatile.Read(ref _owned);

    /// <summary>Counts terms that begin or, if negative, end.</summary>
    public void CountOwned(int change) => Interlocked.Add(ref _owned, change);

    /// <summary>The lease, which is granted if there is none.</summary>
    public Task<long> GetAsync()
    {
        lock (_lock)
        {
            return _grant = _grant is null or { IsFaulted: true } ? GrantAsync() : _grant;
        }
    }

    /// <summary>Deletes the owner keys, so that other nodes take over at once. If that fails, they expire.</summary>
    public async Task RevokeAsync(TimeSpan timeout)
    {
        try
        {
            await (Id is { } id ? database.WithTimeout(timeout).RevokeLeaseAsync(id) : Task.CompletedTask)
                .ConfigureAwait(false);
        }
        catch (HarmonyException)
        {
            // There is no quorum, or the lease is gone already.
        }
    }

    private async Task<long> GrantAsync()
    {
        LeaseResult lease =
            await database.GrantLeaseAsync(new GrantLeaseRequest(TimeToLive), stopping).ConfigureAwait(false);
        _ = RenewAsync(new Renewer(database.WithTimeout(TimeToLive / 2), lease.Id));
        return lease.Id;
    }

    private async Task RenewAsync(Renewer renewer)
    {
        await renewer.RunAsync(stopping).ConfigureAwait(false);
        lock (_lock)
        {
            // A node that stops keeps the id, to revoke the lease.
            _grant = stopping.IsCancellationRequested ? _grant : null;
        }
    }

    private sealed class Renewer(IHarmonyDb database, long id)
        : LeaseRenewer(RenewalInterval, validity: null, grantSentAt: 0, TimeProvider.System)
    {
        protected override async Task KeepAliveAsync(CancellationToken cancellationToken)
        {
            // A member whose disk has stalled could still renew, but it gets no more events.
            await database.RangeAsync(Probe, cancellationToken).ConfigureAwait(false);
            await database.KeepAliveAsync(id, cancellationToken).ConfigureAwait(false);
        }
    }
}
