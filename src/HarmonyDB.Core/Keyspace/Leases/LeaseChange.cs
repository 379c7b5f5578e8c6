namespace HarmonyDB.Keyspace;

/// <summary>What an applied entry did to a lease, for the leader that times it.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Id">The lease.</param>
/// <param name="Record">The lease after the change; meaningless for a revoked one.</param>
internal readonly record struct LeaseChange(LeaseChangeKind Kind, long Id, LeaseRecord Record);

/// <summary>What happened to a lease.</summary>
internal enum LeaseChangeKind
{
    /// <summary>It was granted.</summary>
    Granted,

    /// <summary>It ended, with all keys that were attached to it.</summary>
    Revoked,

    /// <summary>Its remaining time was replicated.</summary>
    Checkpointed,
}
