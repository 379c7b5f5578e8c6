
namespace HarmonyDB.Replication;

/// <summary>
/// The leader's half of the order of writes. A node hands over several batches without waiting for answers, and one of them can get lost or be refused while the next ones
/// arrive: taken, these would overtake it. So each batch names the one that it stands behind, and is taken only if that one was. As that holds for every batch, the newest number
/// of each node is all there is to remember. What is refused comes again in order: <c>ProposalOrder</c> sees to that.
/// Pure.
/// </summary>
internal sealed class BatchOrder
{
    // Restarts included. A node that is forgotten hands over again what is under way.
    private const int OriginsMaximum = 1024;

    private readonly Dictionary<object, ulong> _newest = [];

    /// <summary>Whether the batch that this one stands behind has passed.</summary>
    public bool Allows(BatchPlace? place) => place is null || place.After <= _newest.GetValueOrDefault(place.Origin);

    /// <summary>A batch was taken, or is sure not to come again: the next one may be taken.</summary>
    public void Pass(BatchPlace? place)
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

    /// <summary>The leadership is over: what it took may be lost.</summary>
    public void Clear() => _newest.Clear();
}

/// <summary>Where a batch stands among those of the same node.</summary>
/// <param name="Origin">The node, as long as it runs.</param>
/// <param name="Number">The batch's number there, higher than those of all before it.</param>
/// <param name="After">The number of the one that it stands behind: the newest before it that it could overtake; 0 for none.</param>
internal sealed record BatchPlace(object Origin, ulong Number, ulong After)
{
    /// <summary>Whether it comes from the leader's own node, which hears every answer: a batch that is refused does not come again.</summary>
    public bool IsOwn { get; init; }
}
