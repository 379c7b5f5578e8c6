using System.Globalization;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Reports a member's new role and, for a candidate, how long it waited for a leader.</summary>
/// <param name="Role">The role.</param>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The name of the leader, or its id where the name is not known; null when there is none.</param>
/// <param name="Silence">For a candidate: how long no leader was heard, if one ever was.</param>
/// <param name="Text">The message to log.</param>
internal sealed record RoleNotice(Role Role, Term Term, string? Leader, TimeSpan? Silence, string Text)
    : NoticeEffect(NoticeKind.Role, false, Text)
{
    /// <summary>Creates the notice for a member's current state.</summary>
    /// <param name="node">The member.</param>
    /// <param name="configuration">The names of the others, if known.</param>
    /// <param name="silence">How long no leader was heard; null if none ever was.</param>
    public static RoleNotice Of(RaftNode node, ClusterConfiguration? configuration, TimeSpan? silence)
    {
        string? leader = node.Leader.IsNone ? null : configuration?.Find(node.Leader)?.Name ?? node.Leader.ToString();
        TimeSpan? waited = node.Role is Role.PreCandidate or Role.Candidate ? silence : null;
        string known = leader is null ? "no leader known" : $"leader is {leader}";
        string heard = waited is { } time
            ? string.Create(
                CultureInfo.InvariantCulture, $" A leader was last heard {time.TotalMilliseconds:F0} ms ago.")
            : "";
        return new RoleNotice(
            node.Role, node.Term, leader, waited, $"{node.Role} in term {node.Term}, {known}.{heard}");
    }
}
