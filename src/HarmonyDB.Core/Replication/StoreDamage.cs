using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>Confirmed damage of this member's store.</summary>
/// <param name="Finding">A sentence for the operator, without paths.</param>
/// <param name="Health">What the store can still do.</param>
/// <param name="IsLost">Whether nothing of it may be read: it is missing, does not open, or has diverged.</param>
internal sealed record StoreDamage(string Finding, StoreHealth Health, bool IsLost = false)
{
    /// <summary>
    /// Whether a restart could rebuild the store from a complete log: the damage is recorded on disk, and there is
    /// enough space.
    /// </summary>
    public bool MayRebuild { get; init; }
}
