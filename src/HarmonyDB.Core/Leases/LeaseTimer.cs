namespace HarmonyDB.Leases;

/// <summary>The leader's timer for one lease. Times are on that leader's monotonic clock.</summary>
internal sealed class LeaseTimer
{
    /// <summary>Creates the timer.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="grantedAt">The entry that granted it.</param>
    /// <param name="timeToLive">The granted time to live.</param>
    public LeaseTimer(long id, ulong grantedAt, TimeSpan timeToLive)
    {
        Id = id;
        GrantedAt = grantedAt;
        TimeToLive = timeToLive;
    }

    /// <summary>The lease.</summary>
    public long Id { get; }

    /// <summary>
    /// The log entry that granted it. Proposals carry it, since another lease may have the id by the time they are
    /// applied.
    /// </summary>
    public ulong GrantedAt { get; }

    /// <summary>The granted time to live, which each renewal restores.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>The earliest time at which it may be revoked.</summary>
    public TimeSpan Expiry { get; set; }

    /// <summary>When to replicate its remaining time; never, if it expires earlier.</summary>
    public TimeSpan CheckpointAt { get; set; }

    /// <summary>
    /// When to check it next: its key in the <see cref="LeaseQueue"/>. It may be earlier than necessary, so a renewal
    /// need not move it.
    /// </summary>
    public TimeSpan Due { get; set; }

    /// <summary>Its index in the <see cref="LeaseQueue"/>.</summary>
    public int QueueIndex { get; set; }

    /// <summary>Whether the replicated remaining time is less than the full time to live.</summary>
    public bool IsCheckpointed { get; set; }

    /// <summary>
    /// Whether it was renewed since its checkpoint. The replicated state must be reset before the renewal is confirmed.
    /// </summary>
    public bool NeedsReset { get; set; }

    /// <summary>
    /// Its proposal that is not applied yet. There is one at a time, so an applied change is always the one that was
    /// proposed.
    /// </summary>
    public LeaseProposal InFlight { get; set; }

    /// <summary>
    /// Whether an earlier proposal with an unknown outcome may still revoke it. Until that is known it cannot be
    /// renewed, whatever the outcome of later proposals.
    /// </summary>
    public bool MayStillBeRevoked { get; set; }
}

/// <summary>What a leader proposes about a lease.</summary>
internal enum LeaseProposal
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>Its revocation.</summary>
    Revoke,

    /// <summary>Its remaining time, or a reset to the full time to live.</summary>
    Checkpoint,
}
