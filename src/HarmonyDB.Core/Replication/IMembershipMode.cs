using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Where a replica's members come from: a list in the settings (<see cref="ListedMembership"/>), or Akka.Cluster
/// (<see cref="ClusterDiscovery"/>). Implementations are pure.
/// </summary>
internal interface IMembershipMode
{
    /// <summary>Whether the replica must stay out of Raft: it neither campaigns, votes, appends nor applies.</summary>
    bool IsHeld { get; }

    /// <inheritdoc cref="ReplicaView.Readiness"/>
    Readiness Readiness { get; }

    /// <inheritdoc cref="ReplicaView.Routes"/>
    IReadOnlyDictionary<MemberId, string>? Routes { get; }

    /// <inheritdoc cref="ReplicaView.Zones"/>
    IReadOnlyDictionary<MemberId, string> Zones { get; }

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    TimeSpan NextDeadline(ReplicaState state);

    /// <summary>Does what is due.</summary>
    void Tick(ReplicaState state, TimeSpan now);

    /// <summary>Akka.Cluster's view has arrived.</summary>
    void See(ClusterView view, ReplicaState state, TimeSpan now);

    /// <summary>A Hello message has arrived.</summary>
    /// <returns>Whether it gets a response.</returns>
    bool Take(Hello hello, ReplicaState state, TimeSpan now);

    /// <summary>The response to a Hello message has arrived.</summary>
    /// <returns>What it means for this node; null if the sender is none of its peers.</returns>
    BootstrapVerdict? Take(HelloResponse response, ReplicaState state, TimeSpan now);

    /// <summary>Why this uninitialized node will not bootstrap with the sender; empty if it may.</summary>
    string Objection(Hello hello, NodeIdentity self);

    /// <summary>The founders, if this node is to bootstrap a cluster now; otherwise null.</summary>
    NodeIdentity[]? FindFounders(NodeIdentity self);

    /// <summary>The log message of a bootstrap.</summary>
    string DescribeBootstrap(NodeIdentity[] founders, ulong clusterId);

    /// <summary>The data directory has become a member's.</summary>
    void Joined();

    /// <summary>A leader has addressed this member while it is held.</summary>
    void AddressedByLeader(ReplicaState state, TimeSpan now);

    /// <summary>The replica has found a leader, or has lost it.</summary>
    void LeaderChanged(bool isKnown, TimeSpan now);

    /// <summary>Whether messages may be sent to an address.</summary>
    bool MayContact(string address);

    /// <summary>Whether a member's Raft messages may come from an address.</summary>
    bool Accepts(MemberId sender, string address, ClusterConfiguration? configuration, TimeSpan now);

    /// <summary>Where to send a message to a member; null if that is not known.</summary>
    string? AddressOf(ClusterMember member, IPeerMessage message, RaftNode node);
}

/// <summary>The parts of a replica that its <see cref="IMembershipMode"/> works with.</summary>
internal sealed record MembershipParts(
    Action<ReplicaEffect> Emit,
    SettingsComparison Settings,
    PeerDirectory Peers,
    MemberChanges Changes,
    Retirement Retirement);
