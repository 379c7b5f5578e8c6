using HarmonyDB.Keyspace;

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
    /// <summary>The most leases that one proposal revokes.</summary>
    public int RevokesMaximum { get; init; } = 250;

    /// <summary>
    /// A proposal takes no further lease once it deletes this much, since that happens in one apply step. A larger
    /// lease still ends as a whole.
    /// </summary>
    public LeaseSize StepSize { get; init; } = new(Keys: 1000, Bytes: 4 << 20);

    /// <summary>The most lease checkpoints in one proposal.</summary>
    public int CheckpointsMaximum { get; init; } = 1000;

    /// <summary>
    /// The minimum time between proposals, so that a million simultaneous expiries leave capacity for writes. Resets
    /// that renewals wait for are exempt. A proposal that reaches <see cref="StepSize"/> with fewer leases than
    /// <see cref="RevokesMaximum"/> is followed by that part of the time.
    /// </summary>
    public TimeSpan ProposalInterval { get; init; } = TimeSpan.FromMilliseconds(50);
}
