namespace HarmonyDB.Raft;

/// <summary>
/// How a leader replicates to a peer (Raft paper, sections 5.3 and 7; Raft dissertation, section 10.2.2; etcd's
/// progress states).
/// </summary>
public enum ProgressState
{
    /// <summary>Where the logs agree is not known: one AppendEntries at a time looks for it.</summary>
    Probe,

    /// <summary>The logs agree: entries are pipelined, without waiting for responses.</summary>
    Replicate,

    /// <summary>
    /// The peer lacks entries that are no longer in the log: it gets a snapshot, and no entries until it has it.
    /// </summary>
    Snapshot,
}
