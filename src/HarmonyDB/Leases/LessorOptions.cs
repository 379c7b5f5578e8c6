namespace HarmonyDB.Leases;

/// <summary>How a <see cref="Lessor"/> counts.</summary>
/// <param name="CheckpointInterval">
/// How often what is left of a lease is replicated, and how much later than without it a lease may end after a
/// failover.
/// </param>
/// <param name="FailoverExtension">
/// What a new leader gives every lease on top, for holders that could reach none: the longest election timeout.
/// </param>
internal sealed record LessorOptions(TimeSpan CheckpointInterval, TimeSpan FailoverExtension)
{
    /// <summary>
    /// Most leases ended by one proposal. Each may have many keys, and all of it is one step of applying.
    /// </summary>
    public int RevokesMaximum { get; init; } = 250;

    /// <summary>Most leases told of by one proposal.</summary>
    public int CheckpointsMaximum { get; init; } = 1000;

    /// <summary>
    /// Least time from one proposal to the next, so that a million leases that end together leave room for writes. What
    /// renewals wait for does not wait for it.
    /// </summary>
    public TimeSpan ProposalInterval { get; init; } = TimeSpan.FromMilliseconds(50);
}
