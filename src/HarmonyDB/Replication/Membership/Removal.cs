using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// The end of a member: it learned from its own log, or from another member, that it was removed (Raft dissertation, section 4.2; R5). That is remembered,
/// durably, before the node stops: one that is started again must not stand for election again. Pure.
/// </summary>
internal sealed class Removal
{
    private readonly Action<ReplicaEffect> _emit;
    private bool _wasTold;
    private string? _retirement;

    /// <summary>Creates it for a member that knows nothing of the kind.</summary>
    /// <param name="emit">Takes effects.</param>
    public Removal(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether the removal is known, and being recorded or recorded.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>Takes what the core says of it.</summary>
    public void Take(Ready ready) => _wasTold |= ready.WasRemoved;

    /// <summary>Another member's committed configuration says so.</summary>
    public void Notified() => _wasTold = true;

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

    /// <summary>Something happened: has the removal recorded once it is known. One that was stopped before it was recorded finds it in its log again.</summary>
    /// <param name="node">The core.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="self">Who this node is.</param>
    public void Settle(RaftNode node, ClusterConfiguration? configuration, NodeIdentity self)
    {
        bool isInTheLog = node.ConfigurationIndex <= node.Commit && !node.Configuration.IsJoint && configuration?.WasRemoved(new MemberId(self.MemberId)) == true;
        if (!IsKnown && (_wasTold || isInTheLog))
        {
            IsKnown = true;
            _emit(new SaveIdentityEffect(self, IsRemoved: true));
        }
    }

    /// <summary>It is recorded: the node stops, or sets its files aside and joins as a new member.</summary>
    /// <param name="self">Who this node is.</param>
    /// <param name="rejoins">Whether it came back after its removal, and its members come from Akka.Cluster.</param>
    /// <param name="followsCluster">Whether its members come from Akka.Cluster.</param>
    public void Recorded(NodeIdentity self, bool rejoins, bool followsCluster)
    {
        string reason = _retirement ?? $"Member {self.MemberId:x} was removed from cluster {self.ClusterId:x16}.";
        string remedy = followsCluster
            ? "If this node is started again, it joins as a new member."
            : "To add this machine again, empty its data directory and add it as a new member.";
        _emit(rejoins ? new RejoinEffect(reason) : new StopEffect($"{reason} {remedy}"));
    }
}
