namespace HarmonyDB.Client;

/// <summary>What a read may be. Each read chooses for itself.</summary>
public enum ReadConsistency
{
    /// <summary>
    /// It sees all that was done before it began, by whomever: a leader proves for it that it still leads, by asking a
    /// quorum or, with <c>harmony.raft.lease-reads = on</c>, by its lease.
    /// </summary>
    Linearizable,

    /// <summary>It sees what the node has applied: at once, without a quorum too, and possibly stale.</summary>
    Serializable,

    /// <summary>
    /// As strong as <see cref="Linearizable"/> while all members' clocks stay within
    /// <c>harmony.raft.max-clock-drift-percent</c>: a leader that holds a lease responds without a round trip. Falls
    /// back to <see cref="Linearizable"/> on followers, with <c>harmony.raft.lease-reads = off</c> or without
    /// <c>check-quorum</c>, and over the network.
    /// </summary>
    Lease,
}
