using System.Buffers.Binary;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Changes a tree in a write transaction. In a <see cref="PackedTree"/> it splits values.</summary>
internal sealed class PackingWriter
{
    private readonly WriteTransaction _transaction;
    private readonly PackingRule _rule;
    private long? _end;

    /// <summary>Opens a tree of a transaction, which the caller still owns. A tree has one such writer.</summary>
    public PackingWriter(WriteTransaction transaction, ReadOnlySpan<byte> name, PackingRule rule)
    {
        _transaction = transaction;
        _rule = rule;
        Tree = transaction.OpenTree(name);
        Packed = PackedTree.Named(name);
    }

    /// <summary>The entries as they are stored.</summary>
    public TreeWriter Tree { get; }

    /// <summary>Null if the tree has no split values.</summary>
    public PackedTree? Packed { get; }

    /// <summary>The tree of fragments. It is created when it is first used.</summary>
    public TreeWriter Fragments => field ??= _transaction.OpenTree(Packed!.FragmentsName);

    /// <summary>The entries with their whole values.</summary>
    public TreeView View => new(this);

    /// <summary>Returns a stored value whole, and frees its fragments. The caller replaces or deletes it.</summary>
    public ReadOnlySpan<byte> Take(ReadOnlySpan<byte> stored)
    {
        if (Packed is null || !ValueStub.IsStub(stored))
        {
            return stored;
        }

        var stub = ValueStub.Read(stored);
        ReadOnlySpan<byte> value = stub.Join(new TreeView(Fragments));
        Free(stub);
        return value;
    }

    /// <summary>Stores a value that is not in the store's memory. An earlier one must have been taken.</summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Tree.Put(key, Pack(key, value, stackalloc byte[ValueStub.MaxBytes]));

    /// <summary>The same for a key above all others.</summary>
    public void Append(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Tree.Append(key, Pack(key, value, stackalloc byte[ValueStub.MaxBytes]));

    /// <summary>Deletes a key with its fragments, without reading its value.</summary>
    /// <returns>Whether it existed.</returns>
    public bool Delete(ReadOnlySpan<byte> key)
    {
        if (Packed is not null && _rule.IsEnabled && Fragments.Count > 0)
        {
            using Cursor cursor = Tree.OpenCursor();
            if (cursor.SeekExact(key) && ValueStub.At(cursor) is { } stub)
            {
                Free(stub);
            }
        }

        return Tree.Delete(key);
    }

    private ReadOnlySpan<byte> Pack(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, Span<byte> stub) =>
        Packed is not null && _rule.Splits(key.Length, value.Length) ? Split(value).Write(stub) : value;

    private ValueStub Split(ReadOnlySpan<byte> value)
    {
        Span<byte> key = stackalloc byte[sizeof(long)];
        long start = _rule.Place(_end ?? FindEnd()).Offset;
        long end = start;
        for (ReadOnlySpan<byte> rest = value; !rest.IsEmpty;)
        {
            (long offset, int room) = _rule.Place(end);
            int length = Math.Min(room, rest.Length);
            Fragments.Put(ValueStub.KeyOf(offset, key), rest[..length]);
            rest = rest[length..];
            end = offset + PackingRule.FragmentOverhead + length;
        }

        _end = end;
        return new ValueStub(value.Length, start, end, ValueStub.ChecksumOf(value));
    }

    private long FindEnd()
    {
        using Cursor cursor = Fragments.OpenCursor();
        return cursor.SeekLast()
            ? BinaryPrimitives.ReadInt64BigEndian(cursor.Key) + PackingRule.FragmentOverhead + cursor.ValueLength
            : 0;
    }

    private void Free(ValueStub stub) => Fragments.DeleteRange(
        ValueStub.KeyOf(stub.Start, stackalloc byte[sizeof(long)]),
        ValueStub.KeyOf(stub.End, stackalloc byte[sizeof(long)]));
}
