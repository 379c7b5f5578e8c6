using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Notices that a member listens elsewhere than its cluster sends to: no answer reaches it there, so it has no leader. The only voter tells its cluster by itself
/// (<see cref="MemberChanges.Locate"/>). One that was moved while it was stopped learns its new address from the leader, and is given the time for that. Pure.
/// </summary>
internal sealed class OwnAddress
{
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private TimeSpan? _nextReminder;

    /// <summary>What an operator should know once that has been so for a while, and then every minute; null when there is nothing to say.</summary>
    /// <param name="node">The core.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="self">Who this node is, with the address that its settings have.</param>
    /// <param name="now">The time.</param>
    public string? Remind(RaftNode node, ClusterConfiguration? configuration, NodeIdentity self, TimeSpan now)
    {
        bool isReached = node.Role != Role.Leader && !node.Leader.IsNone;
        if (isReached || configuration?.Find(node.Id) is not { } known || known.IsAt(self.RaftAddress))
        {
            _nextReminder = null;
            return null;
        }

        _nextReminder ??= now + FirstReminderAfter;
        if (now < _nextReminder)
        {
            return null;
        }

        _nextReminder = now + ReminderInterval;
        return $"This node's raft-address is {self.RaftAddress}, but its cluster knows it as member {known.Id} at {known.RaftAddress}, and sends there. Set raft-address to that, "
            + $"or run while there is a leader: etcdctl member update {known.Id} --peer-urls http://{self.RaftAddress}";
    }
}
