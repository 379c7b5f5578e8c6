using System.Runtime.InteropServices;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A tree to be read, in a snapshot or in the write transaction that changes it; a tree that does not exist yet is
/// empty.
/// </summary>
internal readonly struct TreeView
{
    private readonly TreeReader _reader;
    private readonly TreeWriter? _writer;
    private readonly bool _isThere;

    /// <summary>Reads a tree of a snapshot.</summary>
    public TreeView(ReadTransaction transaction, ReadOnlySpan<byte> name)
    {
        _isThere = transaction.TryOpenTree(name, out _reader);
    }

    /// <summary>Reads a tree as the transaction has it so far.</summary>
    public TreeView(TreeWriter writer)
    {
        _writer = writer;
        _isThere = true;
    }

    /// <summary>Whether it has no entries.</summary>
    public bool IsEmpty => !_isThere || (_writer?.Count ?? _reader.Count) == 0;

    /// <summary>Whether it is read in a write transaction.</summary>
    public bool IsInWriteTransaction => _writer is not null;

    /// <summary>Finds an entry.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="value">
    /// Its value, in the store's memory: valid until the transaction ends or, in a write transaction, changes
    /// something.
    /// </param>
    public bool TryGet(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = default;
        return _isThere && (_writer is { } writer ? writer.TryGet(key, out value) : _reader.TryGet(key, out value));
    }

    /// <summary>Starts reading the leaves of keys from the disk. Does nothing in a write transaction.</summary>
    public void Prefetch(List<ReadOnlyMemory<byte>> keys)
    {
        if (_isThere && _writer is null)
        {
            _reader.Prefetch(CollectionsMarshal.AsSpan(keys));
        }
    }

    /// <summary>Opens a cursor. Not for a tree that <see cref="IsEmpty"/>.</summary>
    public Cursor OpenCursor() => _writer is { } writer ? writer.OpenCursor() : _reader.OpenCursor();

    /// <summary>Number of entries from a key on.</summary>
    /// <param name="start">The first key.</param>
    /// <param name="end">The key after the last; empty for none.</param>
    public long CountRange(scoped ReadOnlySpan<byte> start, scoped ReadOnlySpan<byte> end) =>
        !_isThere ? 0 : _writer is { } writer ? writer.CountRange(start, end) : _reader.CountRange(start, end);
}
