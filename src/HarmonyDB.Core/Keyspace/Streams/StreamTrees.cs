using System.Buffers;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>The trees of the streams in a write transaction. Every change goes through here, into the hash.</summary>
internal sealed class StreamTrees(WriteTransaction transaction, PackingRule packing)
{
    private readonly PackingWriter?[] _trees = new PackingWriter?[StreamTree.Holds - StreamTree.Journals + 1];
    private readonly List<(byte[] Name, JournalRecord Record)> _journals = [];
    private StateHash _hash;

    /// <summary>What the changes so far add to the state hash, modulo 2^64.</summary>
    public ulong HashDifference => _hash.Value;

    /// <summary>A tree, to read. It is created when it is first used.</summary>
    public TreeView this[StreamTree tree] => WriterOf(tree).View;

    /// <summary>A tree, to read, without creating it.</summary>
    public TreeView IfExists(StreamTree tree) =>
        transaction.TryOpenTree(StreamLayout.NameOf(tree)) is null ? default : this[tree];

    /// <summary>A journal's counters, to change until <see cref="WriteJournals"/>; null if it does not exist.</summary>
    /// <param name="name">The journal.</param>
    /// <param name="creates">Whether to create it, unless there are too many.</param>
    public JournalRecord? Journal(ReadOnlySpan<byte> name, bool creates)
    {
        foreach ((byte[] known, JournalRecord open) in _journals)
        {
            if (name.SequenceEqual(known))
            {
                return open;
            }
        }

        var key = new StreamKey(name);
        JournalRecord record = new();
        if (this[StreamTree.Journals].TryGet(key.Span, out ReadOnlySpan<byte> stored))
        {
            record = JournalRecord.Read(stored);
        }
        else if (creates && this[StreamTree.Journals].Count < StreamLayout.MaxJournals)
        {
            Put(StreamTree.Journals, key.Span, record.Numbers);
        }
        else
        {
            return null;
        }

        _journals.Add((name.ToArray(), record));
        return record;
    }

    /// <summary>The names of all journals.</summary>
    public List<byte[]> JournalNames()
    {
        List<byte[]> names = [];
        using Cursor cursor = this[StreamTree.Journals].OpenCursor();
        for (bool found = cursor.SeekFirst(); found; found = cursor.Next())
        {
            names.Add(StreamKey.JournalOf(cursor.Key).ToArray());
        }

        return names;
    }

    /// <summary>Stores the counters that were handed out.</summary>
    public void WriteJournals()
    {
        foreach ((byte[] name, JournalRecord record) in _journals)
        {
            Put(StreamTree.Journals, new StreamKey(name).Span, record.Numbers);
        }

        _journals.Clear();
    }

    /// <summary>Stores numbers as varints, followed by bytes.</summary>
    public void Put(
        StreamTree tree,
        ReadOnlySpan<byte> key,
        ReadOnlySpan<long> numbers,
        ReadOnlySpan<byte> rest = default,
        bool isRepair = false)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent((numbers.Length * Varint.BytesMax) + rest.Length);
        int length = 0;
        foreach (long number in numbers)
        {
            length += Varint.Write(buffer.AsSpan(length), (ulong)number);
        }

        rest.CopyTo(buffer.AsSpan(length));
        ReadOnlySpan<byte> value = buffer.AsSpan(0, length + rest.Length);

        // Only a repair writes a position twice.
        PackingWriter writer = WriterOf(tree);
        if ((isRepair || tree != StreamTree.Events) && writer.Tree.TryGetForPut(key, out ReadOnlySpan<byte> before))
        {
            _hash.Remove(key, writer.Take(before), (ulong)tree);
        }

        _hash.Add(key, value, (ulong)tree);
        writer.Put(key, value);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>Deletes a key, if it is there.</summary>
    public void Delete(StreamTree tree, ReadOnlySpan<byte> key)
    {
        PackingWriter writer = WriterOf(tree);
        if (writer.Tree.TryGet(key, out ReadOnlySpan<byte> before))
        {
            _hash.Remove(key, writer.Take(before), (ulong)tree);
            writer.Tree.Delete(key);
        }
    }

    /// <summary>The first number from <paramref name="from"/> on that follows a prefix in the keys of a tree.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="prefix">The prefix.</param>
    /// <param name="from">Not negative.</param>
    /// <param name="number">The number.</param>
    /// <param name="value">Its key's value, valid until the next change.</param>
    public bool TryFirst(
        StreamTree tree, scoped in StreamKey prefix, long from, out long number, out ReadOnlySpan<byte> value)
    {
        number = 0;
        value = default;
        using Cursor cursor = this[tree].OpenCursor();
        StreamKey start = prefix.With(from);
        if (!cursor.SeekCeiling(start.Span) || !prefix.TryReadNext(cursor.Key, out number))
        {
            return false;
        }

        value = this[tree].Whole(cursor.Value);
        return true;
    }

    private PackingWriter WriterOf(StreamTree tree) =>
        _trees[tree - StreamTree.Journals] ??= new PackingWriter(transaction, StreamLayout.NameOf(tree), packing);
}
