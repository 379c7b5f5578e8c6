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
    /// Restore each member from the same file. The member whose name sorts first gets the data. The others verify the
    /// file, and copy the data from that member when both run. Writes wait until a majority has it.
    /// </remarks>
    public IReadOnlyDictionary<string, string>? InitialCluster { get; init; }

    /// <summary>etcd's token. It has no effect, since every restore draws a new cluster id.</summary>
    public string? InitialClusterToken { get; init; }

    /// <summary>
    /// Keeps the revision and the history, for a copy that you only read. Clients of the old cluster could see a
    /// revision twice, so fencing tokens would repeat and resumed watches would miss writes.
    /// </summary>
    /// <remarks>
    /// By default the revision moves to the current Unix time in microseconds, and the history is compacted. That needs
    /// a clock that is about right. Only a snapshot of etcd keeps its revision by default.
    /// </remarks>
    public bool KeepRevision { get; init; }

    /// <summary>Advances the revision of a snapshot of etcd too: see <see cref="KeepRevision"/>.</summary>
    public bool AdvanceRevision { get; init; }

    /// <summary>
    /// The least rise of the revision, from 0 (the default) to <see cref="MaxBumpRevision"/>. A revision that is kept
    /// rises by exactly this.
    /// </summary>
    public long BumpRevision { get; init; }

    /// <summary>
    /// Compacts the history up to the new revision, also if that is kept. With <see cref="BumpRevision"/>, every watch
    /// that resumes from the old cluster then ends with "compacted", and its client reads the current state again.
    /// </summary>
    public bool MarkCompacted { get; init; }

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

    /// <summary>A revision that another cluster has had, which the new revision passes too.</summary>
    internal long UsedRevision { get; init; }
}
