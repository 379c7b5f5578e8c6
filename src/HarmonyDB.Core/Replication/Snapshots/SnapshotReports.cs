using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using SnapshotProgress = HarmonyDB.Client.SnapshotProgress;

namespace HarmonyDB.Replication;

/// <summary>
/// Which members are receiving a snapshot. They report to the leader, whose report informs the followers. So every
/// member keeps the entries that follow the snapshot, and can continue from it if it is the leader by then. Pure.
/// </summary>
/// <param name="pinTimeout">How long a leader remembers a receiver that has become silent.</param>
internal sealed class SnapshotReports(TimeSpan pinTimeout)
{
    // Bridges an election, after which the new leader reports the receiver again.
    private static readonly TimeSpan FollowerMemory = TimeSpan.FromSeconds(10);

    private readonly Dictionary<MemberId, (SnapshotProgress Progress, TimeSpan At)> _receivers = [];

    /// <summary>The last entries of the snapshots.</summary>
    public IEnumerable<LogIndex> Indexes => _receivers.Values.Select(report => new LogIndex(report.Progress.Index));

    /// <summary>Whether a message of this kind says if its sender is receiving a snapshot.</summary>
    public static bool IsCarriedBy(RaftMessage message) => message is HeartbeatResponse or AppendEntriesResponse;

    /// <summary>The snapshot that a member is receiving; null if there is none.</summary>
    public SnapshotProgress? Of(MemberId member) => _receivers.GetValueOrDefault(member).Progress;

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        if (frame.Message.Term != node.Term)
        {
            return;
        }

        if (node.Role == Role.Leader && IsCarriedBy(frame.Message))
        {
            if (frame.IncomingSnapshot is { } progress)
            {
                _receivers[frame.Message.From] = (progress, now);
            }
            else
            {
                _receivers.Remove(frame.Message.From);
            }
        }
        else if (frame.Progress is { } report && frame.Message.From == node.Leader)
        {
            foreach (Client.MemberProgress member in report)
            {
                if (member.Snapshot is { } progress && member.MemberId != node.Id.Value)
                {
                    _receivers[new MemberId(member.MemberId)] = (progress, now);
                }
            }
        }
    }

    /// <summary>Forgets receivers that are no longer reported, or no longer members.</summary>
    public void Tick(RaftNode node, TimeSpan now)
    {
        bool isLeader = node.Role == Role.Leader;
        foreach ((MemberId member, (_, TimeSpan at)) in _receivers)
        {
            bool isRemoved = isLeader && node.Peers.All(peer => peer.Member != member);
            if (isRemoved || now - at >= (isLeader ? pinTimeout : FollowerMemory))
            {
                _receivers.Remove(member);
            }
        }
    }
}
