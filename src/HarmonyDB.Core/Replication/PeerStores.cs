using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>What the peers have last said of their stores. A follower hears only its leader. Pure.</summary>
/// <param name="activeFor">How long a peer counts as present after it was heard.</param>
internal sealed class PeerStores(TimeSpan activeFor)
{
    private readonly Dictionary<MemberId, (StoreHealth Health, TimeSpan? NeedsRoomSince, ulong Round)> _reports = [];
    private Term _term;

    /// <summary>Whether a message of this kind carries the report.</summary>
    public static bool IsCarriedBy(RaftMessage message) => message is Heartbeat or HeartbeatResponse;

    /// <summary>
    /// Whether a heartbeat or its response has arrived after that of a later round. Its report and its permit may be
    /// out of date.
    /// </summary>
    public bool IsOvertaken(RaftMessage message) =>
        message.Term == _term && RoundOf(message) < _reports.GetValueOrDefault(message.From).Round;

    /// <summary>A peer's store; null if it has not reported in this term.</summary>
    public StoreHealth? HealthOf(MemberId peer) => _reports.TryGetValue(peer, out var report) ? report.Health : null;

    /// <summary>
    /// Whether a peer has asked for a permit to delete files, and the request is old enough to act on: every peer that
    /// counts as active has reported since then.
    /// </summary>
    public bool NeedsRoom(MemberId peer, TimeSpan now) =>
        now - _reports.GetValueOrDefault(peer).NeedsRoomSince >= activeFor;

    /// <summary>A peer has asked for a copy of the store, which it does only if its own is damaged.</summary>
    public void RequestedRepair(MemberId peer)
    {
        if (_reports.TryGetValue(peer, out var report) && report.Health < StoreHealth.Damaged)
        {
            _reports[peer] = report with { Health = StoreHealth.Damaged };
        }
    }

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        if (_term != node.Term)
        {
            _term = node.Term;
            _reports.Clear();
        }

        RaftMessage message = frame.Message;
        if (IsCarriedBy(message) && message.Term == _term
            && (message.From == node.Leader || node.Configuration.IsMember(message.From)))
        {
            TimeSpan since = _reports.GetValueOrDefault(message.From).NeedsRoomSince ?? now;
            _reports[message.From] = (frame.Store, frame.NeedsRoom ? since : null, RoundOf(message)!.Value);
        }
    }

    private static ulong? RoundOf(RaftMessage message) => message switch
    {
        Heartbeat heartbeat => heartbeat.Round,
        HeartbeatResponse response => response.Round,
        _ => null,
    };
}
