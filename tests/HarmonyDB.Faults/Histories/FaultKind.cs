namespace HarmonyDB.Faults.Histories;

/// <summary>What is done to a cluster.</summary>
internal enum FaultKind
{
    /// <summary>Processes are killed, and start again.</summary>
    Kill,

    /// <summary>Processes are paused for a while.</summary>
    Pause,

    /// <summary>The network between members is cut for a while; now and then one of them is killed meanwhile.</summary>
    Partition,

    /// <summary>Another member is asked to lead.</summary>
    LeaderMove,

    /// <summary>A node joins as a learner, gets its vote, and another one leaves.</summary>
    Replacement,
}
