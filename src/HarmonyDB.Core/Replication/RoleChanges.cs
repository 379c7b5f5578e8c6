using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Tells the parts of a replica, and its host, when its role, term or leader has changed. Pure.</summary>
internal sealed class RoleChanges(
    Action<ReplicaEffect> emit,
    ClientRequests clients,
    MemberChanges changes,
    SnapshotSending sending,
    ReplayHandover replay,
    IMembershipMode membership)
{
    private (Role? Role, Term Term, MemberId Leader) _announced;
    private TimeSpan? _leaderHeardAt;

    /// <summary>Notes a message that Raft has processed.</summary>
    public void Heard(MemberId sender, RaftNode node, TimeSpan now) =>
        _leaderHeardAt = sender == node.Leader ? now : _leaderHeardAt;

    /// <summary>Announces a change since the last call.</summary>
    public void Announce(RaftNode node, ClusterConfiguration? configuration, TimeSpan now)
    {
        if (_announced == (node.Role, node.Term, node.Leader))
        {
            return;
        }

        bool wasLeader = _announced.Role == Role.Leader;
        if (wasLeader && (node.Role != Role.Leader || node.Term != _announced.Term))
        {
            clients.LeadershipLost();
            changes.LeadershipLost();
            sending.End();
        }

        if (node.Role == Role.Leader)
        {
            replay.Elected(node);
        }

        if (node.Leader.IsNone)
        {
            clients.FailReadsAfter(node.Commit);
        }

        if (node.Leader != _announced.Leader)
        {
            membership.LeaderChanged(!node.Leader.IsNone, now);
        }

        if (node.Role == Role.Leader || node.Leader != _announced.Leader)
        {
            emit(RoleNotice.Of(node, configuration, now - _leaderHeardAt));
        }

        _announced = (node.Role, node.Term, node.Leader);
    }
}
