using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Adds the index keys that a dictionary's entries lack, one transaction at a time.</summary>
/// <remarks>
/// Only the entries that need a write are guarded. In a build, a concurrent write indexes its entry itself, so each
/// conflict leaves less to do. In a repair it may not, so a retry takes a single entry.
/// </remarks>
/// <param name="stored">The dictionary.</param>
/// <param name="index">The index.</param>
/// <param name="isRepair">Whether the index is built already.</param>
/// <param name="token">Cancels it.</param>
internal sealed class IndexFill(StoredCollection stored, IndexDefinition index, bool isRepair, CancellationToken token)
{
    // An entry takes one guard, and one more in a unique index.
    private const int MaxWrites = (CommitRequest.MaxPlainGuards - 1) / 2;
    private const int MaxCheckedEntries = 256;
    private const int MaxBytes = 256 * 1024;

    public async ValueTask<Step> StepAsync(Transaction tx, KeyRange range)
    {
        List<(KeyValue Entry, byte[][] Keys)> page = await ReadPageAsync(tx, range).ConfigureAwait(false);
        int maxWrites = isRepair && tx.IsRetry ? 1 : MaxWrites;
        var step = new Step(page is [] ? range with { Start = range.End } : range, 0, null);
        foreach ((KeyValue entry, byte[][] keys) in
            page.TakeWhile(_ => tx.Writes.Count < maxWrites && tx.Writes.Bytes < MaxBytes))
        {
            foreach (byte[] indexKey in keys)
            {
                await tx.ReadAheadAsync(indexKey, page.Skip(step.Entries + 1).SelectMany(next => next.Keys), token)
                    .ConfigureAwait(false);
                try
                {
                    await EnsureAsync(tx, entry, indexKey).ConfigureAwait(false);
                }
                catch (UniqueIndexException duplicate)
                {
                    step = step with { Duplicate = step.Duplicate ?? duplicate };
                }
            }

            step = step with { Rest = range.Past(entry.Key.Span, descending: false), Entries = step.Entries + 1 };
        }

        return step;
    }

    private async ValueTask<List<(KeyValue Entry, byte[][] Keys)>> ReadPageAsync(Transaction tx, KeyRange range)
    {
        List<(KeyValue, byte[][])> page = [];
        var entries = new RangeCursor(tx, range, guards: ScanGuards.None);
        long bytes = 0;
        while (page.Count < (isRepair ? MaxCheckedEntries : MaxWrites) && bytes < RangeCursor.MaxPageBytes
            && await entries.NextAsync(token).ConfigureAwait(false) is { } entry)
        {
            bool hasExpired = await stored.Keys.HasExpiredAsync(tx, entry, [], token).ConfigureAwait(false);
            page.Add((entry, hasExpired ? [] : KeysOf(entry)));
            bytes += entry.Value.Length;
        }

        return page;
    }

    private byte[][] KeysOf(KeyValue entry)
    {
        try
        {
            return stored.IndexKeys(index, entry.Key.Span[stored.Keys.Entries.Length..], entry.Value.Span);
        }
        catch (CollectionDecodeException) when (isRepair)
        {
            // It says nothing about the selector, and must not keep an application from starting.
            return [];
        }
    }

    private async ValueTask EnsureAsync(Transaction tx, KeyValue entry, byte[] indexKey)
    {
        byte[] key = entry.Key[stored.Keys.Entries.Length..].ToArray();
        if (!await IndexEntries.LeadToAsync([indexKey], tx, key, token).ConfigureAwait(false))
        {
            await stored.ThrowIfTakenAsync(tx, index, indexKey, key, token).ConfigureAwait(false);
            tx.Reads.Add(entry.Key.ToArray(), entry);
            tx.Write(indexKey, new BufferedWrite(key, Lease: entry.Lease));
        }
    }

    /// <summary>What one transaction has done.</summary>
    /// <param name="Rest">The entries that remain.</param>
    /// <param name="Entries">How many it has passed.</param>
    /// <param name="Duplicate">The first that it left out, because another has its unique value.</param>
    internal readonly record struct Step(KeyRange Rest, int Entries, UniqueIndexException? Duplicate);
}
