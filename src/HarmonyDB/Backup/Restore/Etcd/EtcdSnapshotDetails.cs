namespace HarmonyDB.DataFolder;

/// <summary>What a snapshot that etcd wrote holds besides its keys. Immutable.</summary>
public sealed record EtcdSnapshotDetails
{
    /// <summary>The oldest revision that can be read and watched; 0 if the history was never compacted.</summary>
    public long CompactedRevision { get; init; }

    /// <summary>
    /// The number of leases. Each restarts with its last checkpointed TTL, or else with its full TTL.
    /// </summary>
    public long Leases { get; init; }

    /// <summary>Whether authentication is enabled. It stays so, with the same passwords.</summary>
    public bool IsAuthEnabled { get; init; }

    /// <summary>The number of users.</summary>
    public int Users { get; init; }

    /// <summary>The number of roles.</summary>
    public int Roles { get; init; }

    /// <summary>
    /// The largest value in the history, in bytes. Writing it again needs a larger
    /// <c>harmony.limits.max-request-bytes</c>.
    /// </summary>
    public int LargestValueBytes { get; init; }
}
