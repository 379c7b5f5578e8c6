using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>A replica's observable state after an event.</summary>
/// <param name="Identity">Its identity.</param>
/// <param name="Role">Its Raft role; null before the bootstrap.</param>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The leader it knows, or none.</param>
/// <param name="LastIndex">Last entry of its log.</param>
/// <param name="Commit">Last entry it knows to be committed.</param>
/// <param name="Applied">Last entry applied.</param>
/// <param name="Configuration">The members; null before the bootstrap.</param>
internal sealed record ReplicaView(
    NodeIdentity Identity,
    Role? Role,
    Term Term,
    MemberId Leader,
    LogIndex LastIndex,
    LogIndex Commit,
    LogIndex Applied,
    ClusterConfiguration? Configuration)
{
    /// <summary>Whether this node leads.</summary>
    public bool IsLeader => Role == Raft.Role.Leader;

    /// <summary>Whether its disk is full, so that it accepts no writes.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>
    /// On a leader that needs a follower with a full disk for its majority: that follower's free bytes. Otherwise null.
    /// </summary>
    public long? QuorumRoomBytes { get; init; }

    /// <summary>Whether authentication is enabled, as a leader last said; null if none has.</summary>
    public bool? IsAuthEnabledOnLeader { get; init; }

    /// <summary>
    /// When this node's leader lease ends, on the monotonic clock; null without a lease, or before an entry of its term
    /// is committed.
    /// </summary>
    public TimeSpan? LeaseUntil { get; init; }

    /// <summary>Its read lease, which may have ended; null without one.</summary>
    public ReadLeaseView? ReadLease { get; init; }

    /// <summary>The configuration in force, if <see cref="RaftNode.MayClaimReads"/>; otherwise null.</summary>
    public Raft.Configuration? ClaimsReadsIn { get; init; }

    /// <inheritdoc cref="RaftNode.ReadsAlone"/>
    public bool ReadsAlone { get; init; }

    /// <inheritdoc cref="RaftNode.IsWitness"/>
    public bool IsWitness { get; init; }

    /// <summary>What it says as a witness; null if it is none.</summary>
    public Testimony? Testimony => IsWitness ? new(new MemberId(Identity.MemberId), Term, Leader) : null;

    /// <summary>On a leader, the recent status of its peers; otherwise empty.</summary>
    public IReadOnlyList<PeerStatus> Peers { get; init; } = [];

    /// <summary>The leader's latest report on all members; empty if there is none.</summary>
    public IReadOnlyList<Client.MemberProgress> Progress { get; init; } = [];

    /// <summary>The newest cluster version that each of the other members supported when it was last heard.</summary>
    public IReadOnlyDictionary<MemberId, int> SupportedVersions { get; init; } =
        ImmutableDictionary<MemberId, int>.Empty;

    /// <inheritdoc cref="MemberVersions.WhyHeld"/>
    public string? WhyVersionIsHeld { get; init; }

    /// <summary>Whether the member stays out of Raft until it has compared its cluster id with other nodes'.</summary>
    public bool IsHeld { get; init; }

    /// <summary>
    /// Whether this node would bootstrap a database now, if it did not have to try the archive first.
    /// </summary>
    public bool AwaitsArchive { get; init; }

    /// <summary>Why users' writes wait after an automatic restore, with the remedy; null if they do not.</summary>
    public string? MissingMajority { get; init; }

    /// <summary>What its health check reports.</summary>
    public Readiness Readiness { get; init; } = Readiness.Listed;

    /// <summary>Where the members are, if they come from Akka.Cluster; otherwise the configuration says.</summary>
    public IReadOnlyDictionary<MemberId, string>? Routes { get; init; }

    /// <summary>The zone of each member that has reported one.</summary>
    public IReadOnlyDictionary<MemberId, string> Zones { get; init; } = ImmutableDictionary<MemberId, string>.Empty;

    /// <summary>Whether its store is far behind the committed log; see <see cref="StoreLag"/>.</summary>
    public bool IsBehind { get; init; }

    /// <summary>What is wrong with its store, and the next step; null if no damage is known.</summary>
    public string? Damage { get; init; }

    /// <summary>Whether that damage keeps it from applying entries.</summary>
    public Stall Stall { get; init; }

    /// <summary>Where a leader was heard that this member's configuration does not list yet.</summary>
    public string? UnlistedLeaderAddress { get; init; }

    /// <summary>Where the leader's remoting listens; null when none is known.</summary>
    public string? LeaderAddress => AddressOf(Leader) ?? UnlistedLeaderAddress;

    /// <summary>The claim for a read of a store that has applied an index; null if the read needs a round.</summary>
    public LeaderClaim? ClaimRead(ulong applied) =>
        ClaimsReadsIn is { } configuration && applied >= Commit.Value
            ? LeaderClaim.Of(configuration, Leader, Term)
            : null;

    /// <summary>Whether a read of a store that has applied an index is linearizable without any message.</summary>
    public bool MayReadAlone(ulong applied) => ReadsAlone && applied >= Commit.Value;

    /// <summary>Where a member may be contacted; null if that is not known.</summary>
    public string? AddressOf(MemberId member) =>
        Routes is null ? Configuration?.Find(member)?.RaftAddress : Routes.GetValueOrDefault(member);
}
