namespace HarmonyDB.Storage.Tree;

/// <summary>
/// One pass over all trees, in as many write transactions as it takes, that copies what lies behind a page to free places before it. It
/// remembers where it is by tree name and key, so the trees may change between two transactions.
/// </summary>
internal sealed class PageMover
{
    /// <summary>Commits wait for a step, and each leaf may have to come from the device.</summary>
    private const int LeavesMaximum = 1024;

    private readonly ulong _target;
    private byte[] _treeName = [];
    private byte[] _key = [];
    private bool _isInTreeOfTrees;

    /// <param name="target">First page that is to become free.</param>
    internal PageMover(ulong target)
    {
        _target = target;
    }

    internal bool IsAtEnd { get; private set; }

    /// <summary>Moves pages.</summary>
    /// <returns>Number of pages that were copied, branches on the way included.</returns>
    internal long Run(WriteTransaction transaction, int maximumPages)
    {
        long moved = 0;
        TreeWriter? tree = null;
        for (int looked = 0; !IsAtEnd && moved < maximumPages && looked < LeavesMaximum; looked++)
        {
            tree ??= FindTree(transaction);
            if (!VisitLeaf(transaction.Pages, tree, maximumPages - moved))
            {
                tree = null;
                LeaveTree();
            }

            moved = transaction.Pages.Retired.PageCount;
        }

        return moved;
    }

    /// <summary>The tree of the current name, or the next one, or the tree of trees: its records change as long as the others move.</summary>
    private TreeWriter FindTree(WriteTransaction transaction)
    {
        if (!_isInTreeOfTrees)
        {
            using Cursor cursor = transaction.TreeOfTrees.OpenCursor();
            if (_treeName.Length == 0 ? cursor.SeekFirst() : cursor.SeekCeiling(_treeName))
            {
                if (!cursor.Key.SequenceEqual(_treeName))
                {
                    _treeName = cursor.Key.ToArray();
                    _key = [];
                }

                return transaction.OpenTree(_treeName);
            }

            _isInTreeOfTrees = true;
            _key = [];
        }

        return transaction.TreeOfTrees;
    }

    private void LeaveTree()
    {
        IsAtEnd = _isInTreeOfTrees;
        _key = [];

        // The smallest name behind this one.
        _treeName = [.. _treeName, 0];
    }

    /// <summary>Moves the leaf of the current key, the branches above it and its large values, as far as they lie behind the target. After many of those it is the current one still.</summary>
    /// <returns>False if it is the last leaf of the tree.</returns>
    private bool VisitLeaf(UncommittedPages pages, TreeWriter tree, long maximumPages)
    {
        if (tree.Root == 0)
        {
            return false;
        }

        byte[]? next = null;
        ulong highest = tree.Root;
        NodePage node = pages.GetNode(tree.Root, PageSource.AnyLevel);
        for (int level = node.Level; level > 0; level--)
        {
            int index = _key.Length == 0 ? 0 : node.ChildIndex(_key);
            next = index + 1 < node.Count ? node.KeyToArray(index + 1) : next;
            highest = Math.Max(highest, node.Child(index));
            node = pages.GetNode(node.Child(index), level - 1);
        }

        byte[] key = node.KeyToArray(0);
        if (highest >= _target && pages.HasFreeBelow(highest))
        {
            tree.CopyPath(key);
        }

        if (!TryMoveValues(pages, tree, key, node.Count, maximumPages))
        {
            return true;
        }

        _key = next ?? [];
        return next is not null;
    }

    private unsafe bool TryMoveValues(UncommittedPages pages, TreeWriter tree, byte[] key, int count, long maximumPages)
    {
        long movedPages = 0;
        pages.TryFind(tree.Root, key, out NodePage leaf, out _);
        for (int i = 0; i < count; i++)
        {
            if (!leaf.TryGetOverflow(i, out OverflowReference reference, out int valueBytes))
            {
                continue;
            }

            ulong end = reference.FirstPageId + (ulong)OverflowRun.PageCount(valueBytes, pages.PageSizeBytes);
            if (end > _target && pages.TryMoveOverflow(reference, valueBytes, out OverflowReference moved))
            {
                leaf = pages.Edit(tree.CopyPath(key)).Node;
                moved.Write(new Span<byte>(leaf.Payload(i), OverflowReference.SizeBytes));
                movedPages += (long)end - (long)reference.FirstPageId;
                if (movedPages >= maximumPages && i + 1 < count)
                {
                    return false;
                }
            }
        }

        return true;
    }
}
