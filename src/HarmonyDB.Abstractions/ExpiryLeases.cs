using System.Diagnostics;

namespace HarmonyDB.Client;

/// <summary>
/// The leases of expiring entries. Entries with the same time to live share one for a short while; it is granted for
/// that much longer, so that none expires early.
/// </summary>
internal sealed class ExpiryLeases(IHarmonyDb database)
{
    private const int MaxLeases = 1024;

    private readonly Dictionary<TimeSpan, (Task<LeaseResult> Grant, long Started)> _leases = [];

    /// <summary>Forgets all leases, since one of them was revoked.</summary>
    public void Clear()
    {
        lock (_leases)
        {
            _leases.Clear();
        }
    }

    /// <summary>Returns a lease that lasts at least for a time.</summary>
    public Task<LeaseResult> GrantAsync(TimeSpan timeToLive)
    {
        var seconds = TimeSpan.FromSeconds(Math.Ceiling(timeToLive.TotalSeconds));
        var shared = TimeSpan.FromSeconds(Math.Clamp(Math.Floor(seconds.TotalSeconds / 100), 1, 3600));
        lock (_leases)
        {
            if (!_leases.TryGetValue(seconds, out (Task<LeaseResult> Grant, long Started) lease)
                || lease.Grant is { IsCompleted: true, IsCompletedSuccessfully: false }
                || Stopwatch.GetElapsedTime(lease.Started) >= shared)
            {
                if (_leases.Count == MaxLeases)
                {
                    _leases.Clear();
                }

                lease.Started = Stopwatch.GetTimestamp();
                lease.Grant = RequestAsync(seconds + shared);
                _leases[seconds] = lease;
            }

            return lease.Grant;
        }
    }

    private async Task<LeaseResult> RequestAsync(TimeSpan timeToLive)
    {
        try
        {
            return await database.GrantLeaseAsync(new GrantLeaseRequest(timeToLive)).ConfigureAwait(false);
        }
        catch (OutcomeUnknownException e)
        {
            // Only the lease is in doubt. The write was not sent.
            throw new RequestTimeoutException("An expiring entry got no lease in time. Nothing was written.", e);
        }
    }
}
