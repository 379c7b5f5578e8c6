namespace HarmonyDB.Client;

/// <summary>
/// The request needs a newer cluster version than the cluster has. It was not proposed, and nothing happened. The
/// message names the members to upgrade.
/// </summary>
/// <param name="message">What is needed, and the remedy.</param>
public sealed class ClusterVersionException(string message) : HarmonyException(message)
{
    /// <summary>The exception for a cluster below the oldest version at which this release serves.</summary>
    internal static ClusterVersionException TooOld() => new(
        "This release needs cluster version 9. Nothing was written. Upgrade all members to 0.10.0 or later; with "
        + "auto-upgrade off, then run 'harmony upgrade finalize'.");
}
