using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Acts on the histories that peers report: probes the members after a conflict, and notes lost entries. Pure.
/// </summary>
/// <param name="guard">Compares the histories.</param>
/// <param name="membership">Knows where the members are, which tells a member from its copy.</param>
/// <param name="permits">Learns which members have lost entries.</param>
/// <param name="send">Sends a message to a member.</param>
internal sealed class HistoryExchange(
    HistoryGuard guard, IMembershipMode membership, EvictionPermits permits, Action<MemberId, IPeerMessage> send)
{
    /// <summary>Whether a Hello message or its response may have any effect.</summary>
    public bool Admits(NodeIdentity peer, HistoryReport? history, ReplicaState state, TimeSpan now) =>
        history is null || state.Node is null || peer.ClusterId != state.Identity.ClusterId
        || Admits(new MemberId(peer.MemberId), peer.RaftAddress, history, state, now);

    /// <summary>Whether a member's message may have any effect on this replica, which is initialized.</summary>
    public bool Admits(MemberId sender, string? address, HistoryReport history, ReplicaState state, TimeSpan now)
    {
        RaftNode node = state.Node!;
        string? known = membership.Routes?.GetValueOrDefault(sender) ?? state.Configuration?.Find(sender)?.RaftAddress;
        bool isCopy = sender == node.Id
            || (address is not null && known is not null && !PeerAddress.AreSame(address, known));
        if (!guard.Admits(sender, isCopy, history, state, now))
        {
            ProbeMembers(sender, state.Identity, node, now);
            return false;
        }

        if (history.HasLostEntries && history.Term == node.Term && !isCopy)
        {
            permits.HeardOfLoss(sender, node, now);
        }

        return true;
    }

    /// <summary>Sends Hello to the members, and to the sender, which an old configuration may not name.</summary>
    public void ProbeMembers(MemberId sender, NodeIdentity self, RaftNode node, TimeSpan now)
    {
        if (guard.IsProbeDue(node, now))
        {
            foreach (MemberId member in node.Configuration.Members.Union([sender]).Where(id => id != node.Id))
            {
                send(member, new Hello(self, []));
            }
        }
    }
}
