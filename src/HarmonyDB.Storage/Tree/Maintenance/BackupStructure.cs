using System.Buffers.Binary;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Verifies of a backup what <see cref="Checker"/> verifies of a store: exactly one reference to each page, keys in
/// order, and correct counts. Checksums cannot show that, since the writer computes them from what it has.
/// </summary>
/// <remarks>
/// Children precede their parents, so one pass is enough. It remembers only the subtrees and runs that no page has
/// referenced yet: the roots, and the children of one node at each level.
/// </remarks>
internal sealed class BackupStructure
{
    private readonly Dictionary<ulong, Subtree> _subtrees = [];
    private readonly Dictionary<ulong, BackupRun> _runs = [];
    private byte[] _key = new byte[StoreLimits.MaxKeyBytes];
    private byte[] _previousKey = new byte[StoreLimits.MaxKeyBytes];

    /// <summary>The trees that have entries, once <see cref="Finish"/> has succeeded.</summary>
    internal IReadOnlyList<BackupTree> Trees { get; private set; } = [];

    internal void AddRun(BackupRun run) => _runs.Add(run.FirstPageId, run);

    /// <summary>Takes a node whose layout is valid.</summary>
    /// <returns>What is wrong with it, or null.</returns>
    internal string? AddNode(NodePage node, int pageSizeBytes, bool allowsLongKeys)
    {
        var subtree = new Subtree { Level = node.Level, Transaction = node.Transaction, FirstPage = node.Id };
        int previousBytes = -1;
        for (int i = 0; i < node.Count; i++)
        {
            // The first slot of a branch has no key.
            ReadOnlySpan<byte> key = default;
            if (node.IsLeaf || i > 0)
            {
                int keyBytes = ReadKey(node, i, pageSizeBytes, allowsLongKeys);
                if (keyBytes < 0)
                {
                    return $"the long key of slot {i} does not match its stub, or the format allows none";
                }

                key = _key.AsSpan(0, keyBytes);
                if (previousBytes >= 0 && key.SequenceCompareTo(_previousKey.AsSpan(0, previousBytes)) <= 0)
                {
                    return $"the key in slot {i} is out of order";
                }

                (_key, _previousKey) = (_previousKey, _key);
                previousBytes = keyBytes;
            }

            if ((node.IsLeaf ? AddEntry(subtree, node, i, key) : AddChild(subtree, node, i, key)) is { } fault)
            {
                return fault;
            }
        }

        _subtrees.Add(node.Id, subtree);
        return null;
    }

    /// <summary>Takes what the trailer says of the tree of trees.</summary>
    /// <returns>What is wrong with the backup, or null.</returns>
    internal string? Finish(ulong root, ulong treeCount)
    {
        Subtree? names = null;
        if ((root != 0 && !_subtrees.Remove(root, out names)) || (ulong)(names?.Entries ?? 0) != treeCount)
        {
            return "the tree of trees is missing, or does not have as many entries as it counts";
        }

        if ((names is null ? [] : names.Trees) is not { } trees
            || !trees.TrueForAll(tree => _subtrees.Remove(tree.Root)))
        {
            return "a tree is missing, has two names, or does not have as many entries as it counts";
        }

        Trees = trees;
        ulong unused = _subtrees.Keys.Concat(_runs.Keys).FirstOrDefault();
        return unused == 0 ? null : $"nothing points to page {unused}";
    }

    // Copies the whole key of a slot, and returns its length; -1 if it is a long key that is not valid.
    private int ReadKey(NodePage node, int index, int pageSizeBytes, bool allowsLongKeys)
    {
        if (!node.TryGetLongKey(index, out OverflowReference reference, out int keyBytes))
        {
            node.CopyKey(index, _key);
            return node.KeyBytes(index);
        }

        if (!allowsLongKeys || TakeRun(reference, keyBytes)?.Value is not { } key
            || !node.StoredKeyToArray(index).AsSpan().SequenceEqual(LongKey.CreateStub(key, reference, pageSizeBytes)))
        {
            return -1;
        }

        key.CopyTo(_key, 0);
        return keyBytes;
    }

    private BackupRun? TakeRun(OverflowReference reference, int valueBytes) =>
        _runs.Remove(reference.FirstPageId, out BackupRun? run)
            && run.Transaction == reference.Transaction
            && run.ValueBytes == valueBytes
            ? run
            : null;

    private string? AddEntry(Subtree leaf, NodePage node, int index, ReadOnlySpan<byte> key)
    {
        if (!node.TryGetInlineValue(index, out ReadOnlySpan<byte> value))
        {
            node.TryGetOverflow(index, out OverflowReference reference, out int valueBytes);
            if (TakeRun(reference, valueBytes) is not { } run)
            {
                return $"the value of slot {index} is missing, or belongs to another slot";
            }

            value = run.Value;
        }

        leaf.Entries++;
        leaf.FirstKey ??= key.ToArray();
        leaf.LastKey = index == node.Count - 1 ? key.ToArray() : null;
        if (leaf.Trees is not null && !TryAddTree(leaf.Trees, key, value))
        {
            leaf.Trees = null;
        }

        return null;
    }

    // Only the trailer identifies the tree of trees. Until then, any tree whose values all fit is a candidate.
    private bool TryAddTree(List<BackupTree> trees, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (value.Length != TreeRecord.SizeBytes)
        {
            return false;
        }

        var record = new TreeRecord(
            BinaryPrimitives.ReadUInt64LittleEndian(value), BinaryPrimitives.ReadInt64LittleEndian(value[8..]));
        if (record.Root == 0)
        {
            return record.Count == 0;
        }

        if (!_subtrees.TryGetValue(record.Root, out Subtree? tree) || tree.Entries != record.Count)
        {
            return false;
        }

        trees.Add(new BackupTree(name.ToArray(), record.Count, tree.FirstPage, record.Root));
        return true;
    }

    private string? AddChild(Subtree branch, NodePage node, int index, ReadOnlySpan<byte> separator)
    {
        if (!_subtrees.Remove(node.Child(index), out Subtree? child) || child.Level != node.Level - 1)
        {
            return $"the child in slot {index} is missing, has another parent, or is of the wrong level";
        }

        if (child.Transaction > node.Transaction)
        {
            return $"the child in slot {index} is newer than its parent";
        }

        bool isAboveLeft = branch.LastKey is null || separator.SequenceCompareTo(branch.LastKey) > 0;
        bool isNotAboveRight = child.FirstKey is null || separator.SequenceCompareTo(child.FirstKey) <= 0;
        if (!isAboveLeft || !isNotAboveRight)
        {
            return $"the keys beside the separator in slot {index} are out of order";
        }

        branch.Entries += child.Entries;
        branch.FirstPage = Math.Min(branch.FirstPage, child.FirstPage);
        branch.FirstKey ??= child.FirstKey;
        branch.LastKey = child.LastKey ?? branch.LastKey;
        if (child.Trees is null || branch.Trees?.Count + child.Trees.Count > _subtrees.Count)
        {
            branch.Trees = null;
        }
        else
        {
            branch.Trees?.AddRange(child.Trees);
        }

        return null;
    }

    private sealed class Subtree
    {
        internal required int Level { get; init; }

        internal required ulong Transaction { get; init; }

        internal required ulong FirstPage { get; set; }

        internal long Entries { get; set; }

        internal byte[]? FirstKey { get; set; }

        internal byte[]? LastKey { get; set; }

        /// <summary>The trees with entries that it names; null if it cannot be part of the tree of trees.</summary>
        internal List<BackupTree>? Trees { get; set; } = [];
    }
}

/// <summary>A tree of a backup. Its nodes lie between its first leaf and its root, with no other tree's.</summary>
internal sealed record BackupTree(byte[] Name, long Count, ulong FirstPage, ulong Root);
