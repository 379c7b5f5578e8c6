using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Acknowledges items of an ordered queue, and promotes the next ones, with one read and one write.</summary>
internal static class OrderedAcknowledgements
{
    private const int MaxRequestBytes = 512 * 1024;

    /// <summary>
    /// The version of <see cref="QueueStore.AcknowledgeAsync"/> for ordered queues. A claim that cannot be part of the
    /// request is reported as not acknowledged.
    /// </summary>
    public static async Task<Func<int, bool>> SendAsync(QueueStore store, IReadOnlyList<Claim> claims)
    {
        if (store.Stored.Known is not { } descriptor)
        {
            return _ => false;
        }

        Queue<KeyValue?> read = await ReadAsync(store, claims).ConfigureAwait(false);
        List<TxnOperation> parts = [];
        int[] partOf = new int[claims.Count];
        HashSet<byte[]> ids = new(ByteOrder.Instance);
        long bytes = 0;
        foreach ((int i, Claim claim) in claims.Index())
        {
            TxnRequest part = store.Acknowledgement(claim);
            QueueRecord? next = null;
            bool isBeforeGap = false;
            if (claim.Record.Place is { } place)
            {
                (KeyValue? waiting, KeyValue? tail) = (read.Dequeue(), read.Dequeue());
                isBeforeGap = waiting is null && store.SequenceIn(tail) != place.Sequence;
                var promotion = Promotion.Of(store, place, waiting);
                part = With(part, promotion, waiting ?? tail, store.Keys);
                next = promotion.Next;
                bytes += (4 * claim.Record.Id.Length) + (2 * (promotion.Removed.Length + (waiting?.Value.Length ?? 0)));
            }

            // A lost claim can name the same item as another part, and a request must not write a key twice.
            bool fits = !isBeforeGap && bytes <= MaxRequestBytes
                && ids.Add(claim.Record.Id) && (next is null || ids.Add(next.Id));
            partOf[i] = fits ? parts.Count : -1;
            parts.AddRange(fits ? [part] : []);
        }

        var request = new TxnRequest
        {
            Compares = [TxnCompare.Unchanged(store.Keys.Definition, descriptor.ModRevision)],
            Success = parts,
        };
        TxnResult result = await store.Runner.Database.TxnAsync(request with { Class = CommitRequest.ClassOf(request) })
            .ConfigureAwait(false);
        return i => result.Succeeded && partOf[i] >= 0 && ((TxnResult)result.Results[partOf[i]]).Succeeded;
    }

    // For each claim with a key: the next item and the tail, at one revision. The write compares what it relies on.
    // It reads by number, since a range in a transaction would count all items of the key.
    private static async Task<Queue<KeyValue?>> ReadAsync(QueueStore store, IReadOnlyList<Claim> claims)
    {
        List<TxnOperation> reads = [];
        foreach (Place place in claims.Select(claim => claim.Record.Place).OfType<Place>())
        {
            var tail = new RangeRequest(place.TailKey(store.Keys)) { Consistency = store.Runner.Optimistic };
            reads.Add(tail with { Key = (place with { Sequence = place.Sequence + 1 }).WaitingKey(store.Keys) });
            reads.Add(tail);
        }

        IEnumerable<TxnOperationResult> results = reads.Count == 0
            ? []
            : (await store.Runner.Database.TxnAsync(new() { Success = reads }).ConfigureAwait(false)).Results;
        return new(results.Select(result => result is RangeResult { KeyValues: [var found] } ? found : null));
    }

    private static TxnRequest With(TxnRequest part, Promotion promotion, KeyValue? removed, CollectionKeys keys)
    {
        TxnOperation[] puts = promotion.Next is not { } next ? [] :
        [
            new PutRequest(next.Key(keys), next.ToBytes()) { IsImmutable = true },
            new PutRequest(keys.Entry(next.Id), next.NewReceipt()) { IsImmutable = true },
        ];
        return new TxnRequest
        {
            Compares = [.. part.Compares, TxnCompare.Unchanged(promotion.Removed, removed?.ModRevision ?? 0)],
            Success = [.. part.Success, new DeleteRangeRequest(promotion.Removed), .. puts],
        };
    }
}
