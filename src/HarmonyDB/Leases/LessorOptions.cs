namespace HarmonyDB.Leases;

/// <summary>The settings of a <see cref="Lessor"/>.</summary>
/// <param name="CheckpointInterval">
/// How often a lease's remaining time is replicated. It is also the most by which a stale checkpoint can delay an
/// expiry after a failover.
/// </param>
/// <param name="FailoverExtension">
/// The time that a new leader adds to every lease, for holders that could reach no leader: the longest election
/// timeout.
/// </param>
internal sealed record LessorOptions(TimeSpan CheckpointInterval, TimeSpan FailoverExtension)
{
    /// <summary>
    /// The most leases that one proposal revokes. Each may have many keys, and all are deleted in one apply step.
    /// </summary>
    public int RevokesMaximum { get; init; } = 250;

    /// <summary>The most lease checkpoints in one proposal.</summary>
    public int CheckpointsMaximum { get; init; } = 1000;

    /// <summary>
    /// The minimum time between proposals, so that a million simultaneous expiries leave capacity for writes. Resets
    /// that renewals wait for are exempt.
    /// </summary>
    public TimeSpan ProposalInterval { get; init; } = TimeSpan.FromMilliseconds(50);
}
