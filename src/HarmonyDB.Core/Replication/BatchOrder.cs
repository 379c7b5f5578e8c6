using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// The leader's half of write ordering. A node forwards several batches without waiting for responses. If one is lost
/// or rejected, accepting the later ones would reorder the writes. So each batch names its predecessor, and is accepted
/// only if the predecessor was. That holds for every batch, so only each node's newest number is stored.
/// <c>ProposalOrder</c> resends rejected batches in order. Pure.
/// </summary>
internal sealed class BatchOrder
{
    // Each restart counts as a new origin. A node that is evicted resends its batches in flight.
    private const int OriginsMaximum = 1024;

    private readonly Dictionary<object, ulong> _newest = [];

    /// <summary>Whether this batch may be accepted, because its predecessor was.</summary>
    public bool Allows(BatchPlace? place) => place is null || place.After <= _newest.GetValueOrDefault(place.Origin);

    /// <summary>Records that a batch was accepted, which allows its successor.</summary>
    public void NoteAccepted(BatchPlace? place)
    {
        if (place is not null)
        {
            if (_newest.Count == OriginsMaximum && !_newest.ContainsKey(place.Origin))
            {
                _newest.Clear();
            }

            _newest[place.Origin] = place.Number;
        }
    }

    /// <summary>Forgets all batches when leadership ends, since those that it accepted may be lost.</summary>
    public void Clear() => _newest.Clear();
}

/// <summary>A batch's position among the batches of the same node.</summary>
/// <param name="Origin">Identifies the sending node until it restarts.</param>
/// <param name="Number">The batch's number on that node. Numbers increase.</param>
/// <param name="After">
/// The number of its predecessor: the newest earlier batch that it must not overtake; 0 for none.
/// </param>
internal sealed record BatchPlace(object Origin, ulong Number, ulong After)
{
    /// <summary>Whether the batch comes from the leader's own node.</summary>
    public bool IsOwn { get; init; }

    /// <summary>
    /// Set if the sending follower learns the batch's log index, and commits and completes the batch itself.
    /// </summary>
    public BatchTicket? Ticket { get; init; }
}
