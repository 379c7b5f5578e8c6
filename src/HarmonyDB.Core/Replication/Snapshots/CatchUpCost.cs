namespace HarmonyDB.Replication;

/// <summary>The sizes of the two ways to bring a peer up to this member's applied state.</summary>
/// <param name="LogBytes">The applied entries that the peer lacks.</param>
/// <param name="SnapshotBytes">An estimate for a snapshot.</param>
internal readonly record struct CatchUpCost(long LogBytes, long SnapshotBytes)
{
    /// <summary>A log of up to this many times the size of a snapshot is still replayed.</summary>
    public const int ReplayFactor = 2;

    /// <summary>Whether a snapshot is much smaller, given <see cref="ReplicaOptions.SnapshotOverheadBytes"/>.</summary>
    public bool FavorsSnapshot(long overheadBytes) => LogBytes - (ReplayFactor * SnapshotBytes) > overheadBytes;
}
