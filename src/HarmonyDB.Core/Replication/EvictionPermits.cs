using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// A leader's permits for followers that cannot continue with their files, because their disk is full or they have
/// lost entries. A permit says that the other voters commit without that follower. Pure.
/// </summary>
/// <param name="activeFor">How long a peer counts as present after it was heard.</param>
/// <param name="isSound">Whether a member's store is sound, this leader's included. No other member counts.</param>
internal sealed class EvictionPermits(TimeSpan activeFor, Func<MemberId, bool> isSound)
{
    private static readonly TimeSpan PermitInterval = TimeSpan.FromSeconds(10);

    private readonly Dictionary<MemberId, (Term Term, TimeSpan Since)> _losses = [];
    private (MemberId Member, TimeSpan At)? _lastPermit;

    // The end of the leader's log at the last two observations.
    private LogIndex _observedEnd;
    private LogIndex _earlierEnd;

    /// <summary>A member reports that it has lost entries that it acknowledged in this term.</summary>
    public void HeardOfLoss(MemberId member, RaftNode node, TimeSpan now)
    {
        if (node.Role == Role.Leader && node.Configuration.IsMember(member))
        {
            _losses.TryAdd(member, (node.Term, now));
        }
    }

    /// <summary>
    /// Whether a member has reported lost entries, and the report is old enough to act on: every peer that counts as
    /// active has responded since then.
    /// </summary>
    public bool HasLostEntries(MemberId member, TimeSpan now) =>
        _losses.TryGetValue(member, out var loss) && now - loss.Since >= activeFor;

    /// <summary>Notes the end of the log, and forgets the losses that no longer apply.</summary>
    public void Observe(RaftNode node)
    {
        _earlierEnd = _observedEnd;
        _observedEnd = node.LastIndex;
        foreach ((MemberId member, (Term term, TimeSpan since)) in _losses)
        {
            // A member that has lost entries is silent, so one that responds has its directory back.
            if (term != node.Term || !node.Peers.Any(peer => peer.Member == member && peer.HeardAt <= since))
            {
                _losses.Remove(member);
            }
        }
    }

    /// <summary>
    /// Permits a follower to delete or quarantine its files and rejoin, if the other voters can commit without it.
    /// After a permit, no other follower gets one for a while, so that the leader first notices that this one has gone.
    /// </summary>
    /// <returns>The last entry that a majority holds without that follower; zero if the permit is denied.</returns>
    public LogIndex Permit(MemberId member, RaftNode node, TimeSpan now)
    {
        bool awaitsSnapshot = !_losses.ContainsKey(member)
            && node.Peers.Any(peer => peer.Member == member && peer.State == ProgressState.Snapshot);
        if ((_lastPermit is { } last && last.Member != member && now - last.At < PermitInterval)
            || awaitsSnapshot
            || node.Role != Role.Leader
            || !isSound(node.Id)
            || node.Configuration.IsJoint
            || node.ConfigurationIndex > node.Commit)
        {
            return LogIndex.Zero;
        }

        // A peer that has been silent for longer may be down, although it still counts as present.
        TimeSpan lately = activeFor / 4;
        IEnumerable<PeerStatus> others = node.Peers.Where(peer => isSound(peer.Member)).Where(
            peer => peer.Member != member && now - peer.HeardAt < lately && !_losses.ContainsKey(peer.Member));
        long? held = FullPeers.ReachedByMajority(node, others, (long)node.Commit.Value, peer => (long)peer.Match.Value);
        if (held is null || (ulong)held < _earlierEnd.Value)
        {
            return LogIndex.Zero;
        }

        _lastPermit = (member, now);
        return new LogIndex((ulong)held);
    }
}
