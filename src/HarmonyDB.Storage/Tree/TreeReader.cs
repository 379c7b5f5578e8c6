namespace HarmonyDB.Storage.Tree;

/// <summary>A named tree within a read transaction.</summary>
/// <remarks>
/// Reading entries allocates nothing. Keys and values are spans of the mapped file, valid until the transaction is
/// disposed.
/// </remarks>
public readonly struct TreeReader
{
    private readonly ReadTransaction _transaction;
    private readonly long _generation;
    private readonly ulong _root;
    private readonly long _count;

    // The leaf and slot of the tree's record. Few callers need its name, which would have to be copied.
    private readonly ulong _record;

    internal TreeReader(ReadTransaction transaction, ulong root, long count, ulong leaf = 0, int slot = 0)
    {
        _record = (leaf << 16) | (ushort)slot;
        _transaction = transaction;
        _generation = transaction.Generation & ~1L;
        _root = root;
        _count = count;
    }

    /// <summary>Number of entries.</summary>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public long Count
    {
        get
        {
            ThrowIfEnded();
            return _count;
        }
    }

    /// <summary>The last number that <see cref="TreeWriter.NextSequence"/> returned; 0 if there was none.</summary>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public ulong Sequence
    {
        get
        {
            byte[] name = ReadName();
            return _transaction.TryOpenTree(NestedName.Sequences, out TreeReader sequences)
                && sequences.TryGet(name, out ReadOnlySpan<byte> value)
                    ? NestedName.ReadSequence(value)
                    : 0;
        }
    }

    internal ulong Root => _root;

    internal PageSource Pages => _transaction.Pages;

    /// <summary>Reads a value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, valid until the transaction is disposed; empty if there is none.</param>
    /// <returns>Whether the key exists; an empty value is a value (B35).</returns>
    /// <exception cref="ReaderOustedException">The transaction was ousted.</exception>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public bool TryGet(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        ThrowIfEnded();
        MappedPages pages = _transaction.Pages;
        if (!pages.TryFind(_root, key, out NodePage leaf, out int index))
        {
            value = default;
            return false;
        }

        value = pages.GetValue(leaf, index);
        return true;
    }

    /// <summary>
    /// Reads the values of many keys, which takes a fraction of the time of reading them one by one. Allocates nothing.
    /// </summary>
    /// <param name="keys">The keys, in any order.</param>
    /// <param name="values">
    /// At least as many; receives the references for <see cref="ValueOf"/>, valid until the transaction is disposed.
    /// </param>
    /// <returns>How many of the keys exist.</returns>
    /// <exception cref="ArgumentException">There are fewer values than keys.</exception>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public int GetMany(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<ValueReference> values)
    {
        ThrowIfEnded();
        ThrowIfTooShort(values.Length, keys.Length);
        return BatchLookup.Find(_transaction.Pages, _root, new BatchLookup.SeparateKeys(keys), values);
    }

    /// <summary>Reads the values of many keys of equal length.</summary>
    /// <param name="keys">The keys, packed consecutively, in any order.</param>
    /// <param name="keyBytes">Length of each.</param>
    /// <param name="values">
    /// At least as many as there are keys; receives the references for <see cref="ValueOf"/>.
    /// </param>
    /// <returns>How many of the keys exist.</returns>
    /// <exception cref="ArgumentException">
    /// The keys are not a multiple of the length, or there are fewer values than keys.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    public int GetMany(ReadOnlySpan<byte> keys, int keyBytes, Span<ValueReference> values)
    {
        ThrowIfEnded();
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(keyBytes);
        if (keys.Length % keyBytes != 0)
        {
            throw new ArgumentException(
                $"{keys.Length} bytes are not a whole number of keys of {keyBytes}.", nameof(keys));
        }

        ThrowIfTooShort(values.Length, keys.Length / keyBytes);
        return BatchLookup.Find(_transaction.Pages, _root, new BatchLookup.PackedKeys(keys, keyBytes), values);
    }

    /// <summary>
    /// Starts reading the pages that hold keys from the disk, all at once, so that later lookups wait less. It waits
    /// only for the pages above them. Each key costs up to a system call for each level, so call it only while
    /// <see cref="ReadTransaction.HasRecentCacheMisses"/>. Large values are not read.
    /// </summary>
    /// <param name="keys">The keys, in any order. They need not exist.</param>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page on the way is corrupt.</exception>
    internal void Prefetch(ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        ThrowIfEnded();
        BatchLookup.Prefetch(_transaction.Pages, _root, keys);
    }

    /// <summary>The value that a lookup of many keys found.</summary>
    /// <param name="value">What this reader's <c>GetMany</c> stored.</param>
    /// <returns>The value, valid until the transaction is disposed; empty if there is none.</returns>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public ReadOnlySpan<byte> ValueOf(ValueReference value)
    {
        ThrowIfEnded();
        return value.Span;
    }

    /// <summary>Opens a cursor, not yet on an entry.</summary>
    /// <exception cref="ObjectDisposedException">The transaction was disposed.</exception>
    public Cursor OpenCursor()
    {
        ThrowIfEnded();
        return new Cursor(this);
    }

    /// <summary>Enumerates a range of keys in ascending order.</summary>
    /// <param name="start">First key of the range; empty to begin with the first there is.</param>
    /// <param name="end">First key after the range; empty to go to the end.</param>
    public KeyRange Range(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(OpenCursor(), start, end, isDescending: false);

    /// <summary>Enumerates the same range in descending order.</summary>
    /// <param name="start">Last key to come; empty to go to the first there is.</param>
    /// <param name="end">The key before which to begin; empty to begin with the last there is.</param>
    public KeyRange RangeDescending(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(OpenCursor(), start, end, isDescending: true);

    /// <summary>Enumerates the keys that begin with a prefix in ascending order.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    public KeyRange Prefix(ReadOnlySpan<byte> prefix) => new(OpenCursor(), prefix, isDescending: false);

    /// <summary>Enumerates the keys that begin with a prefix in descending order.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    public KeyRange PrefixDescending(ReadOnlySpan<byte> prefix) => new(OpenCursor(), prefix, isDescending: true);

    /// <summary>
    /// Counts the keys of a range. The first count reads its leaves. The store remembers the counts of branches, so
    /// later ones read only the leaves near the two ends, and those of branches that have changed.
    /// </summary>
    /// <param name="start">First key of the range; empty to begin with the first there is.</param>
    /// <param name="end">First key after the range; empty to go to the end.</param>
    /// <exception cref="StoreDamagedException">A page that it reads is corrupt.</exception>
    public long CountRange(scoped ReadOnlySpan<byte> start, scoped ReadOnlySpan<byte> end)
    {
        ThrowIfEnded();
        return new RangeCount(Pages, _transaction.Store.SubtreeCounts).Count(_root, start, end);
    }

    /// <summary>Opens a tree that is nested in this one.</summary>
    /// <inheritdoc cref="ReadTransaction.TryOpenTree" path="/*[not(self::summary)]"/>
    public bool TryOpenTree(scoped ReadOnlySpan<byte> name, out TreeReader tree)
    {
        byte[] stored = NestedName.Child(ReadName(), name);
        return _transaction.TryOpenTree(stored, out tree);
    }

    /// <summary>The names of the trees nested directly in this one, in order.</summary>
    /// <inheritdoc cref="ReadTransaction.ListTrees" path="/exception"/>
    public IReadOnlyList<byte[]> ListTrees()
    {
        byte[] children = NestedName.Child(ReadName(), []);
        return NestedName.List(_transaction.TreeOfTrees.OpenCursor(), children);
    }

    internal void ThrowIfEnded()
    {
        if (_transaction is null || _transaction.Generation != _generation)
        {
            ThrowEnded();
        }
    }

    [System.Diagnostics.CodeAnalysis.DoesNotReturn]
    private void ThrowEnded()
    {
        _transaction?.ThrowEnded(_generation);
        throw new ObjectDisposedException(nameof(ReadTransaction));
    }

    private byte[] ReadName()
    {
        ThrowIfEnded();
        return Pages.KeyToArray(Pages.GetNode(_record >> 16, 0), (ushort)_record);
    }

    private static void ThrowIfTooShort(int values, int keys)
    {
        if (values < keys)
        {
            throw new ArgumentException(
                $"The buffer holds {values} values, but there are {keys} keys.", nameof(values));
        }
    }
}
