using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>
/// The sender's half of write ordering. It names each batch's predecessor, and decides when no batch may be sent. If
/// the leader rejects or misses a batch, it also rejects the later ones (<see cref="BatchOrder"/>). Their writes return
/// to the queue, which is in arrival order. So the order is kept if nothing is sent until all batches in flight have
/// ended. That is soon, since a lost batch ends when its writes are resent. Pure.
/// </summary>
internal sealed class ProposalOrder
{
    private readonly SortedSet<ulong> _inFlight = [];
    private bool _hasRequeued;

    /// <summary>The newest batch that is in flight; 0 for none.</summary>
    public ulong Newest => _inFlight.Max;

    /// <summary>Whether no batch may be sent now.</summary>
    public bool MustWait => _hasRequeued && _inFlight.Count > 0;

    /// <summary>
    /// Records a sent batch. Only for batches that are certain to end soon: by a response, or by resending their
    /// commands.
    /// </summary>
    public void Begin(ulong batchId)
    {
        _hasRequeued = false;
        _inFlight.Add(batchId);
    }

    /// <summary>A batch got its response, or its commands are resent without one.</summary>
    public void End(ulong batchId) => _inFlight.Remove(batchId);

    /// <summary>
    /// Records that commands were requeued. They must be resent before later ones, so nothing is sent until the batches
    /// in flight have ended.
    /// </summary>
    public void NoteRequeued() => _hasRequeued = true;
}
