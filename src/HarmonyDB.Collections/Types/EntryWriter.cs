using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Writes the entries of dictionaries and sets together with their index entries.</summary>
internal static class EntryWriter
{
    /// <summary>Puts or deletes an entry. A failure changes no entry.</summary>
    public static async ValueTask WriteAsync(
        this StoredCollection stored, Transaction tx, EntryChange change, CancellationToken token)
    {
        (byte[] key, BufferedWrite write, _) = change;
        byte[] entryKey = stored.Keys.Entry(key);
        Descriptor descriptor = await stored.OpenOrCreateAsync(tx, key, token).ConfigureAwait(false);
        List<(byte[] Key, BufferedWrite Write)> writes = [(entryKey, write)];
        foreach (IndexDescriptor state in descriptor.Indexes)
        {
            if (state.State != IndexState.Dropping)
            {
                KeyValue? old = await tx.GetAsync(entryKey, token).ConfigureAwait(false);
                change = change.Replacing(old);
                await stored.IndexAsync(tx, state, change, old?.Lease, writes, token).ConfigureAwait(false);
            }
        }

        foreach (IndexDefinition index in stored.Indexes)
        {
            if (!index.IsUnique || write.Value is null)
            {
                continue;
            }

            IndexDescriptor? state = descriptor.FindIndex(index.Name);
            bool isOutdated = state is { State: IndexState.Ready } or { IsOutdated: true }
                && !await stored.IsCurrentAsync(tx, state, index, token).ConfigureAwait(false);
            if (isOutdated || state is null or { State: IndexState.Dropping })
            {
                byte[][] before = await tx.GetAsync(entryKey, token).ConfigureAwait(false) is { } old
                    ? await stored.FormerKeysAsync(tx, index, key, change.Replacing(old).Old!, token)
                        .ConfigureAwait(false)
                    : [];
                byte[][] added = [.. stored.IndexKeys(index, key, change.Value!).Where(value => !before.Has(value))];
                if (added.Length > 0)
                {
                    await stored.ThrowIfDuplicateAsync(tx, index, isOutdated, added, key, token).ConfigureAwait(false);
                }
            }
        }

        // A deadline that stays does no harm, so it is not worth a read.
        if (write is { TimeToLive: null, Lease: 0 } && tx.Knows(entryKey)
            && await tx.PeekAsync(entryKey, token).ConfigureAwait(false) is { Lease: not 0 })
        {
            tx.Delete(stored.Keys.Deadline(key));
        }
        else if (write is { TimeToLive: { } timeToLive, KeepsDeadline: false })
        {
            stored.Keys.SetDeadline(tx, key, timeToLive);
        }

        tx.ContendFor(stored.Keys.Definition, stored.Keys.Lines, LineUse.Wide | LineUse.Writes);
        tx.ContendFor(entryKey, stored.Keys.Lines);
        foreach ((byte[] Key, BufferedWrite Write) next in writes)
        {
            tx.Write(next.Key, next.Write);
        }
    }

    /// <summary>Reads an entry by its encoded key, after checking the definition; null if it has expired.</summary>
    public static async ValueTask<KeyValue?> GetAsync(
        this StoredCollection stored, Transaction tx, byte[] key, CancellationToken token)
    {
        byte[] entryKey = stored.Keys.Entry(key);
        ValueTask prefetch = stored.ExpectsDeadline && !tx.Knows(entryKey)
            ? tx.PrefetchAsync([stored.Keys.Definition, entryKey, stored.Keys.Deadline(key)], token)
            : tx.PrefetchAsync([stored.Keys.Definition, entryKey], token);
        await prefetch.ConfigureAwait(false);
        await stored.OpenAsync(tx, key, token).ConfigureAwait(false);
        return await stored.GetOpenedAsync(tx, entryKey, default, token).ConfigureAwait(false);
    }

    /// <summary>The same by the database's key, once the definition is checked.</summary>
    /// <remarks><paramref name="following"/> has the keys that the caller will ask for next.</remarks>
    public static async ValueTask<KeyValue?> GetOpenedAsync(
        this StoredCollection stored,
        Transaction tx,
        byte[] entryKey,
        ArraySegment<byte[]> following,
        CancellationToken token)
    {
        if (following.Count > 0 && !tx.Knows(entryKey))
        {
            await tx.ReadAheadAsync(entryKey, following, token).ConfigureAwait(false);
        }

        tx.ContendFor(entryKey, stored.Keys.Lines, LineUse.Reads);
        KeyValue? entry = await tx.GetAsync(entryKey, token).ConfigureAwait(false);
        if (entry is null or { Lease: 0 })
        {
            return entry;
        }

        IEnumerable<ReadOnlyMemory<byte>> next = following.Count > 0 ? stored.KeysOf(following) : [];
        bool hasExpired = await stored.Keys.HasExpiredAsync(tx, entry, next, token).ConfigureAwait(false);

        // Only now, since the caller's role may not read deadlines.
        stored.ExpectsDeadline = true;
        return hasExpired ? null : entry;
    }

    /// <summary>Puts an entry, and keeps the members of the stored value that this program's type lacks.</summary>
    public static async ValueTask MergeAsync(
        this StoredCollection stored, Transaction tx, EntryChange change, IMergingCodec? codec, CancellationToken token)
    {
        (byte[] key, BufferedWrite put, _) = change;
        if (codec is { HasMembers: true } && put.Value is not null)
        {
            // Without unknown members there is no guard, so writers that do not read do not conflict.
            // A stale value needs one all the same, since a completed write may have added members.
            byte[] entryKey = stored.Keys.Entry(key);
            await tx.PrefetchAsync([stored.Keys.Definition, entryKey], token).ConfigureAwait(false);
            ValueTask<KeyValue?> read = tx.MayBeStale ? tx.GetAsync(entryKey, token) : tx.PeekAsync(entryKey, token);
            if (await read.ConfigureAwait(false) is { } old
                && codec.KeepUnknownMembers(old.Value.Span, put.Value) is var merged && merged != put.Value
                && await stored.GetAsync(tx, key, token).ConfigureAwait(false) is not null)
            {
                change = change with { Write = put with { Value = merged }, Value = new(merged) };
            }
        }

        await stored.WriteAsync(tx, change, token).ConfigureAwait(false);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> KeysOf(this StoredCollection stored, IEnumerable<byte[]> all) =>
        all.Select(key => (ReadOnlyMemory<byte>)key.AsMemory(stored.Keys.Entries.Length));

    // Adds the changes of one index to the writes.
    private static async ValueTask IndexAsync(
        this StoredCollection stored,
        Transaction tx,
        IndexDescriptor state,
        EntryChange change,
        long? oldLease,
        List<(byte[] Key, BufferedWrite Write)> writes,
        CancellationToken token)
    {
        (byte[] key, BufferedWrite write, EntryValue? value) = change;
        IndexDefinition index = stored.IndexFor(state, key);
        byte[][] before =
            change.Old is { } old ? await stored.FormerKeysAsync(tx, index, key, old, token).ConfigureAwait(false) : [];
        byte[][] after = value is null ? [] : stored.IndexKeys(index, key, value);
        foreach (byte[] indexKey in before)
        {
            // A unique value may be another entry's: during a build, after an expiry, or by another selector.
            if (!after.Has(indexKey)
                && (!index.IsUnique || await tx.HasExpectedValueAsync(indexKey, key, token).ConfigureAwait(false)))
            {
                writes.Add((indexKey, new BufferedWrite(null)));
            }
        }

        // During a build an entry is indexed even if nothing changes, so the build need not compete for hot ones.
        bool isCurrent = state.State == IndexState.Ready && oldLease == write.Lease && write.TimeToLive is null;
        foreach (byte[] indexKey in after)
        {
            if (!(isCurrent && before.Has(indexKey)))
            {
                await stored.ThrowIfTakenAsync(tx, index, indexKey, key, token).ConfigureAwait(false);
                writes.Add((indexKey, write with { Value = key }));
            }
        }
    }
}
