using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Transfers leadership from a leader that must still replay its log to a voter whose store is current. Raft elects by
/// the log alone, but a leader completes no write until its store has caught up. Pure.
/// </summary>
/// <remarks>Only entries of earlier terms count, so the load on a leader never causes a transfer.</remarks>
/// <param name="emit">Receives the effects.</param>
/// <param name="period">How long the replay is observed. A leader stays if one more period would finish it.</param>
internal sealed class ReplayHandover(Action<ReplicaEffect> emit, TimeSpan period)
{
    private LogIndex _inherited;
    private (TimeSpan Since, LogIndex Applied)? _observed;
    private MemberId _resigned;
    private TimeSpan _keptUntil;
    private bool _isLogged;

    /// <summary>This member has become the leader, and has appended the first entry of its term.</summary>
    public void Elected(RaftNode node)
    {
        _inherited = node.LastIndex.Previous;
        _observed = null;
        _isLogged = false;
    }

    /// <summary>Prevents a transfer for two periods; see <see cref="RaftNode.KeepLeader"/>.</summary>
    public void KeepLeader(TimeSpan now) => _keptUntil = now + (2 * period);

    /// <summary>Raft has processed a peer's frame.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        MemberId sender = frame.Message.From;
        if (frame.Message is TimeoutNow)
        {
            // It had a reason to give up its leadership, and may be about to stop.
            _resigned = sender;
        }
        else if (sender == node.Leader)
        {
            _resigned = MemberId.None;
        }
        else if (node.Role == Role.Leader && node.Applied < _inherited && node.TransferTarget.IsNone
            && frame.Applied > _inherited && frame.FullDisk is null && sender != _resigned && now >= _keptUntil
            && frame.Store <= StoreHealth.Sound)
        {
            TransferIfSlow(sender, node, now);
        }
    }

    private void TransferIfSlow(MemberId successor, RaftNode node, TimeSpan now)
    {
        (TimeSpan since, LogIndex applied) = _observed ??= (now, node.Applied);
        if (now - since < period)
        {
            return;
        }

        ulong remaining = _inherited.Value - node.Applied.Value;
        if (remaining <= node.Applied.Value - applied.Value)
        {
            _observed = (now, node.Applied);
        }
        else if (node.TransferLeadership(successor).Status == TransferStatus.Started && !_isLogged)
        {
            _isLogged = true;
            emit(new NoticeEffect(
                NoticeKind.Replay,
                false,
                $"This leader must still replay {remaining} entries of its log, so it transfers leadership to member "
                    + $"{successor.Value:x}, whose store is current."));
        }
    }
}
