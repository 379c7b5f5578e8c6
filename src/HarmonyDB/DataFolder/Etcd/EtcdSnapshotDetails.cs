namespace HarmonyDB.DataFolder;

/// <summary>What a snapshot that etcd wrote holds besides its keys. Immutable.</summary>
public sealed record EtcdSnapshotDetails
{
    /// <summary>The oldest revision that can be read and watched; 0 if the history was never compacted.</summary>
    public long CompactedRevision { get; init; }

    /// <summary>The number of leases. Each restarts with its last checkpointed TTL, or else with its full TTL.</summary>
    public long Leases { get; init; }

    /// <summary>
    /// The largest value in the history, in bytes. Writing it again needs a larger
    /// <c>harmony.limits.max-request-bytes</c>.
    /// </summary>
    public int LargestValueBytes { get; init; }
}
