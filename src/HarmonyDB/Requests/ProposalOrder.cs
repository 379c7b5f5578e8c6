using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>
/// The sender's half of write ordering. It names each batch's predecessor, and decides when no batch may be sent. Once
/// a batch has been returned, the leader also rejects its successors (<see cref="BatchOrder"/>). Their writes return to
/// the queue, which is in arrival order, so it is enough to send nothing until all batches in flight have ended. That
/// is soon: a lost batch ends when its writes are resent. Pure.
/// </summary>
internal sealed class ProposalOrder
{
    private readonly SortedSet<ulong> _inFlight = [];
    private bool _hasReturned;

    /// <summary>The newest batch that is in flight; 0 for none.</summary>
    public ulong Newest => _inFlight.Max;

    /// <summary>Whether no batch may be sent now.</summary>
    public bool MustWait => _hasReturned && _inFlight.Count > 0;

    /// <summary>Records a sent batch that is certain to end soon, even if it is lost.</summary>
    public void Begin(ulong batchId)
    {
        _hasReturned = false;
        _inFlight.Add(batchId);
    }

    /// <summary>A batch got its response, or its commands are resent without one.</summary>
    public void End(ulong batchId) => _inFlight.Remove(batchId);

    /// <summary>Commands must be resent ahead of some that may be in flight.</summary>
    public void MarkReturned() => _hasReturned = true;
}
