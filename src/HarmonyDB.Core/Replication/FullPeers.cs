using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// What a leader knows of its followers' full disks. It keeps a majority able to apply a compaction, and finds the
/// followers that are stuck. Pure.
/// </summary>
/// <param name="activeFor">How long a peer counts as present after it was heard.</param>
internal sealed class FullPeers(TimeSpan activeFor)
{
    /// <summary>How long a follower must be stuck. Space often returns by itself, once it truncates its log.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

    private readonly Dictionary<MemberId, (FullDiskReport Report, TimeSpan BehindSince)> _full = [];

    /// <summary>Whether any follower has reported a full disk.</summary>
    public bool Any => _full.Count > 0;

    /// <summary>Whether this follower has reported a full disk.</summary>
    public bool Contains(MemberId member) => _full.ContainsKey(member);

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        MemberId sender = frame.Message.From;
        if (frame.FullDisk is not { } report || node.Role != Role.Leader)
        {
            _full.Remove(sender);
            return;
        }

        bool isStillBehind = _full.TryGetValue(sender, out (FullDiskReport Report, TimeSpan BehindSince) known)
            && known.Report.Applied == report.Applied
            && report.Applied < node.Commit;
        _full[sender] = (report, isStillBehind ? known.BehindSince : now);
    }

    /// <summary>Forgets the peers that are silent or removed, and all of them if this node does not lead.</summary>
    public void Observe(RaftNode node, TimeSpan now)
    {
        if (Any)
        {
            MemberId[] present = [.. ActivePeers(node, now).Select(peer => peer.Member)];
            foreach (MemberId absent in _full.Keys.Except(present).ToArray())
            {
                _full.Remove(absent);
            }
        }
    }

    /// <summary>
    /// The free bytes of the follower that limits writes: the fullest one that is still needed for a majority. Null if
    /// a majority has no full disk.
    /// </summary>
    public long? QuorumRoom(RaftNode? node, TimeSpan now)
    {
        if (!Any || node is not { Role: Role.Leader })
        {
            return null;
        }

        long room = ReachedByMajority(node, ActivePeers(node, now), long.MaxValue, RoomOf) ?? long.MaxValue;
        return room < long.MaxValue ? room : null;

        long RoomOf(PeerStatus peer) =>
            _full.TryGetValue(peer.Member, out var full) ? full.Report.RoomBytes : long.MaxValue;
    }

    /// <summary>Whether a follower is stuck, and would have room for a snapshot without its own files.</summary>
    /// <param name="member">The follower.</param>
    /// <param name="storeBytes">The size of the leader's state.</param>
    /// <param name="now">The time.</param>
    public bool NeedsEviction(MemberId member, long storeBytes, TimeSpan now) =>
        _full.TryGetValue(member, out (FullDiskReport Report, TimeSpan BehindSince) full)
        && now - full.BehindSince >= StuckAfter
        && storeBytes <= full.Report.MaxSnapshotBytes;

    /// <summary>
    /// The highest value that a majority reaches, counting the leader and the voters among these peers; null if they
    /// are no majority.
    /// </summary>
    public static long? ReachedByMajority(
        RaftNode node, IEnumerable<PeerStatus> peers, long own, Func<PeerStatus, long> valueOf)
    {
        int needed = (node.Configuration.Voters.Length / 2) + (node.Configuration.Voters.Contains(node.Id) ? 0 : 1);
        long[] values = [.. peers.Where(peer => node.Configuration.Voters.Contains(peer.Member))
            .Select(valueOf).OrderDescending().Take(needed)];
        return values.Length < needed ? null : values.Append(own).Min();
    }

    private IEnumerable<PeerStatus> ActivePeers(RaftNode node, TimeSpan now) =>
        node.Role == Role.Leader ? node.Peers.Where(peer => now - peer.HeardAt < activeFor) : [];
}
