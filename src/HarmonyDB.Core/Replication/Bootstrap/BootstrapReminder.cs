using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>Explains to the operator what an uninitialized node is waiting for. Pure.</summary>
/// <param name="members">The listed members.</param>
/// <param name="responses">What they have responded.</param>
/// <param name="joins">Whether this node joins an existing cluster.</param>
internal sealed class BootstrapReminder(IReadOnlyList<NodeIdentity> members, ProbeResponses responses, bool joins)
{
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private TimeSpan? _nextReminder;

    /// <summary>
    /// Names the members that have not responded, once the node has been uninitialized for a while and then every
    /// minute. Null when there is nothing to report.
    /// </summary>
    public string? Remind(NodeIdentity self, TimeSpan now)
    {
        _nextReminder ??= now + FirstReminderAfter;
        if (!self.IsBlank || now < _nextReminder)
        {
            return null;
        }

        _nextReminder = now + ReminderInterval;
        string[] leaders = [.. responses.Leaders.Where(address => !responses.IsRejectedAt(address))];
        if (leaders.Length > 0 && self.Replaces == default)
        {
            return $"This node is waiting to join its cluster, and the leader at {string.Join(", ", leaders)} has not "
                + "admitted it. Check that the leader is reachable from here.";
        }

        string[] silent =
        [
            .. members.Where(m => m.Name != self.Name && responses.IsSilent(m.Name))
                .Select(m => $"{m.Name}@{m.RaftAddress}"),
        ];
        string names = string.Join(", ", silent);
        if (silent.Length == 0)
        {
            return null;
        }

        if (self.Replaces != default)
        {
            return $"This node is waiting to rejoin its cluster, and has no response from {names}. The other members "
                + "need a quorum without it to admit it.";
        }

        if (joins || responses.KnowsCluster)
        {
            // The cluster exists, so one response is enough.
            return silent.Length < members.Count - 1 ? null
                : "This node is waiting to join a cluster, and has no response from any member that it knows: "
                    + $"{names}. One of them must be running, know a leader and be reachable from here.";
        }

        return $"This node is waiting for its cluster to bootstrap, and has no response from {names}. All members in "
            + "harmony.cluster.members must be running and reach each other.";
    }
}
