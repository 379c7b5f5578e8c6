using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Hides entries whose time to live has passed. Their lease deletes them later: it is shared with other entries, and
/// does not run while the database is down.
/// </summary>
/// <remarks>
/// The deadline is a key of its own on the entry's lease. It needs no guard, since it changes only with its entry. One
/// on another lease is left over from an earlier version of the entry.
/// </remarks>
internal static class EntryExpiry
{
    /// <summary>Records when an entry that was just written expires.</summary>
    public static void SetDeadline(this CollectionKeys keys, Transaction tx, byte[] key, TimeSpan timeToLive) =>
        tx.Put(keys.Deadline(key), KeyEncoding.Encode(tx.Now + timeToLive), timeToLive);

    /// <summary>Whether an entry has expired.</summary>
    /// <param name="keys">Its collection.</param>
    /// <param name="tx">The transaction.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="following">The encoded keys that a scan will ask about next.</param>
    /// <param name="token">Cancels the wait.</param>
    public static async ValueTask<bool> HasExpiredAsync(
        this CollectionKeys keys,
        Transaction tx,
        KeyValue entry,
        IEnumerable<ReadOnlyMemory<byte>> following,
        CancellationToken token)
    {
        // An entry without a revision is the transaction's own, which can expire only in a replay.
        if (entry.Lease == 0 || (entry.ModRevision == 0 && !tx.IsReplay))
        {
            return false;
        }

        byte[] key = keys.Deadline(entry.Key.Span[keys.Entries.Length..]);
        await tx.ReadAheadAsync(key, keys.DeadlinesOf(following), token).ConfigureAwait(false);
        ValueTask<KeyValue?> read = entry.ModRevision == 0 ? tx.PeekAsync(key, token) : tx.PeekStoredAsync(key, token);
        return await read.ConfigureAwait(false) is { } deadline
            && HasExpired(entry.Lease, new KeyEntry(deadline, 0), tx.NowFor(deadline));
    }

    /// <summary>Whether an entry on a lease has expired, given the key of its deadline, which may be missing.</summary>
    public static bool HasExpired(long lease, in KeyEntry deadline, DateTimeOffset now) =>
        deadline.Lease == lease && HasPassed(deadline.Value, now);

    /// <summary>Counts the entries that have not expired.</summary>
    public static async ValueTask<long> CountLiveAsync(
        this StoredCollection stored, Transaction tx, CancellationToken token)
    {
        CollectionKeys keys = stored.Keys;
        long count = await stored.CountAsync(tx, token).ConfigureAwait(false);
        if (!stored.MayExpire)
        {
            return count;
        }

        var deadlines =
            new RangeCursor(tx, KeyRange.Of(keys.Deadlines), guards: ScanGuards.None, demand: KeyDemand.All);
        while (await deadlines.NextAsync(token).ConfigureAwait(false) is { } deadline)
        {
            if (HasPassed(deadline.Value.Span, tx.NowFor(deadline)))
            {
                byte[] key = EntryOf(deadline);
                await tx.ReadAheadAsync(key, deadlines.Following.Select(EntryOf), token).ConfigureAwait(false);
                count -= (await tx.PeekAsync(key, token).ConfigureAwait(false))?.Lease == deadline.Lease ? 1 : 0;
            }
        }

        return count;

        byte[] EntryOf(KeyValue deadline) => keys.Entry(deadline.Key.Span[keys.Deadlines.Length..]);
    }

    private static IEnumerable<byte[]> DeadlinesOf(this CollectionKeys keys, IEnumerable<ReadOnlyMemory<byte>> all) =>
        all.Select(key => keys.Deadline(key.Span));

    private static bool HasPassed(ReadOnlySpan<byte> deadline, DateTimeOffset now) =>
        deadline.SequenceCompareTo(KeyEncoding.Encode(now)) <= 0;
}
