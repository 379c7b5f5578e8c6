using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Writes the entries of dictionaries and sets together with their index entries.</summary>
internal static class EntryWriter
{
    /// <summary>Puts an entry, or deletes it if the write has no value. A failure changes no entry.</summary>
    public static async ValueTask WriteAsync(
        this StoredCollection stored, Transaction tx, byte[] key, BufferedWrite write, CancellationToken token)
    {
        byte[] entryKey = stored.Keys.Entry(key);
        Descriptor descriptor = await stored.OpenOrCreateAsync(tx, key, token).ConfigureAwait(false);
        List<(byte[] Key, BufferedWrite Write)> writes = [(entryKey, write)];
        foreach (IndexDescriptor state in descriptor.Indexes.Where(index => index.State != IndexState.Dropping))
        {
            IndexDefinition index = stored.IndexFor(state, key);
            KeyValue? old = await tx.GetAsync(entryKey, token).ConfigureAwait(false);
            byte[]? before = old is null ? null : stored.IndexKey(index, key, old.Value.Span);
            byte[]? after = write.Value is null ? null : stored.IndexKey(index, key, write.Value);
            bool isSame = ByteOrder.Instance.Equals(before, after);
            bool isReady = state.State == IndexState.Ready;

            // While a unique index is built, an entry's value may be indexed for a duplicate.
            if (before is not null && !isSame
                && (isReady || !index.IsUnique || await IsOwnerAsync(tx, before, key, token).ConfigureAwait(false)))
            {
                writes.Add((before, new BufferedWrite(null)));
            }

            // A build skips the entries written since it began, so these are indexed even if nothing changes.
            if (after is not null && !(isSame && isReady && old!.Lease == 0 && write.TimeToLive is null))
            {
                await stored.ThrowIfTakenAsync(tx, index, after, key, token).ConfigureAwait(false);
                writes.Add((after, write with { Value = key }));
            }
        }

        foreach ((byte[] Key, BufferedWrite Write) next in writes)
        {
            tx.Write(next.Key, next.Write);
        }
    }

    /// <summary>Reads an entry by its encoded key, after checking the definition.</summary>
    public static async ValueTask<KeyValue?> GetAsync(
        this StoredCollection stored, Transaction tx, byte[] key, CancellationToken token)
    {
        byte[] entryKey = stored.Keys.Entry(key);
        await tx.PrefetchAsync(stored.Keys.Definition, entryKey, token).ConfigureAwait(false);
        await stored.OpenAsync(tx, key, token).ConfigureAwait(false);
        return await tx.GetAsync(entryKey, token).ConfigureAwait(false);
    }

    /// <summary>The database key of an entry in an index; null if the entry is not in it.</summary>
    public static byte[]? IndexKey(
        this StoredCollection stored, IndexDefinition index, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        index.KeyOf(stored, key, value) is { } indexed
            ? [.. stored.Keys.Index(index.Name), .. indexed, .. index.IsUnique ? [] : key]
            : null;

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
            && !taken.Value.Span.SequenceEqual(key))
        {
            throw new UniqueIndexException(
                stored.Name,
                KeyEncoding.Describe(key),
                index.Name,
                KeyEncoding.Describe(indexKey.AsSpan(stored.Keys.Index(index.Name).Length)),
                KeyEncoding.Describe(taken.Value.Span));
        }
    }

    private static async ValueTask<bool> IsOwnerAsync(
        Transaction tx, byte[] indexKey, byte[] key, CancellationToken token) =>
        await tx.GetAsync(indexKey, token).ConfigureAwait(false) is { } entry && entry.Value.Span.SequenceEqual(key);
}
