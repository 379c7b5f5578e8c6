using System.Diagnostics;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Samples.LeaderElection;

/// <summary>
/// A candidate for a task that only one process may run at a time. The candidate that creates the key holds it while
/// its lease lives. The key's create revision is the fencing token: it grows with each holder, so a former holder's
/// writes can be rejected.
/// </summary>
internal sealed class Election
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(2);

    private readonly IHarmonyDb _database;
    private readonly byte[] _key;
    private readonly byte[] _name;

    /// <summary>Creates a candidate; nothing is asked yet.</summary>
    /// <param name="database">The database.</param>
    /// <param name="what">The name of the election.</param>
    /// <param name="name">The candidate, for others to read.</param>
    public Election(IHarmonyDb database, string what, string name)
    {
        (_database, _key, _name) =
            (database, Encoding.UTF8.GetBytes($"/election/{what}"), Encoding.UTF8.GetBytes(name));
    }

    /// <summary>Waits until this candidate is elected.</summary>
    /// <returns>
    /// The leadership, until it is resigned or lost. Run <see cref="Leadership.KeepAsync"/> from now on.
    /// </returns>
    public async Task<Leadership> CampaignAsync(CancellationToken cancellationToken)
    {
        var asked = Stopwatch.GetTimestamp();
        var lease = await _database.GrantLeaseAsync(new GrantLeaseRequest(TimeToLive), cancellationToken);
        try
        {
            return await CampaignAsync(lease.Id, asked, cancellationToken);
        }
        catch
        {
            // It may have been elected without learning of it, which would block all others until the lease ends.
            await Leadership.TryRevokeAsync(_database, lease.Id);
            throw;
        }
    }

    private async Task<Leadership> CampaignAsync(long lease, long renewed, CancellationToken cancellationToken)
    {
        while (true)
        {
            var txn = await _database.TxnAsync(
                new TxnRequest
                {
                    Compares = [TxnCompare.Version(_key, TxnCompareResult.Equal, 0)],
                    Success = [new PutRequest(_key, _name) { Lease = lease }],
                },
                cancellationToken);
            if (txn.Succeeded)
            {
                return new Leadership(_database, _key, lease, TimeToLive, renewed, txn.Header.Revision);
            }

            // From the very next revision on: the deletion cannot come between the transaction and the watch. The lease
            // is kept alive meanwhile.
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var gone = DeletedAsync(txn.Header.Revision + 1, waiting.Token);
            try
            {
                while (await Task.WhenAny(gone, Task.Delay(TimeToLive / 4, cancellationToken)) != gone)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    var asked = Stopwatch.GetTimestamp();
                    await _database.KeepAliveAsync(lease, cancellationToken);
                    renewed = asked;
                }

                await gone;
            }
            finally
            {
                // The watch ends, too, when the lease is lost.
                await waiting.CancelAsync();
            }
        }
    }

    private async Task DeletedAsync(long revision, CancellationToken cancellationToken)
    {
        await foreach (var response in _database.WatchAsync(
            new WatchRequest(_key) { StartRevision = revision, WithoutPuts = true }, cancellationToken))
        {
            if (response.Events.Count > 0)
            {
                return;
            }
        }
    }
}
