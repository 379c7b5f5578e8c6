namespace HarmonyDB.Simulation;

/// <summary>
/// A session as clients have it (Raft dissertation, section 6.3): its requests are numbered, and one whose response is
/// lost or late is proposed again, to the current leader.
/// </summary>
/// <param name="id">What the cluster calls it.</param>
internal sealed class ClientSession(ulong id)
{
    private readonly Queue<ClientOperation> _open = new();
    private ulong _answeredThrough;

    /// <summary>What the cluster calls it.</summary>
    public ulong Id => id;

    /// <summary>The number of its last request; 0 for none.</summary>
    public ulong LastSequence { get; private set; }

    /// <summary>
    /// Requests up to this one are not proposed again: their clients have a response, or have given up.
    /// </summary>
    public ulong AnsweredThrough
    {
        get
        {
            while (_open.TryPeek(out ClientOperation? oldest) && oldest.Outcome != OperationOutcome.Pending)
            {
                _answeredThrough = _open.Dequeue().Sequence;
            }

            return _answeredThrough;
        }
    }

    /// <summary>Takes the next request.</summary>
    public void Add(ClientOperation request)
    {
        _open.Enqueue(request);
        LastSequence = request.Sequence;
    }
}
