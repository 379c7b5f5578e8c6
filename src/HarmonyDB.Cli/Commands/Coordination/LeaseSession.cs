using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary>A lease that is renewed in the background, and revoked when the session is disposed.</summary>
internal sealed class LeaseSession : IAsyncDisposable
{
    // The session counts as lost this far into the TTL, which leaves the owner time to stop before the lease expires.
    private const double SafeShare = 0.8;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly IHarmonyDb _client;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _lost;
    private readonly Task _renewing;

    private LeaseSession(IHarmonyDb client, TimeProvider time, LeaseResult lease, long requestedAt)
    {
        (_client, _time, Id) = (client, time, lease.Id);
        _lost = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        Extend(lease.TimeToLive, requestedAt);
        _renewing = RenewAsync(lease.TimeToLive / 4);
    }

    /// <summary>The lease.</summary>
    public long Id { get; }

    /// <summary>Canceled when the lease is gone, or could not be renewed and is about to expire.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Grants a lease and starts to renew it.</summary>
    public static async Task<LeaseSession> StartAsync(
        IHarmonyDb client, TimeSpan timeToLive, TimeProvider time, CancellationToken cancellationToken)
    {
        long requestedAt = time.GetTimestamp();
        LeaseResult lease = await client.GrantLeaseAsync(new GrantLeaseRequest(timeToLive), cancellationToken);
        return new LeaseSession(client, time, lease, requestedAt);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _lost.CancelAsync();
        await _renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _lost.Dispose();

        // If this fails, the lease expires.
        await ((Task)_client.RevokeLeaseAsync(Id)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Extend(TimeSpan timeToLive, long requestedAt)
    {
        TimeSpan remaining = (timeToLive * SafeShare) - _time.GetElapsedTime(requestedAt);
        _lost.CancelAfter(remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero);
    }

    private async Task RenewAsync(TimeSpan interval)
    {
        // A node that hangs must leave time to try another one.
        IHarmonyDb client = _client.WithTimeout(interval);
        for (TimeSpan pause = interval; ;)
        {
            await Task.Delay(pause, _time, Lost);
            long requestedAt = _time.GetTimestamp();
            try
            {
                Extend((await client.KeepAliveAsync(Id, Lost)).TimeToLive, requestedAt);
                pause = interval;
            }
            catch (HarmonyException exception) when (RequestFailure.Of(exception)!.IsTransient)
            {
                pause = RetryInterval;
            }
            catch (HarmonyException)
            {
                await _lost.CancelAsync();
            }
        }
    }
}
