namespace HarmonyDB.Server.Services;

/// <summary>The versions a node tells.</summary>
internal static class ApiVersion
{
    /// <summary>
    /// The release of etcd whose API this is: clients choose by it what they may ask. Kubernetes' API server asks for
    /// progress of watches from 3.5.13 on, and kubeadm takes nothing older than 3.5.24.
    /// </summary>
    public const string Etcd = "3.5.30";

    /// <summary>
    /// The same without the repairs, which is how etcd tells the version of a cluster and of its data.
    /// </summary>
    public const string EtcdCluster = "3.5.0";

    /// <summary>The version of this program.</summary>
    public static string HarmonyDb { get; } = typeof(ApiVersion).Assembly.GetName().Version?.ToString(3) ?? "0.0.0";
}
