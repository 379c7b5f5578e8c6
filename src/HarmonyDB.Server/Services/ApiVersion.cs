namespace HarmonyDB.Server.Services;

/// <summary>The versions that a node reports.</summary>
internal static class ApiVersion
{
    /// <summary>
    /// The etcd release whose API this is. Clients choose features by it: Kubernetes' API server requests watch
    /// progress from 3.5.13 on, and kubeadm accepts nothing older than 3.5.24.
    /// </summary>
    public const string Etcd = "3.5.30";

    /// <summary>
    /// The same without the patch level, which is how etcd reports the version of a cluster and of its data.
    /// </summary>
    public const string EtcdCluster = "3.5.0";

    /// <summary>The version of this program.</summary>
    public static string HarmonyDb { get; } = typeof(ApiVersion).Assembly.GetName().Version?.ToString(3) ?? "0.0.0";
}
