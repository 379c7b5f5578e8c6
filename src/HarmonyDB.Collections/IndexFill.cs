using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Adds the index keys that a dictionary's entries lack, one transaction at a time.</summary>
/// <remarks>
/// Only the entries that need a write are guarded. A step shrinks after a conflict, down to a single entry, so that
/// writers cannot starve it. It doubles after a success.
/// </remarks>
/// <param name="stored">The dictionary.</param>
/// <param name="index">The index.</param>
/// <param name="isRepair">
/// Whether the index has been built before. It then goes backwards, so that the entries of an
/// <see cref="IndexSample"/> show an unfinished repair.
/// </param>
/// <param name="token">Cancels it.</param>
internal sealed class IndexFill(StoredCollection stored, IndexDefinition index, bool isRepair, CancellationToken token)
{
    private const int MinCheckedEntries = 256;
    private const int MaxReadBytes = 4 << 20;
    private const int MaxBytes = 256 * 1024;
    private const int ConflictDivisor = 8;

    // An entry takes one guard, and up to two more in a unique index.
    private int _maxWrites = 1000;
    private int _writes = 1000;

    /// <summary>Halves all later steps, after one that was too large; false if it had a single entry.</summary>
    public bool TryShrink() => (_maxWrites = _writes / 2) > 0;

    public async ValueTask<Step> StepAsync(Transaction tx, KeyRange range)
    {
        _writes = Math.Clamp(tx.IsRetry ? _writes / ConflictDivisor : 2 * _writes, 1, _maxWrites);
        List<(KeyValue Entry, byte[][] Keys)> page = await ReadPageAsync(tx, range).ConfigureAwait(false);

        // Few entries have their keys before a first build. Those that writers have just indexed cause a retry.
        bool readsIndex = isRepair || index.IsUnique || tx.IsRetry;
        var step = new Step(page is [] ? range with { Start = range.End } : range, 0, null);
        foreach ((KeyValue entry, byte[][] keys) in
            page.TakeWhile(_ => tx.Writes.Count < _writes && tx.Writes.Bytes < MaxBytes))
        {
            foreach (byte[] indexKey in keys)
            {
                if (!readsIndex)
                {
                    Add(tx, entry, indexKey);
                    continue;
                }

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

            step = step with { Rest = range.Past(entry.Key.Span, isRepair), Entries = step.Entries + 1 };
        }

        return step;
    }

    private async ValueTask<List<(KeyValue Entry, byte[][] Keys)>> ReadPageAsync(Transaction tx, KeyRange range)
    {
        List<(KeyValue, byte[][])> page = [];
        var entries = new RangeCursor(tx, range, descending: isRepair, ScanGuards.None);
        long bytes = 0;
        while (page.Count < (isRepair ? Math.Max(MinCheckedEntries, _writes) : _writes) && bytes < MaxReadBytes
            && await entries.NextAsync(token).ConfigureAwait(false) is { } entry)
        {
            var following = entries.Following.Select(other => other.Key[stored.Keys.Entries.Length..]);
            bool hasExpired = await stored.Keys.HasExpiredAsync(tx, entry, following, token).ConfigureAwait(false);
            page.Add((entry, hasExpired ? [] : KeysOf(entry)));
            bytes += entry.Value.Length;
        }

        return page;
    }

    private byte[][] KeysOf(KeyValue entry)
    {
        try
        {
            return stored.IndexKeys(index, entry.Key.Span[stored.Keys.Entries.Length..], new(entry.Value));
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
            Add(tx, entry, indexKey);
        }
    }

    private void Add(Transaction tx, KeyValue entry, byte[] indexKey)
    {
        tx.Reads.Add(entry.Key.ToArray(), entry);
        tx.Write(indexKey, new BufferedWrite(entry.Key[stored.Keys.Entries.Length..].ToArray(), Lease: entry.Lease));
    }

    /// <summary>What one transaction has done.</summary>
    /// <param name="Rest">The entries that remain.</param>
    /// <param name="Entries">How many it has passed.</param>
    /// <param name="Duplicate">The first that it left out, because another has its unique value.</param>
    internal readonly record struct Step(KeyRange Rest, int Entries, UniqueIndexException? Duplicate);
}
