namespace HarmonyDB.Faults.Histories;

/// <summary>
/// A lease that a client held and then abandoned. Times are those of <see cref="System.Diagnostics.Stopwatch"/>. For
/// the one client that holds it, and a watcher of its keys.
/// </summary>
/// <param name="id">The lease.</param>
/// <param name="timeToLive">What was granted.</param>
/// <param name="granted">When the granting began.</param>
/// <param name="answered">When the response arrived.</param>
internal sealed class LeaseRecord(long id, TimeSpan timeToLive, long granted, long answered)
{
    private readonly Lock _gate = new();

    /// <summary>The lease.</summary>
    public long Id { get; } = id;

    /// <summary>What was granted.</summary>
    public TimeSpan TimeToLive { get; } = timeToLive;

    /// <summary>
    /// When the last renewal that was acknowledged began: until one time to live after it, the lease must be there.
    /// </summary>
    public long Renewed { get; private set; } = granted;

    /// <summary>When the last renewal ended, acknowledged or not: the lease was not extended after that.</summary>
    public long LetGo { get; private set; } = answered;

    /// <summary>Renewals that were acknowledged.</summary>
    public int Renewals { get; private set; }

    /// <summary>Whether its client ended it itself, or tried to.</summary>
    public bool WasRevoked { get; set; }

    /// <summary>When a client first learned that it is gone; null if none did. Set by that client.</summary>
    public long? Gone { get; private set; }

    /// <summary>It was renewed.</summary>
    public void Renew(long begin, long end) => (Renewed, LetGo, Renewals) = (begin, end, Renewals + 1);

    /// <summary>Renewing it was tried, and may have succeeded.</summary>
    public void TriedToRenew(long end) => LetGo = end;

    /// <summary>Records that a client learned that it is gone.</summary>
    public void Miss(long now)
    {
        lock (_gate)
        {
            Gone = Gone is { } earlier ? Math.Min(earlier, now) : now;
        }
    }
}
