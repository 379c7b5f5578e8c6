namespace HarmonyDB.Client;

/// <summary>
/// The request needs a newer cluster version than the cluster has. It was not proposed, and nothing happened. The
/// message names the members to upgrade.
/// </summary>
/// <param name="message">What is needed, and the remedy.</param>
public sealed class ClusterVersionException(string message) : HarmonyException(message);
