using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>A definition under a prefix: checks it against the stored descriptor, and decodes its entries.</summary>
internal sealed class StoredCollection(
    CollectionDefinition definition, CollectionKeys keys, IReadOnlyList<IndexDefinition> indexes, WritePolicy policy)
{
    private readonly Dictionary<IndexDefinition, byte[]> _indexPrefixes =
        indexes.Distinct().ToDictionary(index => index, index => keys.Index(index.Name));

    private readonly Lock _sweeping = new();
    private volatile Parsed? _parsed;
    private (long Revision, Task Run)? _sweep;
    private long _adds;

    public string Name => definition.Name;

    public CollectionKeys Keys => keys;

    public bool IsOrdered => definition.Descriptor.IsOrdered;

    /// <summary>Whether its entries can have a time to live.</summary>
    public bool MayExpire => definition.Descriptor.Kind == CollectionKind.Dictionary;

    public WritePolicy Policy => policy;

    /// <inheritdoc cref="Catalog.MonitorOf"/>
    public Func<IndexDefinition, IIndexMonitor?>? MonitorOf { get; init; }

    /// <summary>A hint: whether any entry that was looked up had a time to live.</summary>
    public bool ExpectsDeadline { get; set; }

    /// <summary>The program's indexes, built or not.</summary>
    public IReadOnlyList<IndexDefinition> Indexes => indexes;

    /// <summary>The descriptor of a new collection. It is empty, so the program's indexes are complete.</summary>
    public Descriptor Initial =>
        definition.Descriptor with { Indexes = [.. indexes.Select(index => index.Descriptor)] };

    /// <summary>The version of the descriptor that was last read and found to match; null if there is none.</summary>
    public KeyValue? Known =>
        _parsed is { Descriptor.Dropping: false, Source: { ModRevision: > 0 } source } ? source : null;

    /// <summary>As <see cref="Known"/>, if it has exactly the program's indexes, and all are complete.</summary>
    public KeyValue? KnownWithReadyIndexes =>
        _parsed is { Descriptor: { Dropping: false, Indexes: var built }, Source: { ModRevision: > 0 } source }
        && built.Count == indexes.Count && built.All(other => indexes.Any(index => index.Descriptor == other))
        && indexes.All(index => !index.IsUnique || MonitorOf?.Invoke(index)?.IsCurrentAt(source.ModRevision) != false)
            ? source
            : null;

    /// <summary>Reads and checks the descriptor; null if the collection does not exist, or is dropped.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="key">The encoded key that the operation is about, for messages.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async ValueTask<Descriptor?> OpenAsync(
        Transaction transaction, byte[]? key, CancellationToken cancellationToken)
    {
        KeyValue? source = await transaction.GetAsync(keys.Definition, cancellationToken).ConfigureAwait(false);
        Descriptor? stored = Parse(new KeyEntry(source, 0), key);
        if (stored is { Dropping: true })
        {
            transaction.Hide(keys);
            return null;
        }

        return stored;
    }

    /// <summary>As <see cref="OpenAsync"/>, in one request with the first page of a cursor.</summary>
    public async ValueTask<Descriptor?> OpenWithAsync(
        Transaction transaction, RangeCursor cursor, CancellationToken cancellationToken)
    {
        transaction.ContendFor(keys.Definition, keys.Lines, LineUse.Wide | LineUse.Reads);
        await cursor.BeginWithAsync([keys.Definition], cancellationToken).ConfigureAwait(false);
        Descriptor? descriptor = await OpenAsync(transaction, null, cancellationToken).ConfigureAwait(false);
        cursor.HideIfDropped();
        return descriptor;
    }

    /// <summary>Counts the keys under <see cref="CollectionKeys.Entries"/>, and checks the descriptor.</summary>
    public async ValueTask<long> CountAsync(Transaction transaction, CancellationToken token)
    {
        // A count that the descriptor rejects must leave no guards, since the body may catch that and commit.
        if (transaction.Mode == TransactionMode.Guarded)
        {
            await OpenAsync(transaction, null, token).ConfigureAwait(false);
        }

        transaction.ContendFor(keys.Definition, keys.Lines, LineUse.Wide | LineUse.Reads);
        long count =
            await transaction.CountAsync(KeyRange.Of(keys.Entries), token, keys.Definition).ConfigureAwait(false);
        await OpenAsync(transaction, null, token).ConfigureAwait(false);
        return transaction.Hides(keys.Entries) ? 0 : count;
    }

    /// <summary>Checks a descriptor that was read without a transaction, and returns whether it says dropped.</summary>
    public bool IsDropped(in KeyEntry source, byte[]? key) => Parse(source, key) is { Dropping: true };

    /// <summary>Deletes what is dropped, once at a time in this process. No caller can cancel that.</summary>
    /// <param name="database">The database.</param>
    /// <param name="revision">The descriptor's. A run for an earlier one may end without seeing its mark.</param>
    public Task SweepAsync(IHarmonyDb database, long revision)
    {
        lock (_sweeping)
        {
            if (_sweep is not { Run.IsCompleted: false } || _sweep.Value.Revision != revision)
            {
                Task run = Background.RunAsync(() => DropSweep.FinishAsync(database, keys.Definition, default));

                // If nobody waits for it, the leader finishes it after a failure.
                _ = run.ContinueWith(static ended => ended.Exception, TaskScheduler.Default);
                _sweep = (revision, run);
            }

            return _sweep.Value.Run;
        }
    }

    /// <summary>As <see cref="OpenAsync"/>, but creates the collection if it does not exist.</summary>
    public async ValueTask<Descriptor> OpenOrCreateAsync(
        Transaction transaction, byte[]? key, CancellationToken cancellationToken)
    {
        transaction.ThrowIfReadOnly();
        if (await OpenAsync(transaction, key, cancellationToken).ConfigureAwait(false) is { } stored)
        {
            return stored;
        }

        transaction.CommitsAlone = true;
        if (await transaction.PeekAsync(keys.Definition, cancellationToken).ConfigureAwait(false) is { } dropped)
        {
            if (transaction.Reader.Database is { } database)
            {
                await SweepAsync(database, dropped.ModRevision).WaitAsync(cancellationToken).ConfigureAwait(false);
            }

            transaction.IsOutdated = true;
            throw new RequestTimeoutException($"The transaction began before the drop of \"{Name}\" had ended.");
        }

        Descriptor initial = Initial;
        transaction.Put(keys.Definition, initial.ToBytes());
        return initial;
    }

    /// <summary>
    /// As <see cref="OpenOrCreateAsync"/>, for an operation that always writes: it saves the read by guarding the
    /// known version of the descriptor.
    /// </summary>
    public ValueTask<Descriptor> OpenBlindAsync(Transaction transaction, CancellationToken cancellationToken)
    {
        if (transaction is { Mode: TransactionMode.Guarded, IsRetry: false } && Known is { } known)
        {
            transaction.Reads.Add(keys.Definition, known);
        }

        return OpenOrCreateAsync(transaction, null, cancellationToken);
    }

    /// <summary>The program's definition of a stored index, which a write must maintain.</summary>
    public IndexDefinition IndexFor(IndexDescriptor stored, byte[]? key)
    {
        IndexDefinition own = indexes.FirstOrDefault(index => index.Name == stored.Name) ?? throw Mismatch(
            key,
            $"it has the index \"{stored.Name}\", which this program lacks, so it cannot write. Pass the index to "
            + "HarmonyCollections, or drop it.");
        ThrowIfDifferent(own, stored, key);
        return own;
    }

    /// <summary>The prefix of an index's entries. The array is shared.</summary>
    public byte[] PrefixOf(IndexDefinition index) => _indexPrefixes.GetValueOrDefault(index) ?? keys.Index(index.Name);

    /// <summary>Checks that an index has been built, though it may be outdated; null without a collection.</summary>
    public IndexDescriptor? BuiltIndex(Descriptor? descriptor, IndexDefinition index)
    {
        if (descriptor is null)
        {
            return null;
        }

        IndexDescriptor? stored = descriptor.FindIndex(index.Name);
        if (stored is not ({ State: IndexState.Ready } or { IsOutdated: true }))
        {
            throw Mismatch(null, $"the index \"{index.Name}\" is not built. Call BuildIndexAsync.");
        }

        ThrowIfDifferent(index, stored, null);
        return stored;
    }

    /// <summary>Whether a stored index fits this program's selector, as far as that is known.</summary>
    public async ValueTask<bool> IsCurrentAsync(
        Transaction transaction, IndexDescriptor stored, IndexDefinition index, CancellationToken token)
    {
        if (MonitorOf?.Invoke(index) is not { } monitor)
        {
            return !stored.IsOutdated;
        }

        KeyValue? descriptor = await transaction.PeekAsync(keys.Definition, token).ConfigureAwait(false);
        return await monitor.IsCurrentAsync(stored, descriptor!.ModRevision, token).ConfigureAwait(false);
    }

    /// <summary>The error of a call that cannot do without an index that is being rebuilt.</summary>
    public CollectionDefinitionException Outdated(IndexDefinition index, string limit)
    {
        string problem = $"the index \"{index.Name}\" is being rebuilt for a changed selector, and {limit}. Try "
            + "again. If this lasts, BuildIndexAsync names the cause.";
        return new(Name, null, problem) { EndsWithRebuild = true };
    }

    /// <summary>Counts an add to a counter, and returns how many this program has made since its last fold.</summary>
    public long CountAdd() => Interlocked.Increment(ref _adds);

    /// <summary>Begins that count again if it has reached a number, and returns whether it had.</summary>
    public bool TryTakeAdds(int count) => Volatile.Read(ref _adds) >= count && Interlocked.Exchange(ref _adds, 0) > 0;

    /// <summary>Encodes a key under which a write may add an entry.</summary>
    public byte[] EncodeNewKey(object key)
    {
        if (KeyEncoding.HasLocalTime(key))
        {
            policy.CheckLocalTime(key.GetType(), "a key", Name);
        }

        return KeyEncoding.EncodeGiven(key);
    }

    public T Decode<T>(IValueCodec<T> codec, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        try
        {
            return codec.Decode(value);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new CollectionDecodeException(Name, KeyEncoding.Describe(key), e);
        }
    }

    public T DecodeKey<T>(ReadOnlySpan<byte> key)
    {
        try
        {
            return KeyType.Decode<T>(key);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new CollectionDecodeException(Name, KeyEncoding.Describe(key), e);
        }
    }

    public CollectionDefinitionException Mismatch(byte[]? key, string problem, Exception? cause = null) =>
        new(Name, key is null ? null : KeyEncoding.Describe(key), problem, cause);

    private static string Describe(IndexDescriptor index) => (index.Unique ? "unique, " : "") + index.Key;

    private Descriptor? Parse(in KeyEntry source, byte[]? key)
    {
        Parsed? last = _parsed;
        if (!source.Exists)
        {
            _parsed = null;
            return null;
        }

        if (last is not null && last.Source.ModRevision == source.ModRevision
            && last.Source.Value.Span.SequenceEqual(source.Value))
        {
            return last.Descriptor;
        }

        var stored = Descriptor.Parse(Name, source.Value);

        // The name of a dropped collection is free for any type.
        Descriptor own = stored.Dropping ? stored : definition.Descriptor;
        if (stored.Kind != own.Kind || stored.Key != own.Key || stored.Value != own.Value)
        {
            throw Mismatch(
                key,
                $"it is stored as ({stored}), but this program defines it as ({own}). Correct the definition, or "
                + "use another name.");
        }

        if (stored.IsOrdered != own.IsOrdered)
        {
            throw Mismatch(key, stored.IsOrdered
                ? "it is an ordered queue, but this program's definition lacks OrderedBy. Add that."
                : "it is stored without an order, but this program's definition has OrderedBy. Give the ordered queue "
                    + "another name, and keep a worker for the old one until that is empty.");
        }

        var copy = new KeyValue(
            keys.Definition, source.Value.ToArray(), source.CreateRevision, source.ModRevision, source.Version,
            source.Lease);
        _parsed = new Parsed(copy, stored);
        return stored;
    }

    private void ThrowIfDifferent(IndexDefinition own, IndexDescriptor stored, byte[]? key)
    {
        if (own.Descriptor.Key != stored.Key || own.IsUnique != stored.Unique)
        {
            throw Mismatch(
                key,
                $"the index \"{stored.Name}\" is stored as ({Describe(stored)}), but this program defines it as "
                + $"({Describe(own.Descriptor)}). Give the new index another name.");
        }
    }

    private sealed record Parsed(KeyValue Source, Descriptor Descriptor);
}
