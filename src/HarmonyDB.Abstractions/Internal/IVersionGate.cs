namespace HarmonyDB.Client;

/// <summary>Keeps commands out of the log until the cluster version allows them.</summary>
internal interface IVersionGate
{
    /// <summary>A cluster version that is known to be committed. The cluster may be at a newer one.</summary>
    int KnownVersion { get; }

    /// <summary>Completes if the cluster is at this version or a newer one.</summary>
    /// <exception cref="ClusterVersionException">It is not, as a leader has confirmed.</exception>
    Task RequireAsync(int version, TimeSpan timeout, CancellationToken cancellationToken);
}
