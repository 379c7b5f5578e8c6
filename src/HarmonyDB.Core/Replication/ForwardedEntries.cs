using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Tells a follower which log entries are the batches that it forwarded, so that it can complete them as soon as it
/// applies them. The leader sends a receipt with the entry's index. It also sends its usual response, so a receipt may
/// be lost or dropped. Pure and bounded.
/// </summary>
/// <param name="emit">Receives the effects.</param>
internal sealed class ForwardedEntries(Action<ReplicaEffect> emit)
{
    private const int MaxAwaited = 1024;

    private readonly Queue<(BatchReceipt Receipt, Term Term)> _awaited = new();
    private (MemberId Follower, BatchReceipt Receipt, Term Term)? _unsent;

    /// <summary>Whether this follower needs the results of an entry.</summary>
    public bool AnyAwaited => _awaited.Count > 0;

    /// <summary>On the leader: the log now ends with a follower's batch.</summary>
    public void Appended(BatchTicket ticket, RaftNode leader)
    {
        _unsent = (ticket.Follower, new BatchReceipt(ticket.Number, leader.LastIndex), leader.Term);
        leader.DelegateCommit(ticket.Follower);
    }

    /// <summary>On the leader: the receipt that travels with a message, if any.</summary>
    public BatchReceipt? Attachment(RaftMessage message)
    {
        if (message is not AppendEntries || _unsent is not { } unsent
            || unsent.Follower != message.To || unsent.Term != message.Term)
        {
            return null;
        }

        _unsent = null;
        return unsent.Receipt;
    }

    /// <summary>
    /// On a follower: records a frame's receipt. Call it before Raft processes the frame. The receipt of an entry that
    /// is already committed is ignored, since that entry may be applied without results.
    /// </summary>
    public void Heard(PeerFrame frame, RaftNode node)
    {
        if (frame.Receipt is { } receipt && receipt.Index > node.Commit && _awaited.Count < MaxAwaited)
        {
            _awaited.Enqueue((receipt, frame.Message.Term));
        }
    }

    /// <summary>
    /// On a follower: completes its batches that were applied. A batch whose entry was overwritten by a later leader is
    /// dropped.
    /// </summary>
    public void Applied(IReadOnlyList<AppliedEntry> entries)
    {
        for (int i = 0; i < entries.Count && AnyAwaited; i++)
        {
            AppliedEntry entry = entries[i];
            while (_awaited.TryPeek(out var next) && (next.Receipt.Index <= entry.Index || next.Term < entry.Term))
            {
                _awaited.Dequeue();
                if (next.Receipt.Index == entry.Index && next.Term == entry.Term)
                {
                    emit(new CompleteForwardedEffect(next.Receipt.Ticket, entry.Results));
                }
            }
        }
    }
}
