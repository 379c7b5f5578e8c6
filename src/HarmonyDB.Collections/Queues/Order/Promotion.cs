using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// The change that follows when the first item of a key is finished: the next item becomes due. If there is none, the
/// key's tail (the record of its last sequence number) is deleted.
/// </summary>
/// <remarks>
/// New items only go to the end. So a promotion depends on the next item alone, and conflicts with an enqueue only if
/// there is none.
/// </remarks>
/// <param name="Removed">The stored key of the next item, or else of the tail.</param>
/// <param name="Next">The next item as it enters the index of due times; null if none waits.</param>
internal sealed record Promotion(byte[] Removed, QueueRecord? Next)
{
    /// <summary>Creates the promotion of the next waiting item, or the deletion of the tail if none waits.</summary>
    public static Promotion Of(QueueStore store, Place ended, KeyValue? waiting)
    {
        if (waiting is null)
        {
            return new Promotion(ended.TailKey(store.Keys), null);
        }

        // With its old due time, a key with a long backlog would always come before the others.
        var next = QueueRecord.Parse(store.Stored.Name, ended.Key, waiting.Value);
        return new Promotion(waiting.Key.ToArray(), next with { Due = Math.Max(next.Due, store.Now) });
    }

    /// <summary>
    /// Reads the item that follows a finished one, and makes the transaction depend on it. Writes nothing. Returns null
    /// if the finished item blocks no key.
    /// </summary>
    public static async ValueTask<Promotion?> ReadAsync(
        QueueStore store, Transaction tx, QueueRecord ended, CancellationToken token)
    {
        if (ended.Place is not { HoldsKey: true } place)
        {
            return null;
        }

        var cursor = new RangeCursor(tx, place.Behind(store.Keys), guards: ScanGuards.None, demand: KeyDemand.UpTo(1));
        KeyValue? waiting = await cursor.NextAsync(token).ConfigureAwait(false);
        Promotion promotion = Of(store, place, waiting);
        if (waiting is null)
        {
            await tx.GetAsync(promotion.Removed, token).ConfigureAwait(false);
            tx.ContendFor(promotion.Removed, store.Keys.Lines);
        }
        else if (waiting.ModRevision > 0)
        {
            // An item without a revision is this transaction's own, whose enqueue has guarded the tail.
            tx.Reads.Add(promotion.Removed, waiting);
        }

        return promotion;
    }

    public void Write(QueueStore store, Transaction tx)
    {
        tx.Delete(Removed);
        if (Next is not null)
        {
            store.Put(tx, Next);
        }
    }
}
