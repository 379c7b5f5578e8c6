namespace HarmonyDB.Leases;

/// <summary>A lease as the leader that counts its time sees it. Times are of that leader's monotonic clock.</summary>
internal sealed class LeaseTimer
{
    /// <summary>Begins to count.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="grantedAt">The entry that granted it.</param>
    /// <param name="timeToLive">What it was granted.</param>
    public LeaseTimer(long id, ulong grantedAt, TimeSpan timeToLive)
    {
        Id = id;
        GrantedAt = grantedAt;
        TimeToLive = timeToLive;
    }

    /// <summary>The lease.</summary>
    public long Id { get; }

    /// <summary>
    /// The log entry that granted it. What is proposed names it: by the time it is applied, another lease may have the
    /// id.
    /// </summary>
    public ulong GrantedAt { get; }

    /// <summary>What it was granted, and what each renewal gives it anew.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>From when on it may be ended.</summary>
    public TimeSpan Expiry { get; set; }

    /// <summary>When what is left of it is to be replicated; never, for one that ends before.</summary>
    public TimeSpan CheckpointAt { get; set; }

    /// <summary>
    /// When to look at it next: its key in the <see cref="LeaseQueue"/>. At or before what is due; a renewal need not
    /// move it.
    /// </summary>
    public TimeSpan Due { get; set; }

    /// <summary>Its place in the <see cref="LeaseQueue"/>.</summary>
    public int QueueIndex { get; set; }

    /// <summary>Whether the replicated state has less than the whole time to live as what is left.</summary>
    public bool IsCheckpointed { get; set; }

    /// <summary>
    /// Whether it was renewed since, and the replicated state must say so before anybody hears of it.
    /// </summary>
    public bool NeedsReset { get; set; }

    /// <summary>
    /// What was proposed about it and is not applied yet; one thing at a time, so that what is applied is what was
    /// proposed.
    /// </summary>
    public LeaseProposal UnderWay { get; set; }

    /// <summary>
    /// Whether an earlier proposal, of which nothing was heard, may still end it: until that is known it cannot be
    /// renewed, whatever became of later ones.
    /// </summary>
    public bool MayStillEnd { get; set; }
}

/// <summary>What a leader proposes about a lease.</summary>
internal enum LeaseProposal
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>That it ends.</summary>
    Revoke,

    /// <summary>What is left of it, or that all of it is.</summary>
    Checkpoint,
}
