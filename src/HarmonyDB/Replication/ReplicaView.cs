using System.Collections.Immutable;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>What a replica shows of itself after an event.</summary>
/// <param name="Identity">Who it is.</param>
/// <param name="Role">Its Raft role; null while the cluster is not born.</param>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The leader it knows, or none.</param>
/// <param name="LastIndex">Last entry of its log.</param>
/// <param name="Commit">Last entry it knows to be committed.</param>
/// <param name="Applied">Last entry applied.</param>
/// <param name="Configuration">The members; null while the cluster is not born.</param>
internal sealed record ReplicaView(
    NodeIdentity Identity, Role? Role, Term Term, MemberId Leader, LogIndex LastIndex, LogIndex Commit, LogIndex Applied, ClusterConfiguration? Configuration)
{
    /// <summary>Whether this node leads.</summary>
    public bool IsLeader => Role == Raft.Role.Leader;

    /// <summary>Whether its disk is full, so that it takes no writes.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Until when, on the monotonic clock, this node leads by its lease whatever happens; null without one, or before an entry of its term is committed.</summary>
    public TimeSpan? LeaseUntil { get; init; }

    /// <summary>Of a leader: how its peers stood a short while ago; else none.</summary>
    public IReadOnlyList<PeerStatus> Peers { get; init; } = [];

    /// <summary>The leader's latest report on all members; empty if there is none.</summary>
    public IReadOnlyList<Client.MemberProgress> Progress { get; init; } = [];

    /// <summary>The newest cluster version that each of the other members supported when it was last heard.</summary>
    public IReadOnlyDictionary<MemberId, int> SupportedVersions { get; init; } =
        ImmutableDictionary<MemberId, int>.Empty;

    /// <summary>Whether the member stays out of Raft until it has compared its cluster id with other nodes'.</summary>
    public bool IsHeld { get; init; }

    /// <summary>What its health check reports.</summary>
    public Readiness Readiness { get; init; } = Readiness.Plain;

    /// <summary>Where the members are, if they come from Akka.Cluster; otherwise the configuration says.</summary>
    public IReadOnlyDictionary<MemberId, string>? Routes { get; init; }

    /// <summary>Where the leader's remoting listens; null when none is known.</summary>
    public string? LeaderAddress => AddressOf(Leader);

    /// <summary>Where a member may be contacted; null if that is not known.</summary>
    public string? AddressOf(MemberId member) =>
        Routes is null ? Configuration?.Find(member)?.RaftAddress : Routes.GetValueOrDefault(member);
}
