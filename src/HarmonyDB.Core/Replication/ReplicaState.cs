using HarmonyDB.Messages;
using HarmonyDB.Raft;
using MemberProgress = HarmonyDB.Client.MemberProgress;

namespace HarmonyDB.Replication;

/// <summary>The part of a replica's state that decisions about membership need.</summary>
/// <param name="Identity">This node's identity.</param>
/// <param name="Node">The Raft core; null while the node is uninitialized.</param>
/// <param name="Configuration">The configuration in force, if there is one.</param>
/// <param name="Progress">The leader's report on the members; empty if there is none.</param>
internal readonly record struct ReplicaState(
    NodeIdentity Identity, RaftNode? Node, ClusterConfiguration? Configuration, IReadOnlyList<MemberProgress> Progress)
{
    /// <summary>This member in the configuration; null if that does not name it.</summary>
    public ClusterMember? Self => Configuration?.Find(new MemberId(Identity.MemberId));

    public bool HasLeader => Node is { Leader.IsNone: false };

    /// <summary>
    /// The quorum of this member's own cluster and term. It backs what the member learns from its own log or its
    /// leader.
    /// </summary>
    public LiveQuorum OwnQuorum => new(Identity.ClusterId, Node?.Term ?? default);

    public bool HasMoved => Self?.IsAt(Identity.RaftAddress) == false;

    /// <summary>Whether the configuration is committed, and not joint.</summary>
    public bool IsConfigurationSettled => Node?.ConfigurationIndex <= Node?.Commit && Configuration?.IsJoint == false;
}
