using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Handles a member's removal, which it learns from its own log or from another member (Raft dissertation, section 4.2;
/// R5). The removal is recorded durably before the node stops, so that it does not campaign after a restart. Pure.
/// </summary>
internal sealed class Removal
{
    private readonly Action<ReplicaEffect> _emit;
    private bool _wasNotified;
    private bool _wasConfirmed;
    private string? _retirement;

    /// <summary>Starts with no known removal.</summary>
    /// <param name="emit">Receives the effects.</param>
    public Removal(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether the removal is known, and being recorded or recorded.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>Notes a removal that the core reports.</summary>
    public void Take(Ready ready) => _wasNotified |= ready.WasRemoved;

    /// <summary>Notes a removal that another member's committed configuration shows.</summary>
    public void Notified() => _wasNotified = true;

    /// <summary>This node leads, or its leader has accepted a Hello message: it was a member while it ran.</summary>
    /// <remarks>A heartbeat is no proof: it may have waited for a connection since before the removal.</remarks>
    public void MembershipConfirmed() => _wasConfirmed = true;

    /// <summary>The data directory is of no use for another reason, and is recorded as removed too.</summary>
    public void Retire(NodeIdentity self, string reason)
    {
        if (!IsKnown)
        {
            IsKnown = true;
            _retirement = reason;
            _emit(new SaveIdentityEffect(self, IsRemoved: true));
        }
    }

    /// <summary>
    /// Has the removal recorded once it is known. A node that stopped before that finds the removal in its log again.
    /// </summary>
    /// <param name="node">The core.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="self">This node's identity.</param>
    public void Settle(RaftNode node, ClusterConfiguration? configuration, NodeIdentity self)
    {
        bool isInTheLog = node.ConfigurationIndex <= node.Commit && !node.Configuration.IsJoint
            && configuration?.WasRemoved(new MemberId(self.MemberId)) == true;
        if (!IsKnown && (_wasNotified || isInTheLog))
        {
            IsKnown = true;
            _emit(new SaveIdentityEffect(self, IsRemoved: true));
        }
    }

    /// <summary>
    /// The removal is durable, and the node stops. A node of an Akka.Cluster that was removed while it was away
    /// quarantines its files instead, and joins as a new member.
    /// </summary>
    /// <param name="self">This node's identity.</param>
    /// <param name="followsCluster">Whether its members come from Akka.Cluster.</param>
    public void Recorded(NodeIdentity self, bool followsCluster)
    {
        string reason = _retirement ?? $"Member {self.MemberId:x} was removed from cluster {self.ClusterId:x16}.";
        string remedy = followsCluster
            ? "If this node is started again, it joins as a new member."
            : "To add this machine again, empty its data directory and add it as a new member.";
        _emit(followsCluster && !_wasConfirmed ? new RejoinEffect(reason) : new StopEffect($"{reason} {remedy}"));
    }
}
