namespace HarmonyDB.Simulation;

/// <summary>What a seed that found nothing came to.</summary>
/// <param name="SimulatedTicks">Simulated time, in ticks.</param>
/// <param name="Operations">Operations that clients began.</param>
/// <param name="Acknowledged">Operations that were acknowledged.</param>
/// <param name="Elections">Terms that had a leader.</param>
/// <param name="Crashes">Processes that ended.</param>
/// <param name="Messages">Messages sent between nodes.</param>
/// <param name="Steps">Times a node's invariants were checked.</param>
/// <param name="States">Distinct states of the keyspace that were compared between nodes.</param>
/// <param name="TraceHash">Hash of all that happened.</param>
/// <param name="Faults">How often each fault struck.</param>
internal sealed record SeedResult(
    long SimulatedTicks,
    long Operations,
    long Acknowledged,
    long Elections,
    long Crashes,
    long Messages,
    long Steps,
    long States,
    ulong TraceHash,
    FaultCounters Faults)
{
    /// <summary>How many nodes stopped, or did not start, as their files were damaged.</summary>
    public required int DamageFound { get; init; }

    /// <inheritdoc cref="ClusterSimulation.RepairCount"/>
    public int Repairs { get; init; }

    /// <summary>How many data directories were quarantined as corrupt and recreated.</summary>
    public required int Rejoins { get; init; }

    /// <summary>How many commands for the event streams had a result.</summary>
    public required int StreamResults { get; init; }

    /// <summary>How many forwarded batches got their results on the follower.</summary>
    public required int Delegated { get; init; }

    /// <summary>How many attempts were reported as not written.</summary>
    public required int Refused { get; init; }

    /// <summary>What the <see cref="RandomOperator"/> did.</summary>
    public required IReadOnlyList<string> Procedures { get; init; }

    /// <summary>How many reads a read lease served.</summary>
    public required int LeaseReads { get; init; }
}
