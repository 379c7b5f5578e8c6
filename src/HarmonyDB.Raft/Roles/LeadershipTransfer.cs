using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Transfers leadership to another voter (Raft dissertation, section 3.10). Proposals stop, the target is brought up to
/// date, and it is then asked to campaign at once. If it has not taken over within an election timeout, the leader
/// resumes (R12).
/// </summary>
internal sealed class LeadershipTransfer(RaftNode node, List<Progress> peers, LeaderLease lease)
{
    private TimeSpan _deadline = TimeSpan.MaxValue;

    /// <summary>The intended leader; <see cref="MemberId.None"/> if there is no transfer.</summary>
    public MemberId Target { get; private set; }

    /// <summary>When the transfer times out.</summary>
    public TimeSpan Deadline => _deadline;

    /// <summary>Starts a transfer.</summary>
    /// <param name="target">The intended leader.</param>
    /// <param name="mayLag">
    /// Whether the target may lag far behind, because it is the best candidate and this member must stop.
    /// </param>
    public TransferResult Start(MemberId target, bool mayLag)
    {
        var status = Check(target, mayLag);
        if (status != TransferStatus.Started)
        {
            return new TransferResult(status, MemberId.None);
        }
        if (Target != target)
        {
            Target = target;
            _deadline = node.Now + node.Options.ElectionTimeoutMaximum;
            lease.ForfeitLease();
            RequestCampaign(peers.First(peer => peer.Member == target));
        }
        return new TransferResult(TransferStatus.Started, target);
    }

    /// <summary>Aborts the transfer if its deadline has passed.</summary>
    public void Tick()
    {
        if (node.Now >= _deadline)
        {
            Target = MemberId.None;
            _deadline = TimeSpan.MaxValue;
        }
    }

    /// <summary>
    /// Call it when a peer has responded. If the peer is the target and holds the whole log, asks it to campaign, even
    /// if it was asked before.
    /// </summary>
    public void RequestCampaign(Progress peer)
    {
        if (peer.Member == Target && peer.Match == node.LastIndex)
        {
            node.Outbox.Send(new TimeoutNow(node.Id, peer.Member, node.Term));
        }
    }

    /// <summary>
    /// The voter that would take over soonest: the one with the longest log among those heard recently.
    /// </summary>
    public MemberId FindSuccessor()
    {
        Progress? best = null;
        foreach (var peer in peers)
        {
            if (IsReady(peer) && (best is null || peer.Match > best.Match))
            {
                best = peer;
            }
        }
        return best?.Member ?? MemberId.None;
    }

    private TransferStatus Check(MemberId target, bool mayLag)
    {
        if (target == node.Id)
        {
            return TransferStatus.AlreadyLeader;
        }
        // A voter that is about to lose its vote in a joint configuration would lead only to step down.
        if (!node.Configuration.Voters.Contains(target))
        {
            return TransferStatus.NotVoter;
        }
        if (!Target.IsNone && Target != target)
        {
            return TransferStatus.InProgress;
        }
        return peers.Any(peer => peer.Member == target && IsReady(peer) && (mayLag || !IsLagging(peer)))
            ? TransferStatus.Started
            : TransferStatus.NotReady;
    }

    // All proposals are blocked until the target has caught up.
    private bool IsLagging(Progress peer) =>
        peer.Match + (ulong)node.Options.MaximumPromotionLagEntries < node.LastIndex;

    private bool IsReady(Progress peer) =>
        peer.IsReplicating && node.Configuration.Voters.Contains(peer.Member)
        && node.Now - peer.HeardAt < node.Options.ElectionTimeoutMinimum;
}
