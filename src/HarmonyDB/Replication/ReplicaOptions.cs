using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>What a replica is made of.</summary>
/// <param name="Members">The configured list, in order.</param>
/// <param name="BirthProbeInterval">How often a blank node greets the others.</param>
/// <param name="RaftOptions">Makes the options of the Raft core for a member id.</param>
internal sealed record ReplicaOptions(IReadOnlyList<NodeIdentity> Members, TimeSpan BirthProbeInterval, Func<MemberId, RaftOptions> RaftOptions)
{
    /// <summary>The log is not made smaller than this, in bytes: what it keeps spares slow followers, and those of a later leader, a snapshot.</summary>
    public long RetainLogBytes { get; init; } = 1L << 30;

    /// <summary>As long as the log is no larger than this, in bytes, it keeps what a follower that is there has not got yet: it needs no snapshot then.</summary>
    public long RetainLogForFollowersBytes { get; init; }

    /// <summary>Whether a leader with a lease answers by it when it is asked from when on reads are linearizable; else it asks a quorum, and only who looks at the lease reads by it.</summary>
    public bool AnswersByLease { get; init; } = true;

    /// <summary>Whether this node lets the cluster version rise as soon as all members support a newer one.</summary>
    public bool AutoUpgrade { get; init; } = true;

    /// <summary>Whether this node, while blank, joins a cluster that exists and never creates one.</summary>
    public bool Joins { get; init; }

    /// <summary>Set if the members come from Akka.Cluster; <see cref="Members"/> then has only this node.</summary>
    public DiscoveryOptions? Discovery { get; init; }

    /// <summary>The time of day at which the monotonic clock read zero. It dates a bootstrap.</summary>
    public DateTimeOffset? Epoch { get; init; }

    /// <summary>How long a folder that asks for the place of a damaged member waits for the others to have a quorum without it; then the node stops.</summary>
    public TimeSpan RejoinTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long a snapshot on its way to a member may keep its state of the store while nothing more of it arrives there.</summary>
    public TimeSpan SnapshotPinTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>A reading of the monotonic clock in milliseconds of Unix time; 0 without an epoch.</summary>
    public long UnixMilliseconds(TimeSpan now) => (Epoch + now)?.ToUnixTimeMilliseconds() ?? 0;

    /// <summary>Whether a member compares its cluster id with other nodes' before it takes part in Raft.</summary>
    public bool Holds(ReplicaRestore restore) =>
        !restore.Identity.IsBlank && (Discovery is not null || RestoreCheck.IsNeeded(this, restore));
}

/// <summary>What was found in the data folder.</summary>
/// <param name="Identity">Who the folder says it is.</param>
/// <param name="Configuration">
/// The newest configuration in the log, or in the store if that has applied it; null while blank, and for a member that joined and has heard nothing yet.
/// </param>
/// <param name="ConfigurationIndex">Where it stands, or stood, in the log.</param>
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
    /// <summary>What was damaged, if the folder asks for the place of a damaged member: sentences that name file and offset, and what to run.</summary>
    public string Damage { get; init; } = "";

    /// <summary>Configurations before the newest, ascending, that come back into force if it is replaced: that of the applied index, and those after it.</summary>
    public IReadOnlyList<(LogIndex Index, ClusterConfiguration Configuration)> EarlierConfigurations { get; init; } = [];

    /// <summary>What the older of the store's two durable states has applied: the log need not reach further back.</summary>
    public LogIndex OlderDurable { get; init; }

    /// <summary>What the core needs of it.</summary>
    public RaftRestore ForRaft() => new(
        HardState, FirstIndex, LastIndex, TermBoundaries, Configuration is null ? Raft.Configuration.Empty : ClusterConfigurationCodec.Decode(Configuration),
        ConfigurationIndex, Applied)
    {
        EarlierConfigurations = [.. EarlierConfigurations.Select(e => (e.Index, ClusterConfigurationCodec.Decode(e.Configuration)))],
    };
}
