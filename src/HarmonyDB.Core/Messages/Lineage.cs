namespace HarmonyDB.Messages;

/// <summary>Where a database comes from. It decides between two databases that meet in one Akka.Cluster.</summary>
/// <param name="CreatedAt">
/// The bootstrap, in milliseconds of Unix time; a restore keeps it. 0 if that was before cluster version 3, or in etcd.
/// </param>
/// <param name="Restores">How many restores and recoveries lie between the bootstrap and this cluster.</param>
/// <param name="RestoredIndex">The log index at which the last of them started this cluster.</param>
/// <param name="RestoredHash">The state hash that it started with.</param>
internal readonly record struct Lineage(
    long CreatedAt, uint Restores = 0, ulong RestoredIndex = 0, ulong RestoredHash = 0)
{
    /// <summary>Reads the field of a message; an absent one is all zeros.</summary>
    public static Lineage FromWire(LineageMessage? wire) =>
        wire is null ? default : new(wire.CreatedAt, wire.Restores, wire.RestoredIndex, wire.RestoredHash);

    /// <summary>The lineage of a cluster that is restored from this one.</summary>
    public Lineage Restored(ulong index, ulong stateHash) => new(CreatedAt, Restores + 1, index, stateHash);

    /// <summary>The field of a message.</summary>
    public LineageMessage ToWire() => new()
    {
        CreatedAt = CreatedAt,
        Restores = Restores,
        RestoredIndex = RestoredIndex,
        RestoredHash = RestoredHash,
    };
}
