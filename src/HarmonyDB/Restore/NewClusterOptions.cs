namespace HarmonyDB.DataFolder;

/// <summary>
/// The first member of a new cluster that is made from a snapshot (<see cref="SnapshotFile"/>) or from a data directory
/// (<see cref="DataDirectoryRecovery"/>), and the revision that it starts at.
/// </summary>
public sealed record NewClusterOptions
{
    /// <summary>
    /// The largest <see cref="BumpRevision"/>: 10^15, which leaves room for any number of later writes.
    /// </summary>
    public const long MaxBumpRevision = 1_000_000_000_000_000;

    /// <summary>
    /// The member's name, as <c>harmony.name</c> will be: 1 to 64 bytes. A restore needs it; in a recovery, null keeps
    /// the name that the member had.
    /// </summary>
    public string? Name { get; init; }

    /// <summary>
    /// Where peers will reach it, <c>host:port</c>. A restore needs it or <see cref="InitialCluster"/>; in a recovery,
    /// null keeps the address that the member had.
    /// </summary>
    public string? RaftAddress { get; init; }

    /// <summary>
    /// Where clients will reach it, each with <c>http://</c> or <c>https://</c>. Null means none in a restore, and
    /// those that the member had in a recovery.
    /// </summary>
    public IReadOnlyList<string>? ClientUrls { get; init; }

    /// <summary>
    /// In a restore, the raft address (<c>host:port</c>) of each voter of the new cluster by its name: 1 to 7, this
    /// member among them. Null, the default, makes this member the only voter. A recovery rejects it.
    /// </summary>
    /// <remarks>
    /// Restore each member with the same release, file and options, apart from its name, address and client URLs.
    /// Members that differ in any of those get different cluster ids, and reject each other. Never restore a single
    /// member of a cluster that has already run: it would forget its votes and the writes that it acknowledged.
    /// </remarks>
    public IReadOnlyDictionary<string, string>? InitialCluster { get; init; }

    /// <summary>
    /// With several members in <see cref="InitialCluster"/>, text that goes into the cluster id. Use a new one each
    /// time that a cluster is restored, so that members of an earlier restore of the same file are rejected.
    /// </summary>
    public string? InitialClusterToken { get; init; }

    /// <summary>
    /// Added to the revision, from 0 (the default) to <see cref="MaxBumpRevision"/>. Choose more than the old cluster
    /// can have written since, so that no client sees a revision twice.
    /// </summary>
    public long BumpRevision { get; init; }

    /// <summary>
    /// Compacts the history up to the new revision. With <see cref="BumpRevision"/>, every watch that resumes from the
    /// old cluster then ends with "compacted", and its client reads the current state again.
    /// </summary>
    public bool MarkCompacted { get; init; }

    /// <summary>
    /// Moves the revision to the current Unix time in microseconds, and compacts the history. Fencing tokens then rise
    /// also if one backup is restored twice. It needs a clock that is about right, and a single first member.
    /// </summary>
    public bool AdvanceRevision { get; init; }

    /// <summary>
    /// In a restore of a file that etcd wrote, does not require the SHA-256 at its end. <c>member/snap/db</c> of an
    /// etcd data directory has none. Corrupt values then go unnoticed. HarmonyDB's own snapshots and data
    /// directories are accepted even if their content does not match its recorded state hash, so with some wrong data.
    /// Their checksums are always verified.
    /// </summary>
    public bool SkipHashCheck { get; init; }

    /// <summary>
    /// Called from time to time, on the calling thread, with the share of the work that is done: 0 to 1.
    /// </summary>
    public Action<double>? Progress { get; init; }

    /// <summary>
    /// The raft addresses of members that join with empty directories, and vote once they have the data.
    /// </summary>
    internal IReadOnlyList<string> Joiners { get; init; } = [];

    /// <summary>The least number of restores that the new cluster's lineage counts.</summary>
    internal uint MinRestores { get; init; }

    /// <summary>A revision that another cluster has had, which <see cref="AdvanceRevision"/> passes too.</summary>
    internal long UsedRevision { get; init; }
}
