using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Looks whether some entries have the keys that this program's selector gives them in an index.</summary>
/// <param name="stored">The dictionary.</param>
/// <param name="index">The index.</param>
/// <param name="tx">A transaction that only reads.</param>
internal sealed class IndexSample(StoredCollection stored, IndexDefinition index, Transaction tx)
{
    private const int MaxEntries = 256;
    private const int MaxBytes = 1 << 20;

    /// <summary>Whether the index has the dictionary's first entries, and the one with an encoded key.</summary>
    public async Task<bool> IsIndexedAsync(byte[]? suspect)
    {
        List<KeyValue> entries = [];
        if (suspect is not null && await stored.GetAsync(tx, suspect, default).ConfigureAwait(false) is { } found)
        {
            entries.Add(found);
        }

        var first = new RangeCursor(tx, KeyRange.Of(stored.Keys.Entries), demand: new(MaxEntries, TakesAll: true));
        long bytes = 0;
        while (entries.Count < MaxEntries && bytes < MaxBytes
            && await first.NextAsync(default).ConfigureAwait(false) is { } next)
        {
            entries.Add(next);
            bytes += next.Value.Length;
        }

        return await FindUnindexedAsync(entries).ConfigureAwait(false) is [];
    }

    /// <summary>Those of the entries that lack one of their keys, and have not expired.</summary>
    public async Task<List<KeyValue>> FindUnindexedAsync(List<KeyValue> entries)
    {
        List<KeyValue> unindexed = [];
        List<byte[][]> keys = entries.ConvertAll(KeysOf);
        for (int i = 0; i < entries.Count; i++)
        {
            if (keys[i] is [var first, ..])
            {
                IEnumerable<byte[]> following = keys.Skip(i).SelectMany(ofEntry => ofEntry).Skip(1);
                await tx.ReadAheadAsync(first, following, default).ConfigureAwait(false);
            }

            if (!await keys[i].LeadToAsync(tx, KeyOf(entries[i]), default).ConfigureAwait(false)
                && !await stored.Keys.HasExpiredAsync(tx, entries[i], [], default).ConfigureAwait(false))
            {
                unindexed.Add(entries[i]);
            }
        }

        return unindexed;
    }

    private ReadOnlyMemory<byte> KeyOf(KeyValue entry) => entry.Key[stored.Keys.Entries.Length..];

    private byte[][] KeysOf(KeyValue entry)
    {
        try
        {
            return stored.IndexKeys(index, KeyOf(entry).Span, new(entry.Value));
        }
        catch (CollectionException)
        {
            // No rebuild could index it, and it must stay possible to replace it.
            return [];
        }
    }
}
