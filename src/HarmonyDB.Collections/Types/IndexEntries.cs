using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Relates a dictionary's entries to those of an index.</summary>
/// <remarks>
/// An index entry is only a hint, since another selector may have written it. The dictionary's entry decides.
/// </remarks>
internal static class IndexEntries
{
    // The most that one write reads in place of an index.
    private const int MaxScannedKeys = 10_000;

    /// <summary>The database keys that an entry has in an index.</summary>
    public static byte[][] IndexKeys(
        this StoredCollection stored, IndexDefinition index, ReadOnlySpan<byte> key, EntryValue value)
    {
        byte[] prefix = stored.PrefixOf(index);
        byte[][] keys = value.ValuesIn(index, stored, key);
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = [.. prefix, .. keys[i], .. index.IsUnique ? [] : key];
        }

        return keys;
    }

    public static bool Has(this byte[][] keys, ReadOnlySpan<byte> key)
    {
        foreach (byte[] other in keys)
        {
            if (key.SequenceEqual(other))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The index keys of a value that is being replaced, even if this program cannot compute them.</summary>
    public static async ValueTask<byte[][]> FormerKeysAsync(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition index,
        byte[] key,
        EntryValue old,
        CancellationToken token)
    {
        try
        {
            return stored.IndexKeys(index, key, old);
        }
        catch (CollectionException)
        {
            // Those that the search does not reach stay as hints, which no read follows.
            List<byte[]> found = [];
            var cursor = new RangeCursor(tx, KeyRange.Of(stored.Keys.Index(index.Name)), guards: ScanGuards.None);
            for (int i = 0; i < MaxScannedKeys && await cursor.NextAsync(token).ConfigureAwait(false) is { } next; i++)
            {
                found.AddRange(next.Value.Span.SequenceEqual(key) ? [next.Key.ToArray()] : []);
            }

            return [.. found];
        }
    }

    /// <summary>Whether all these index keys exist, and lead to an entry.</summary>
    public static async ValueTask<bool> LeadToAsync(
        this byte[][] indexKeys, Transaction tx, ReadOnlyMemory<byte> key, CancellationToken token)
    {
        foreach (byte[] indexKey in indexKeys)
        {
            if ((await tx.PeekAsync(indexKey, token).ConfigureAwait(false))?.Value.Span.SequenceEqual(key.Span) != true)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Rejects a value of a unique index that belongs to another entry.</summary>
    public static async ValueTask ThrowIfTakenAsync(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition index,
        byte[] indexKey,
        byte[] key,
        CancellationToken token)
    {
        if (index.IsUnique && await tx.GetAsync(indexKey, token).ConfigureAwait(false) is { } taken
            && await tx.GetAsync(stored.Keys.Entry(taken.Value.Span), token).ConfigureAwait(false) is { } owner)
        {
            await stored.ThrowIfOwnsAsync(tx, index, owner, [indexKey], key, token).ConfigureAwait(false);
        }
    }

    /// <summary>As <see cref="ThrowIfTakenAsync"/> without a complete index, by reading all entries.</summary>
    public static async ValueTask ThrowIfDuplicateAsync(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition index,
        bool isOutdated,
        byte[][] indexKeys,
        byte[] key,
        CancellationToken token)
    {
        var cursor = new RangeCursor(tx, KeyRange.Of(stored.Keys.Entries), guards: ScanGuards.Range);
        for (int count = 0; await cursor.NextAsync(token).ConfigureAwait(false) is { } other; count++)
        {
            if (count == MaxScannedKeys && isOutdated)
            {
                throw stored.Outdated(index, $"a write checks a unique value in up to {MaxScannedKeys} entries");
            }

            if (count == MaxScannedKeys)
            {
                throw stored.Mismatch(
                    key,
                    $"the unique index \"{index.Name}\" is not built, and more than {MaxScannedKeys} entries cannot be "
                    + "checked without it. Call BuildIndexAsync.");
            }

            await stored.ThrowIfOwnsAsync(tx, index, other, indexKeys, key, token).ConfigureAwait(false);
        }
    }

    private static async ValueTask ThrowIfOwnsAsync(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition index,
        KeyValue other,
        byte[][] indexKeys,
        byte[] key,
        CancellationToken token)
    {
        ReadOnlyMemory<byte> owner = other.Key[stored.Keys.Entries.Length..];
        if (!owner.Span.SequenceEqual(key)
            && stored.IndexKeys(index, owner.Span, new(other.Value)).FirstOrDefault(k => indexKeys.Has(k))
                is { } taken
            && !await stored.Keys.HasExpiredAsync(tx, other, [], token).ConfigureAwait(false))
        {
            // The refusal depends on the owner, whose delete the guard of a range would miss.
            await tx.GetAsync(other.Key.ToArray(), token).ConfigureAwait(false);
            throw new UniqueIndexException(
                stored.Name,
                KeyEncoding.Describe(key),
                index.Name,
                KeyEncoding.Describe(taken.AsSpan(stored.Keys.Index(index.Name).Length)),
                KeyEncoding.Describe(owner.Span));
        }
    }
}
