using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Detects that a member listens at another address than the cluster sends to. No response reaches it, so it has no
/// leader. A sole voter updates the configuration itself (<see cref="MemberChanges.Locate"/>). A member that was moved
/// while it was stopped gets time to learn its new address from the leader. Pure.
/// </summary>
internal sealed class OwnAddress
{
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private TimeSpan? _nextReminder;

    /// <summary>
    /// A warning for the operator, once the mismatch has lasted a while and then every minute; null if there is nothing
    /// to report.
    /// </summary>
    /// <param name="node">The core.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="self">This node's identity, with the address from its settings.</param>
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
        return $"This node's raft-address is {self.RaftAddress}, but its cluster knows it as member {known.Id} at "
            + $"{known.RaftAddress}, and sends there. Set raft-address to that, "
            + $"or run while there is a leader: etcdctl member update {known.Id} --peer-urls http://{self.RaftAddress}";
    }
}
