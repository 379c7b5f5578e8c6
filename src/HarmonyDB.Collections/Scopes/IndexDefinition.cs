namespace HarmonyDB.Collections;

/// <summary>A dictionary whose values can be indexed, whatever the type of its keys.</summary>
/// <typeparam name="TValue">The type of the values.</typeparam>
public interface IDictionaryDefinition<TValue>
{
    /// <summary>The name of the dictionary.</summary>
    string Name { get; }

    /// <summary>The codec of its values.</summary>
    IValueCodec<TValue> Codec { get; }
}

/// <summary>A secondary index of a dictionary. It is immutable; declare it once, as a static field.</summary>
public abstract class IndexDefinition
{
    private protected IndexDefinition(CollectionDefinition collection, string name, Type key, bool unique)
    {
        Collection = collection;
        Name = CollectionDefinition.ValidName(name);
        IsUnique = unique;
        Descriptor = new IndexDescriptor(Name, KeyType.NameOf(key), unique, IndexState.Ready);
    }

    /// <summary>The dictionary.</summary>
    public CollectionDefinition Collection { get; }

    /// <summary>The name, unique in its dictionary: 1 to 128 ASCII letters, digits, '.', '-' and '_'.</summary>
    public string Name { get; }

    /// <summary>Whether at most one entry may have each value.</summary>
    public bool IsUnique { get; }

    internal IndexDescriptor Descriptor { get; }

    /// <inheritdoc/>
    public override string ToString() => $"{Collection.Name}.{Name}";

    /// <summary>The encoded index key of a stored entry; null if the entry is not in the index.</summary>
    internal abstract byte[]? KeyOf(StoredCollection stored, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
}

/// <summary>A secondary index of a dictionary, ordered by a value that is computed from each entry.</summary>
/// <typeparam name="TValue">The type of the dictionary's values.</typeparam>
/// <typeparam name="T">The type of the indexed value; any type that can be a key.</typeparam>
public sealed class IndexDefinition<TValue, T> : IndexDefinition
{
    private readonly IValueCodec<TValue> _codec;
    private readonly Func<TValue, T?> _select;

    /// <summary>Defines an index.</summary>
    /// <param name="dictionary">The dictionary.</param>
    /// <param name="name">The name of the index.</param>
    /// <param name="select">
    /// Computes the indexed value; null leaves the entry out. It must depend on the entry alone. To change what it
    /// returns, define an index with a new name.
    /// </param>
    /// <param name="unique">Whether at most one entry may have each value.</param>
    /// <exception cref="NotSupportedException"><typeparamref name="T"/> cannot be a key.</exception>
    public IndexDefinition(
        IDictionaryDefinition<TValue> dictionary, string name, Func<TValue, T?> select, bool unique = false)
        : this(
            dictionary as CollectionDefinition
                ?? throw new ArgumentException("An index needs a DictionaryDefinition.", nameof(dictionary)),
            dictionary.Codec,
            name,
            select,
            unique)
    {
    }

    internal IndexDefinition(
        CollectionDefinition collection, IValueCodec<TValue> codec, string name, Func<TValue, T?> select, bool unique)
        : base(collection, name, typeof(T), unique)
    {
        ArgumentNullException.ThrowIfNull(select);
        _codec = codec;
        _select = select;
    }

    // Computed from the stored bytes, so that a later removal finds the same index key.
    internal override byte[]? KeyOf(StoredCollection stored, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _select(stored.Decode(_codec, key, value)) is { } selected ? KeyEncoding.Encode(selected) : null;
}
