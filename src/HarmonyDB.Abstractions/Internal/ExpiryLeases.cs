namespace HarmonyDB.Client;

/// <summary>
/// The leases of expiring entries. Entries whose deadlines are close share one that ends after all of them. Its end
/// deletes its keys in one step, so it takes only a bounded amount. Thread-safe.
/// </summary>
/// <param name="grant">Grants a lease.</param>
/// <param name="slack">By what part of its time to live a lease may outlast an entry; at least two seconds.</param>
/// <param name="time">The clocks that tell a lease's age.</param>
internal sealed class ExpiryLeases(Func<GrantLeaseRequest, Task<LeaseResult>> grant, double slack, TimeProvider time)
{
    private const int MaxLeases = 4096;
    private const int MaxKeysPerLease = 1000;
    private const int MaxBytesPerLease = 4 << 20;
    private const int MaxMarginSeconds = 3600;

    // How much faster the leader's clock may run. NTP slews each clock by up to 0.05 %.
    private const double MaxClockRate = 1.001;

    private readonly long _started = time.GetTimestamp();

    // Ordered by their ends. All times are seconds.
    private readonly List<SharedLease> _open = [];

    /// <summary>Creates the leases of a database.</summary>
    public ExpiryLeases(IHarmonyDb database, double slack)
        : this(request => database.GrantLeaseAsync(request), slack, TimeProvider.System)
    {
    }

    /// <summary>Forgets all leases, since one of them was revoked.</summary>
    public void Clear()
    {
        lock (_open)
        {
            _open.Clear();
        }
    }

    /// <summary>Returns a lease that lasts at least for a time.</summary>
    /// <param name="timeToLive">The time.</param>
    /// <param name="keys">How many keys the caller attaches to it.</param>
    /// <param name="bytes">The size of those keys and their values.</param>
    public Task<LeaseResult> GrantAsync(TimeSpan timeToLive, int keys, long bytes)
    {
        double seconds = Math.Max(1, Math.Ceiling(timeToLive.TotalSeconds));
        double maxDelay = Math.Max(2, seconds * slack);
        lock (_open)
        {
            double now = time.GetElapsedTime(_started).TotalSeconds * MaxClockRate;
            SharedLease lease = Find(now, seconds, maxDelay)
                ?? Open(now, seconds + Math.Min(Math.Floor(maxDelay / 2), MaxMarginSeconds));
            lease.Keys += keys;
            lease.Bytes += bytes;
            return lease.Grant;
        }
    }

    private SharedLease? Find(double now, double seconds, double maxDelay)
    {
        int at = FirstEndingFrom(now + seconds);
        while (at < _open.Count && _open[at].End <= now + seconds + maxDelay)
        {
            // The monotonic clock stops while a machine is suspended, so the wall clock must agree.
            SharedLease lease = _open[at];
            double age = (time.GetUtcNow() - lease.RequestedAt).TotalSeconds;
            if (lease.TakesEntries(now) && age + seconds <= lease.Length)
            {
                return lease;
            }

            _open.RemoveAt(at);
        }

        return null;
    }

    private SharedLease Open(double now, double length)
    {
        _open.RemoveAll(lease => !lease.TakesEntries(now));
        if (_open.Count == MaxLeases)
        {
            _open.Clear();
        }

        var opened = new SharedLease(now + length, length, time.GetUtcNow(), RequestAsync(length));
        _open.Insert(FirstEndingFrom(opened.End), opened);
        return opened;
    }

    private int FirstEndingFrom(double end)
    {
        (int low, int high) = (0, _open.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_open[middle].End < end)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private async Task<LeaseResult> RequestAsync(double seconds)
    {
        try
        {
            return await grant(new GrantLeaseRequest(TimeSpan.FromSeconds((long)seconds))).ConfigureAwait(false);
        }
        catch (OutcomeUnknownException e)
        {
            // Only the lease is in doubt. The write was not sent.
            throw new RequestTimeoutException("An expiring entry got no lease in time. Nothing was written.", e);
        }
    }

    // The end counts from before the request, so the leader's is never earlier.
    private sealed record SharedLease(double End, double Length, DateTimeOffset RequestedAt, Task<LeaseResult> Grant)
    {
        public int Keys { get; set; }

        public long Bytes { get; set; }

        // Failovers and outages prolong a lease unseen, so an old one would keep short-lived entries far too long.
        public bool TakesEntries(double now) =>
            Keys < MaxKeysPerLease && Bytes < MaxBytesPerLease && End - now >= Length / 2
            && Grant is not { IsCompleted: true, IsCompletedSuccessfully: false };
    }
}
