using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Finds the held keys of an ordered queue. It reads their first items, and only counts the others.</summary>
/// <param name="tx">A read-only transaction.</param>
/// <param name="queue">The queue's name.</param>
/// <param name="keys">Its stored keys.</param>
/// <param name="now">The time in UTC ticks.</param>
internal sealed class HeldKeyScan(Transaction tx, string queue, CollectionKeys keys, long now)
{
    public const int MaxSampleRecords = 500;

    private const int MaxSampleBytes = 2 << 20;

    /// <summary>Reads the dead letters, the items that are due later, and those that are due.</summary>
    /// <param name="isSample">Reads only the start of each of the three, so that none hides another.</param>
    /// <param name="token">Ends the scan.</param>
    public async IAsyncEnumerable<HeldKey> ReadAsync(bool isSample, [EnumeratorCancellation] CancellationToken token)
    {
        var items = KeyRange.Of(keys.Due);
        byte[] later = QueueRecord.DueKey(keys, now + 1);
        KeyRange[] ranges = [KeyRange.Of(keys.DeadLetters), items with { Start = later }, items with { End = later }];
        foreach (KeyRange range in ranges)
        {
            var cursor = new RangeCursor(tx, range);
            (long records, long bytes) = (0, 0);
            while ((!isSample || (records < MaxSampleRecords && bytes < MaxSampleBytes))
                && await cursor.NextAsync(token).ConfigureAwait(false) is { } stored)
            {
                records++;
                bytes += stored.Key.Length + stored.Value.Length;
                if (await HeldByAsync(stored, token).ConfigureAwait(false) is { } held)
                {
                    yield return held;
                }
            }
        }
    }

    private async ValueTask<HeldKey?> HeldByAsync(KeyValue stored, CancellationToken token)
    {
        bool isDead = stored.Key.Span.StartsWith(keys.DeadLetters);
        byte[] id = isDead ? stored.Key[keys.DeadLetters.Length..].ToArray() : QueueRecord.IdOf(keys, stored);
        try
        {
            var first = QueueRecord.Parse(queue, id, stored.Value);
            if (first.Place is not { HoldsKey: true } place
                || (isDead ? HoldReason.DeadLetter : await ReasonAsync(first, token).ConfigureAwait(false))
                    is not { } reason)
            {
                return null;
            }

            // Cancelled items leave gaps, so the sequence numbers do not tell.
            long waiting = await tx.CountAsync(place.Behind(keys), token).ConfigureAwait(false);
            return new HeldKey($"{KeyEncoding.ToJson(place.Key)}", reason, $"{KeyEncoding.ToJson(id)}", first, waiting);
        }
        catch (Exception e) when (e is CollectionDecodeException or FormatException or ArgumentException)
        {
            // One damaged record must not hide the other keys. Reading the queue's entries reports it.
            return null;
        }
    }

    // Null while the item is due for its first attempt, or a worker runs that.
    private async ValueTask<HoldReason?> ReasonAsync(QueueRecord first, CancellationToken token)
    {
        if (first.Attempts == 0)
        {
            return first.Due > now ? HoldReason.Delay : null;
        }

        bool isInFirstAttempt = first.Attempts == 1 && first.Due > now
            && await tx.Reader.GetAsync([keys.Entry(first.Id)], token).ConfigureAwait(false) is [{ } receipt]
            && ItemNotes.Parse(receipt.Value.Span).Holder.Length > 0;
        return isInFirstAttempt ? null : HoldReason.Retry;
    }
}
