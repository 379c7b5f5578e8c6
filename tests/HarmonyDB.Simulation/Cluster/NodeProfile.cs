namespace HarmonyDB.Simulation;

/// <summary>What an operator configures on one node.</summary>
/// <param name="Site">Where it runs.</param>
internal sealed record NodeProfile(Site Site)
{
    public required int ExpectedVoters { get; init; }

    public required TimeSpan ReplaceAfter { get; init; }

    /// <summary><c>harmony.cluster.join</c>.</summary>
    public bool Joins { get; init; }

    /// <summary>The only database that it may run; 0 for any.</summary>
    public ulong PinnedClusterId { get; init; }

    /// <summary>Its zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The Akka.Cluster that it joins; null if its seed nodes never respond.</summary>
    public AkkaClusterModel? Cluster { get; init; } = Site.Cluster;
}
