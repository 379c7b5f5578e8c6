namespace HarmonyDB.Requests;

/// <summary>Keeps commands out of the log until the cluster version allows them.</summary>
internal interface IVersionGate
{
    /// <summary>A cluster version that is known to be committed. The cluster may be at a newer one.</summary>
    int KnownVersion { get; }

    /// <summary>Catches up with the leader if there is a sign that <see cref="KnownVersion"/> is out of date.</summary>
    Task SettleAsync(TimeSpan timeout, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Completes if the cluster is at this version or a newer one.</summary>
    /// <exception cref="Client.ClusterVersionException">It is not.</exception>
    Task RequireAsync(int version, TimeSpan timeout, CancellationToken cancellationToken);
}
