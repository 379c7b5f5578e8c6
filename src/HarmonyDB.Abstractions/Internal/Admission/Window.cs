namespace HarmonyDB.Client;

/// <summary>
/// Decides how much may be in flight: what the cluster completes in five unloaded round trips and 50 ms. More would
/// not finish sooner. It would wait in sockets and mailboxes, where a timeout leaves its outcome unknown.
/// </summary>
/// <remarks>
/// Pure. A completion that had more load than the baseline, and took longer, gives a lower bound of the cluster's rate.
/// So the first response tells a slow disk or a long link, which need a large window, from a narrow link.
/// <para>
/// The idea is that of TCP Vegas (Brakmo and Peterson, 1995): time beyond the shortest round trip is time in a queue.
/// As in BBR (Cardwell et al., 2016), the best recent estimate counts, and a pause measures that round trip again.
/// </para>
/// <para>
/// For example, a tiny write alone takes 5 ms, so queueing may take 4 × 5 + 50 = 70 ms. Then 1 MiB completes in 15 ms.
/// That MiB has cost 10 ms, so 7 MiB fit into 70 ms, and the window becomes 7 MiB.
/// </para>
/// </remarks>
/// <param name="minSize">Its size after an idle time.</param>
/// <param name="maxSize">Its largest size.</param>
internal sealed class Window(long minSize, long maxSize)
{
    private const int MaxGrowth = 32;
    private const int RoundTripsPerProbe = 16;

    private static readonly TimeSpan MinQueueing = TimeSpan.FromMilliseconds(50);

    private (long Load, TimeSpan RoundTrip)? _baseline;
    private (long Size, TimeSpan At) _best;
    private TimeSpan _nextProbe;
    private TimeSpan _probeUntil;

    /// <summary>How long the last completion took.</summary>
    public TimeSpan RoundTrip { get; private set; }

    /// <summary>When that was.</summary>
    public TimeSpan LastCompletion { get; private set; }

    /// <summary>The weight of all completions so far.</summary>
    public long CompletedWeight { get; private set; }

    /// <summary>By how much the last completion exceeded the time that the window aims at.</summary>
    public TimeSpan Congestion => RoundTrip > Horizon ? RoundTrip - Horizon : default;

    private long LightLoad => minSize / 32;

    private TimeSpan BaseRoundTrip => _baseline.GetValueOrDefault().RoundTrip;

    // Whatever the load, a write may wait for the flush in progress and for those that begin a new log segment.
    private TimeSpan Queueing => (4 * BaseRoundTrip) + MinQueueing;

    private TimeSpan Horizon => BaseRoundTrip + Queueing;

    public long SizeAt(TimeSpan now) =>
        now - LastCompletion > Horizon ? minSize : Math.Clamp(_best.Size, minSize, maxSize);

    /// <summary>Whether backlogs pause, so that a permit measures the baseline almost alone.</summary>
    public bool IsProbing(TimeSpan now, long inFlight) => now < _probeUntil && inFlight >= LightLoad;

    /// <summary>Learns from a permit whose requests have completed.</summary>
    /// <param name="permit">The permit.</param>
    /// <param name="inFlight">The load now, with the permit's own.</param>
    /// <param name="now">The time.</param>
    public void Completed(Permit permit, long inFlight, TimeSpan now)
    {
        // Of the load that was ahead of this permit, only the part that has completed can have delayed it.
        long load = Math.Min(permit.Ahead, CompletedWeight - permit.CompletedBefore) + permit.Weight;
        CompletedWeight += permit.Weight;
        RoundTrip = now - permit.GrantedAt;
        LastCompletion = now;
        bool wasAlone = permit.Ahead < LightLoad && inFlight - permit.Weight < LightLoad;
        _probeUntil = wasAlone ? default : _probeUntil;
        if (_baseline is not { } baseline || (wasAlone && (load < LightLoad || RoundTrip > Horizon)))
        {
            _baseline = baseline = (load, RoundTrip);
        }
        else if (RoundTrip < baseline.RoundTrip)
        {
            _baseline = baseline = (Math.Min(load, baseline.Load), RoundTrip);
        }

        double growth = Math.Min(MaxGrowth, Queueing / (RoundTrip - baseline.RoundTrip));
        long size = baseline.Load + (long)((load - baseline.Load) * growth);
        if (size >= _best.Size || now - _best.At > Horizon)
        {
            _best = (size, now);
        }

        // A slow round trip may be due to the load, or to a path that has changed. Only the baseline can tell.
        if (minSize < maxSize && Congestion > MinQueueing && now >= _nextProbe)
        {
            _nextProbe = now + (RoundTripsPerProbe * RoundTrip);
            _probeUntil = now + (4 * RoundTrip);
        }
    }
}
