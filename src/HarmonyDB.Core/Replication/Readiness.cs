namespace HarmonyDB.Replication;

/// <summary>What a node's health check reports, by the outcome of its linearizable read.</summary>
/// <param name="IfReadable">The report if the read succeeds.</param>
/// <param name="IfNotReadable">The report if it fails.</param>
internal sealed record Readiness(HealthVerdict IfReadable, HealthVerdict IfNotReadable)
{
    /// <summary>The readiness of a node with listed members, or without data. Only its read decides.</summary>
    public static Readiness Listed { get; } = new(new(HealthLevel.Healthy), new(HealthLevel.Degraded));

    /// <summary>The readiness of a node whose members come from Akka.Cluster, until its replica runs.</summary>
    public static Readiness Starting { get; } = new(new(HealthLevel.Unhealthy), new(HealthLevel.Unhealthy));

    /// <summary>Whether a database exists, so that the node does not wait for a bootstrap.</summary>
    public bool KnowsDatabase { get; init; }

    /// <summary>Whether this node, or one that it can reach, has known a leader within the last seconds.</summary>
    public bool SeesQuorum { get; init; }

    /// <summary>Whether this node has seen another database or a copy lately, or awaits a node's report.</summary>
    public bool MayHaveRival { get; init; }

    /// <summary>Whether this node is leaving, and has no vote left that a spare could take over.</summary>
    public bool MayStop { get; init; }
}

/// <summary>A level and its reason.</summary>
/// <param name="Level">The level.</param>
/// <param name="Text">The reason, with the remedy; null if the caller knows better.</param>
internal sealed record HealthVerdict(HealthLevel Level, string? Text = null);

/// <summary>The levels of a health check. A readiness probe passes unless it is <see cref="Unhealthy"/>.</summary>
internal enum HealthLevel
{
    /// <summary>The node serves.</summary>
    Healthy,

    /// <summary>Something needs attention, or the node needs other nodes that a rollout has yet to start.</summary>
    Degraded,

    /// <summary>A rollout must wait for this node before it stops another.</summary>
    Unhealthy,
}
