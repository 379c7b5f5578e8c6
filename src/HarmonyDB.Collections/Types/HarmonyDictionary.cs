using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Defines a dictionary whose keys are in their natural order.</summary>
/// <typeparam name="TKey">A string, byte array, bool, number, enum, GUID, date, time, or tuple of these.</typeparam>
/// <typeparam name="TValue">The type of the values.</typeparam>
public sealed class DictionaryDefinition<TKey, TValue>
    : CollectionDefinition<HarmonyDictionary<TKey, TValue>>, IDictionaryDefinition<TValue>
    where TKey : notnull
{
    /// <summary>Defines a dictionary.</summary>
    /// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
    /// <param name="codec">The codec of the values; null for JSON.</param>
    /// <exception cref="NotSupportedException"><typeparamref name="TKey"/> cannot be a key.</exception>
    public DictionaryDefinition(string name, IValueCodec<TValue>? codec = null)
        : base(name, new(CollectionKind.Dictionary, KeyType.NameOf(typeof(TKey)), codec?.Name ?? ValueCodec.JsonName))
    {
        Codec = codec ?? ValueCodec.Json<TValue>();
    }

    /// <inheritdoc/>
    public IValueCodec<TValue> Codec { get; }

    internal override HarmonyDictionary<TKey, TValue> Open(Scope scope, StoredCollection stored) =>
        new(scope, stored, Codec);
}

/// <summary>A dictionary with ordered keys, secondary indexes and entries that can expire.</summary>
/// <remarks>
/// Thread-safe. Values are copies: change one and set it again. See <see cref="HarmonyCollections"/>
/// for durability and errors.
/// </remarks>
/// <typeparam name="TKey">The type of the keys.</typeparam>
/// <typeparam name="TValue">The type of the values.</typeparam>
public sealed class HarmonyDictionary<TKey, TValue>
    where TKey : notnull
{
    private static readonly TimeSpan MaxTimeToLive = TimeSpan.FromDays(36_500);

    private readonly Scope _scope;
    private readonly StoredCollection _stored;
    private readonly IValueCodec<TValue> _codec;

    internal HarmonyDictionary(Scope scope, StoredCollection stored, IValueCodec<TValue> codec)
    {
        _scope = scope;
        _stored = stored;
        _codec = codec;
    }

    /// <summary>Reads the value of a key. <c>Value</c> is the default if <c>Found</c> is false.</summary>
    public ValueTask<(bool Found, TValue Value)> TryGetAsync(TKey key, CancellationToken cancellationToken = default)
    {
        byte[] encoded = Encode(key);
        return _scope.ReadAsync<(bool, TValue)>(
            async tx => await _stored.GetAsync(tx, encoded, cancellationToken).ConfigureAwait(false) is { } entry
                ? (true, _stored.Decode(_codec, encoded, entry.Value.Span))
                : default,
            cancellationToken);
    }

    /// <summary>Whether a key exists. Its value is not decoded.</summary>
    public ValueTask<bool> ContainsKeyAsync(TKey key, CancellationToken cancellationToken = default)
    {
        byte[] encoded = Encode(key);
        return _scope.ReadAsync(
            async tx => await _stored.GetAsync(tx, encoded, cancellationToken).ConfigureAwait(false) is not null,
            cancellationToken);
    }

    /// <summary>Adds an entry or replaces it, and with it any earlier time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value; not null.</param>
    /// <param name="timeToLive">
    /// When the entry and its index entries are deleted, counted from the commit; null for never. They may stay about
    /// 1 % or two seconds longer, and longer after a failover. Not available in a read model.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="UniqueIndexException">Another entry has the same value in a unique index.</exception>
    public async ValueTask SetAsync(
        TKey key, TValue value, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        await WriteAsync(key, Put(value, timeToLive), mustExist: null, cancellationToken).ConfigureAwait(false);

    /// <summary>Adds an entry unless its key exists, and returns whether it did.</summary>
    /// <inheritdoc cref="SetAsync" path="/param"/>
    /// <inheritdoc cref="SetAsync" path="/exception"/>
    public ValueTask<bool> TryAddAsync(
        TKey key, TValue value, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        WriteAsync(key, Put(value, timeToLive), mustExist: false, cancellationToken);

    /// <summary>Removes an entry, and returns whether it existed.</summary>
    public ValueTask<bool> RemoveAsync(TKey key, CancellationToken cancellationToken = default) =>
        WriteAsync(key, new BufferedWrite(null), mustExist: true, cancellationToken);

    /// <summary>Counts the entries. No count is stored, so the time grows with the dictionary.</summary>
    public ValueTask<long> CountAsync(CancellationToken cancellationToken = default) => _scope.ReadAsync(
        async tx =>
        {
            await _stored.OpenAsync(tx, null, cancellationToken).ConfigureAwait(false);
            return await tx.CountAsync(KeyRange.Of(_stored.Keys.Entries), cancellationToken).ConfigureAwait(false);
        },
        cancellationToken);

    /// <summary>Reads entries in key order, all at one revision, with one page in memory at a time.</summary>
    /// <exception cref="CompactedRevisionException">The scan outlasted the retention of history.</exception>
    public IAsyncEnumerable<KeyValuePair<TKey, TValue>> ScanAsync(
        Bounds<TKey> bounds = default, CancellationToken cancellationToken = default) =>
        Scan(null, bounds, cancellationToken);

    /// <summary>Reads one page of entries in key order.</summary>
    public ValueTask<Page<KeyValuePair<TKey, TValue>>> ScanPageAsync(
        Bounds<TKey> bounds = default, CancellationToken cancellationToken = default) =>
        _scope.ReadAsync(tx => _stored.ReadPageAsync(tx, null, bounds, Decode, cancellationToken), cancellationToken);

    /// <summary>Reads entries in the order of an index, and then of their keys, all at one revision.</summary>
    /// <exception cref="CollectionDefinitionException">The index is not built.</exception>
    /// <exception cref="CompactedRevisionException">The scan outlasted the retention of history.</exception>
    public IAsyncEnumerable<KeyValuePair<TKey, TValue>> FindAsync<T>(
        IndexDefinition<TValue, T> by, Bounds<T> bounds = default, CancellationToken cancellationToken = default) =>
        Scan(Own(by), bounds, cancellationToken);

    /// <summary>Reads the entries that have one value in an index, in key order.</summary>
    /// <exception cref="CollectionDefinitionException">The index is not built.</exception>
    public IAsyncEnumerable<KeyValuePair<TKey, TValue>> FindAsync<T>(
        IndexDefinition<TValue, T> by, T value, CancellationToken cancellationToken = default) =>
        Scan(Own(by), Bounds.Only(value), cancellationToken);

    /// <summary>Reads one page of entries in the order of an index.</summary>
    /// <exception cref="CollectionDefinitionException">The index is not built.</exception>
    public ValueTask<Page<KeyValuePair<TKey, TValue>>> FindPageAsync<T>(
        IndexDefinition<TValue, T> by, Bounds<T> bounds = default, CancellationToken cancellationToken = default) =>
        _scope.ReadAsync(
            tx => _stored.ReadPageAsync(tx, Own(by), bounds, Decode, cancellationToken), cancellationToken);

    internal static byte[] Encode(TKey key) => KeyEncoding.Encode(key ?? throw new ArgumentNullException(nameof(key)));

    internal KeyValuePair<TKey, TValue> Decode(ScannedEntry entry) =>
        new(_stored.DecodeKey<TKey>(entry.Key.Span), _stored.Decode(_codec, entry.Key.Span, entry.Value.Span));

    /// <summary>Removes the first entry in the order of the keys or of an index; null if there is none.</summary>
    internal ValueTask<KeyValuePair<TKey, TValue>?> PopAsync(
        IndexDefinition? index, bool descending, CancellationToken token) => _scope.RunAsync(
        async tx =>
        {
            var bounds = new Bounds<TKey> { Descending = descending, Limit = 1 };
            ScanStep<ScannedEntry> next = await _stored.OpenScanAsync(tx, index, bounds, token).ConfigureAwait(false);
            if (await next().ConfigureAwait(false) is not (true, var first))
            {
                return default(KeyValuePair<TKey, TValue>?);
            }

            KeyValuePair<TKey, TValue> entry = Decode(first);
            await _stored.WriteAsync(tx, first.Key.ToArray(), new BufferedWrite(null), token).ConfigureAwait(false);
            return entry;
        },
        token);

    private BufferedWrite Put(TValue value, TimeSpan? timeToLive)
    {
        if (timeToLive is { } span)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(span, TimeSpan.Zero, nameof(timeToLive));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(span, MaxTimeToLive, nameof(timeToLive));
            if (_scope.Runner is null)
            {
                throw new NotSupportedException("The entries of a read model cannot expire.");
            }
        }

        return new BufferedWrite(_codec.Encode(value ?? throw new ArgumentNullException(nameof(value))), timeToLive);
    }

    private ValueTask<bool> WriteAsync(TKey key, BufferedWrite write, bool? mustExist, CancellationToken token)
    {
        byte[] encoded = Encode(key);
        return _scope.RunAsync(
            async tx =>
            {
                tx.ThrowIfReadOnly();
                if (mustExist is not null
                    && mustExist != (await _stored.GetAsync(tx, encoded, token).ConfigureAwait(false) is not null))
                {
                    return false;
                }

                await _stored.WriteAsync(tx, encoded, write, token).ConfigureAwait(false);
                return true;
            },
            token);
    }

    private IAsyncEnumerable<KeyValuePair<TKey, TValue>> Scan<T>(
        IndexDefinition? index, Bounds<T> bounds, CancellationToken cancellationToken) => _scope
        .ScanAsync((tx, token) => _stored.OpenScanAsync(tx, index, bounds, token), bounds.Limit, cancellationToken)
        .Select(Decode);

    private IndexDefinition Own(IndexDefinition by)
    {
        ArgumentNullException.ThrowIfNull(by);
        return by.Collection.Name == _stored.Name
            ? by
            : throw new ArgumentException($"{by} is not an index of \"{_stored.Name}\".", nameof(by));
    }
}
