namespace HarmonyDB.Client;

/// <summary>What a read may be. Each read chooses for itself.</summary>
public enum ReadConsistency
{
    /// <summary>
    /// It sees all that was done before it began, by whomever: a leader proves for it that it still leads, by asking a quorum or, with
    /// <c>harmony.raft.lease-reads = on</c>, by its lease.
    /// </summary>
    Linearizable,

    /// <summary>It sees what the node has applied: at once, without a quorum too, and possibly stale.</summary>
    Serializable,

    /// <summary>
    /// The same as <see cref="Linearizable"/> while all members' clocks keep within <c>harmony.raft.max-clock-drift-percent</c>: a leader that has a lease answers at once,
    /// without asking anyone. Where there is no lease it is a <see cref="Linearizable"/> read: on other nodes, with <c>harmony.raft.lease-reads = off</c> or without
    /// <c>check-quorum</c>, and through a client over the network.
    /// </summary>
    Lease,
}
