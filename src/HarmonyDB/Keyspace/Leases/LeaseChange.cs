namespace HarmonyDB.Keyspace;

/// <summary>What an applied entry did to a lease, for the leader that counts its time.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Id">The lease.</param>
/// <param name="Record">The lease after it; without meaning for one that ended.</param>
internal readonly record struct LeaseChange(LeaseChangeKind Kind, long Id, LeaseRecord Record);

/// <summary>What happened to a lease.</summary>
internal enum LeaseChangeKind
{
    /// <summary>It came into being.</summary>
    Granted,

    /// <summary>It ended, with all keys that were attached to it.</summary>
    Revoked,

    /// <summary>What is left of it is known to every replica now.</summary>
    Checkpointed,
}
