using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>A replica's settings.</summary>
/// <param name="Members">The configured list, in order.</param>
/// <param name="BirthProbeInterval">How often an uninitialized node sends Hello messages.</param>
/// <param name="RaftOptions">Creates the options of the Raft core for a member id.</param>
internal sealed record ReplicaOptions(
    IReadOnlyList<NodeIdentity> Members, TimeSpan BirthProbeInterval, Func<MemberId, RaftOptions> RaftOptions)
{
    /// <summary>
    /// The size below which the log is not truncated, in bytes. The retained entries spare slow followers a snapshot,
    /// also under a later leader.
    /// </summary>
    public long RetainLogBytes { get; init; } = 1L << 30;

    /// <summary>
    /// The size up to which the log keeps the entries that an active follower lacks, in bytes, so that the follower
    /// needs no snapshot.
    /// </summary>
    public long RetainLogForFollowersBytes { get; init; }

    /// <summary>Which of the two retention sizes are lowered automatically to suit the store and the volume.</summary>
    public AutoRetention AutoRetention { get; init; }

    /// <summary>The fixed cost of a snapshot, in bytes of log. A peer that lacks less always replays it.</summary>
    public long SnapshotOverheadBytes { get; init; } = 32 << 20;

    /// <summary>
    /// Whether a leader with a lease serves ReadIndex requests from it. Otherwise it asks a quorum, and only reads that
    /// check the lease directly use it.
    /// </summary>
    public bool ReadsByLease { get; init; } = true;

    /// <summary>The read leases that this node wants all members to have; null for none.</summary>
    public ReadLeaseTerms? ReadLeases { get; init; }

    /// <summary>Whether this node lets the cluster version rise as soon as all members support a newer one.</summary>
    public bool AutoUpgrade { get; init; } = true;

    /// <summary>Whether this node, while uninitialized, joins an existing cluster and never creates one.</summary>
    public bool Joins { get; init; }

    /// <summary>The only cluster id that this node may join or serve; 0 for any.</summary>
    public ulong PinnedClusterId { get; init; }

    /// <summary>Whether this node may take part in a bootstrap, which draws a new cluster id.</summary>
    public bool MayBootstrap => (!Joins || RestoresIfEmpty) && PinnedClusterId == 0 && Earlier is null;

    /// <summary>A sign that this node's database exists already; null if there is none.</summary>
    public EarlierDatabase? Earlier { get; init; }

    /// <summary>Whether a bootstrap waits for <see cref="Replica.PermitBootstrap"/>.</summary>
    public bool HasArchive { get; init; }

    /// <summary>Whether the node that would bootstrap restores the archive, if that has a database.</summary>
    public bool RestoresIfEmpty { get; init; }

    /// <summary>Whether a follower that cannot continue with its files may give them up and rejoin.</summary>
    public bool MayEvict { get; init; }

    /// <summary>Set if the members come from Akka.Cluster; <see cref="Members"/> then has only this node.</summary>
    public DiscoveryOptions? Discovery { get; init; }

    /// <summary>The time of day at which the monotonic clock read zero. It dates a bootstrap.</summary>
    public DateTimeOffset? Epoch { get; init; }

    /// <summary>
    /// How long a directory that replaces a corrupt member waits for the others to form a quorum without it. Then the
    /// node stops.
    /// </summary>
    public TimeSpan RejoinTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long an outgoing snapshot may pin its state of the store without making progress.</summary>
    public TimeSpan SnapshotPinTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>A reading of the monotonic clock in milliseconds of Unix time; 0 without an epoch.</summary>
    public long UnixMilliseconds(TimeSpan now) => (Epoch + now)?.ToUnixTimeMilliseconds() ?? 0;

    /// <summary>
    /// Whether a member that starts from this state stays out of Raft until it has compared its cluster id with other
    /// nodes'.
    /// </summary>
    public bool Holds(ReplicaRestore restore) =>
        !restore.Identity.IsBlank && (Discovery is not null || RestoreCheck.IsNeeded(this, restore));
}

/// <summary>The state found in the data directory.</summary>
/// <param name="Identity">The directory's identity.</param>
/// <param name="Configuration">
/// The newest configuration in the log, or in the store if it has been applied. Null while the node is uninitialized,
/// and for a member that has joined but received nothing yet.
/// </param>
/// <param name="ConfigurationIndex">Its log index.</param>
/// <param name="HardState">Term, vote and commit.</param>
/// <param name="FirstIndex">First entry of the log.</param>
/// <param name="LastIndex">Last entry of the log.</param>
/// <param name="TermBoundaries">First index of each term.</param>
/// <param name="Applied">Last entry the store has applied.</param>
internal sealed record ReplicaRestore(
    NodeIdentity Identity,
    ClusterConfiguration? Configuration,
    LogIndex ConfigurationIndex,
    HardState HardState,
    LogIndex FirstIndex,
    LogIndex LastIndex,
    IReadOnlyList<(LogIndex FirstIndex, Term Term)> TermBoundaries,
    LogIndex Applied)
{
    /// <summary>
    /// If the directory replaces a corrupt member: a description of the corruption, with file, offset and the command
    /// to run.
    /// </summary>
    public string Damage { get; init; } = "";

    /// <summary>
    /// The earlier configurations, ascending, which come back into force if the newest is overwritten: the one at the
    /// applied index, and those after it.
    /// </summary>
    public IReadOnlyList<(LogIndex Index, ClusterConfiguration Configuration)> EarlierConfigurations { get; init; } =
        [];

    /// <summary>The applied index of the store's older checkpoint. The log need not reach further back.</summary>
    public LogIndex OlderDurable { get; init; }

    /// <summary>What is wrong with the store; null if nothing is known.</summary>
    public StoreDamage? StoreDamage { get; init; }

    /// <summary>Whether it was restored for several members, and no majority is known to have the data.</summary>
    public bool AwaitsMajority { get; init; }

    /// <summary>The snapshot that the node was receiving when it stopped, if any.</summary>
    public PartialSnapshot? PartialSnapshot { get; init; }

    /// <summary>The part of this state that the Raft core needs.</summary>
    public RaftRestore ForRaft() => new(
        HardState, FirstIndex, LastIndex, TermBoundaries,
        Configuration is null ? Raft.Configuration.Empty : ClusterConfigurationCodec.Decode(Configuration),
        ConfigurationIndex, Applied)
    {
        EarlierConfigurations =
        [
            // A lost store may have had the only record of what is in force if the log's configurations are truncated.
            .. StoreDamage is { IsLost: true } && Configuration is not null
                ? [(LogIndex.Zero, Raft.Configuration.Empty)]
                : Array.Empty<(LogIndex, Raft.Configuration)>(),
            .. EarlierConfigurations.Select(e => (e.Index, ClusterConfigurationCodec.Decode(e.Configuration))),
        ],
    };
}

/// <summary>The settings of <see cref="ClusterDiscovery"/>.</summary>
/// <param name="ExpectedVoters">How many members are to vote.</param>
/// <param name="ReplaceAfter">How long a member may be silent before it is removed.</param>
internal sealed record DiscoveryOptions(int ExpectedVoters, TimeSpan ReplaceAfter)
{
    /// <summary>This node's failure domain; empty if it has none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether the node is never ready before it has joined Akka.Cluster.</summary>
    public bool ReadyNeedsJoin { get; init; }
}
