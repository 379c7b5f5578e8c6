namespace HarmonyDB.Collections;

/// <summary>Defines a set whose members are in their natural order.</summary>
/// <typeparam name="T">Any type that can be the key of a dictionary.</typeparam>
/// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
public sealed class SetDefinition<T>(string name)
    : CollectionDefinition<HarmonySet<T>>(name, new(CollectionKind.Set, KeyType.NameOf(typeof(T))))
    where T : notnull
{
    internal override HarmonySet<T> Open(Scope scope, StoredCollection stored) => new(scope, stored);
}

/// <summary>An ordered set.</summary>
/// <remarks>Thread-safe. See <see cref="HarmonyCollections"/> for durability and errors.</remarks>
/// <typeparam name="T">The type of the members.</typeparam>
public sealed class HarmonySet<T>
    where T : notnull
{
    private readonly Scope _scope;
    private readonly StoredCollection _stored;
    private readonly HarmonyDictionary<T, byte[]> _members;

    internal HarmonySet(Scope scope, StoredCollection stored)
    {
        _scope = scope;
        _stored = stored;
        _members = new HarmonyDictionary<T, byte[]>(scope, stored, ValueCodec.Bytes);
    }

    /// <summary>Adds a member, and returns whether it is new.</summary>
    public ValueTask<bool> AddAsync(T member, CancellationToken cancellationToken = default) =>
        _members.TryAddAsync(member, [], null, cancellationToken);

    /// <summary>Adds members, all or none, with the round trips of one. Returns how many are new.</summary>
    /// <inheritdoc cref="HarmonyDictionary{TKey, TValue}.RemoveManyAsync" path="/exception"/>
    public ValueTask<int> AddManyAsync(IEnumerable<T> members, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(members);
        return _members.PutManyAsync(
            members.Select(member => KeyValuePair.Create<T, byte[]>(member, [])), null, false, cancellationToken);
    }

    /// <summary>Removes members, all or none, and returns how many existed.</summary>
    /// <inheritdoc cref="HarmonyDictionary{TKey, TValue}.RemoveManyAsync" path="/exception"/>
    public ValueTask<int> RemoveManyAsync(IEnumerable<T> members, CancellationToken cancellationToken = default) =>
        _members.RemoveManyAsync(members, cancellationToken);

    /// <summary>Removes a member, and returns whether it existed.</summary>
    public ValueTask<bool> RemoveAsync(T member, CancellationToken cancellationToken = default) =>
        _members.RemoveAsync(member, cancellationToken);

    /// <summary>Whether a value is a member.</summary>
    public ValueTask<bool> ContainsAsync(T member, CancellationToken cancellationToken = default) =>
        _members.ContainsKeyAsync(member, cancellationToken);

    /// <summary>Counts the members, without reading them.</summary>
    public ValueTask<long> CountAsync(CancellationToken cancellationToken = default) =>
        _members.CountAsync(cancellationToken);

    /// <summary>Removes and returns the smallest member. Concurrent callers take turns.</summary>
    public async ValueTask<(bool Found, T Member)> PopAsync(CancellationToken cancellationToken = default) =>
        await _members.PopAsync(null, descending: false, cancellationToken).ConfigureAwait(false) is { } entry
            ? (true, entry.Key)
            : default;

    /// <summary>Reads members in order, all at one revision.</summary>
    public IAsyncEnumerable<T> ScanAsync(Bounds<T> bounds = default, CancellationToken cancellationToken = default) =>
        _members.Scan(null, bounds, cancellationToken).Select(entry => entry.Key);

    /// <summary>Reads one page of members in order.</summary>
    public ValueTask<Page<T>> ScanPageAsync(
        Bounds<T> bounds = default, CancellationToken cancellationToken = default) =>
        _scope.ReadAsync(tx => _stored.ReadPageAsync(tx, null, bounds, Decode, cancellationToken), cancellationToken);

    /// <summary>Reads the members of this set or another, in order and at one revision.</summary>
    public IAsyncEnumerable<T> UnionAsync(SetDefinition<T> other, CancellationToken cancellationToken = default) =>
        Combine(other, SetScans.OpenUnionAsync, cancellationToken);

    /// <summary>Reads the members of both this set and another, in order and at one revision.</summary>
    /// <remarks>The time grows with the smaller set.</remarks>
    public IAsyncEnumerable<T> IntersectAsync(SetDefinition<T> other, CancellationToken cancellationToken = default) =>
        Combine(other, SetScans.OpenIntersectionAsync, cancellationToken);

    /// <summary>Reads the members of this set that another lacks, in order and at one revision.</summary>
    /// <remarks>The time grows with this set.</remarks>
    public IAsyncEnumerable<T> ExceptAsync(SetDefinition<T> other, CancellationToken cancellationToken = default) =>
        Combine(other, SetScans.OpenDifferenceAsync, cancellationToken);

    private T Decode(ScannedEntry entry) => _stored.DecodeKey<T>(entry.Key.Span);

    private CollectionScan<T> Combine(SetDefinition<T> other, SetScans.Opener open, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(other);
        return _scope.ScanAsync<ScannedEntry, T>(OpenAsync, Decode, null, cancellationToken);

        ValueTask<ScanStep<ScannedEntry>> OpenAsync(Transaction tx, ScannedEntry? last, CancellationToken token)
        {
            StoredCollection second = _scope.Catalog.Of(other);
            (tx.Reader as MirroredReader)?.SecondCollection = second.Keys.Prefix;
            return open(tx, _stored, second, last, token);
        }
    }
}
