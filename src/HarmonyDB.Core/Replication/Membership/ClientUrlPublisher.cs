using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Keeps each member's client URLs in the replicated configuration equal to those in its settings. A member whose
/// entry is outdated says so with Hello messages, and the leader proposes the change. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
internal sealed class ClientUrlPublisher(Action<ReplicaEffect> emit)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private TimeSpan _nextAttempt;

    /// <summary>A node described itself. The leader publishes its URLs if they have changed.</summary>
    public static void Heard(NodeIdentity sender, RaftNode? node, ClusterConfiguration? configuration)
    {
        if (node is { Role: Role.Leader } && configuration is { IsJoint: false }
            && FindOutdated(sender, configuration) is { } member)
        {
            // Raft rejects it while another change is in progress; the member then sends another Hello.
            node.ProposeConfiguration(configuration.WithClientUrls(member.Id, sender.ClientUrls).ToPayload());
        }
    }

    /// <summary>Asks the leader to publish this node's URLs, while they differ from the replicated ones.</summary>
    public void Tick(RaftNode node, ClusterConfiguration configuration, NodeIdentity self, TimeSpan now)
    {
        if (now < _nextAttempt || configuration.Find(node.Leader) is not { } leader)
        {
            return;
        }

        _nextAttempt = now + RetryInterval;
        if (node.Role == Role.Leader)
        {
            Heard(self, node, configuration);
        }
        else if (FindOutdated(self, configuration) is not null)
        {
            emit(new SendEffect(leader.RaftAddress, new Hello(self, [])));
        }
    }

    // A copy of a member's data directory that runs at another address must not redirect the member's clients.
    private static ClusterMember? FindOutdated(NodeIdentity node, ClusterConfiguration configuration) =>
        node.ClusterId == configuration.ClusterId && configuration.Find(node.BirthId) is { } member
        && member.IsAt(node.RaftAddress) && !member.ClientUrls.SequenceEqual(node.ClientUrls)
            ? member
            : null;
}
