namespace HarmonyDB.Storage.Tree;

/// <summary>
/// One pass over all trees, in as many write transactions as it takes, that copies the pages beyond a given one to free
/// pages before it. It remembers where it is by tree name and key, so the trees may change between two transactions.
/// It can also erase what deleted entries have left in the pages that are in use.
/// </summary>
internal sealed unsafe class PageMover
{
    /// <summary>Commits wait for a step, and each page of a leaf or a run may have to come from the device.</summary>
    private const int ReadPagesMaximum = 1024;

    private readonly ulong _target;
    private readonly bool _erases;
    private byte[] _treeName = [];
    private byte[] _key = [];
    private bool _isInTreeOfTrees;
    private long _readInStep;

    /// <param name="target">First page that is to become free.</param>
    /// <param name="erases">Whether to erase, too.</param>
    internal PageMover(ulong target, bool erases = false)
    {
        _erases = erases;
        _target = target;
    }

    internal bool IsAtEnd { get; private set; }

    /// <summary>Moves pages.</summary>
    /// <returns>Number of pages that were copied, branches on the way included.</returns>
    internal long Run(WriteTransaction transaction, int maximumPages)
    {
        long moved = 0;
        TreeWriter? tree = null;
        _readInStep = 0;
        while (!IsAtEnd && moved < maximumPages && _readInStep < ReadPagesMaximum)
        {
            _readInStep++;
            tree ??= FindTree(transaction);
            if (!VisitLeaf(transaction.Pages, tree, maximumPages - moved))
            {
                tree = null;
                LeaveTree();
            }

            moved = transaction.Pages.Retired.PageCount;
            if (_erases && moved > 0 && !transaction.Pages.HasSparePages())
            {
                // The next commits free the pages that were copied.
                break;
            }
        }

        return moved;
    }

    /// <summary>
    /// The tree of the current name, or the next one, or the tree of trees: its records change as long as the others
    /// move.
    /// </summary>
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

        // The smallest name after this one.
        _treeName = [.. _treeName, 0];
    }

    /// <summary>
    /// Moves the leaf of the current key, the branches above it, and their long keys and large values, as far as they
    /// are beyond the target. If the step's budget ends within the leaf, the next step begins at that key.
    /// </summary>
    /// <returns>False if it is the last leaf of the tree.</returns>
    private bool VisitLeaf(UncommittedPages pages, TreeWriter tree, long maximumPages)
    {
        if (tree.Root == 0)
        {
            return false;
        }

        // Erasing may set the key back to the start of the leaf.
        byte[] from = _key;
        if (_erases)
        {
            Erase(pages, tree);
        }

        byte[]? next = null;
        ulong highest = tree.Root;
        NodePage node = pages.GetNode(tree.Root, PageSource.AnyLevel);
        for (int depth = 0, level = node.Level; level > 0; depth++, level--)
        {
            int index = _key.Length == 0 ? 0 : pages.ChildIndex(node, _key);
            next = index + 1 < node.Count ? pages.KeyToArray(node, index + 1) : next;
            MoveKey(pages, tree, depth, ref node, index);
            highest = Math.Max(highest, node.Child(index));
            if (level == 1)
            {
                pages.ReadAheadAt(node, index);
            }

            node = pages.GetNode(node.Child(index), level - 1);
        }

        int leafDepth = pages.GetNode(tree.Root, PageSource.AnyLevel).Level;
        if (highest >= _target && pages.HasFreeBelow(highest))
        {
            node = CopyPath(pages, tree, leafDepth);
        }

        long retiredBefore = pages.Retired.PageCount;
        int first = from.Length == 0 ? 0 : pages.LowerBound(node, from, 0, out _);
        for (int i = first; i < node.Count; i++)
        {
            bool isSpent = pages.Retired.PageCount - retiredBefore >= maximumPages || _readInStep > ReadPagesMaximum;
            if (isSpent && i > first)
            {
                _key = pages.KeyToArray(node, i);
                return true;
            }

            if (_erases)
            {
                _readInStep += pages.EraseTails(node, i);
            }

            MoveKey(pages, tree, leafDepth, ref node, i);
            if (node.TryGetOverflow(i, out OverflowReference run, out int valueBytes)
                && TryMove(pages, ref run, valueBytes))
            {
                node = CopyPath(pages, tree, leafDepth);
                run.Write(new Span<byte>(node.Payload(i), OverflowReference.SizeBytes));
            }
        }

        _key = next ?? [];
        return next is not null;
    }

    /// <summary>Erases the residue on the path to the current leaf, and in the separator before that leaf.</summary>
    private void Erase(UncommittedPages pages, TreeWriter tree)
    {
        NodePage node = pages.GetNode(tree.Root, PageSource.AnyLevel);
        (NodePage Branch, int Depth, int Index) before = default;
        bool hasResidue = node.HasResidue;
        for (int depth = 0; !node.IsLeaf; depth++)
        {
            int index = _key.Length == 0 ? 0 : pages.ChildIndex(node, _key);
            before = index > 0 ? (node, depth, index) : before;
            node = pages.GetNode(node.Child(index), node.Level - 1);
            hasResidue |= node.HasResidue;
        }

        byte[]? separator = null;
        if (before.Index > 0)
        {
            _readInStep += pages.EraseTails(before.Branch, before.Index);
            separator = Separators.Renew(pages, before.Branch, before.Index, node);
        }

        if (!hasResidue && separator is null)
        {
            return;
        }

        TreePath path = tree.CopyPath(_key);
        if (separator is not null)
        {
            _key = separator;
            byte[] stored = separator.Length > pages.MaxInlineKeyBytes ? pages.WriteLongKey(separator) : separator;
            NodeEditor branch = pages.Edit(path.PageId(before.Depth));
            pages.FreeKey(branch.Node, before.Index);
            branch.ReplaceSeparator(before.Index, stored, pages.LeftScratch);
        }

        for (int depth = 0; depth < path.Depth; depth++)
        {
            pages.Edit(path.PageId(depth)).EraseResidue(pages.LeftScratch);
        }
    }

    private void MoveKey(UncommittedPages pages, TreeWriter tree, int depth, ref NodePage node, int index)
    {
        if (node.TryGetLongKey(index, out OverflowReference run, out int keyBytes) && TryMove(pages, ref run, keyBytes))
        {
            // The descent may still read the old run, which stays as it is until after the commit.
            node = CopyPath(pages, tree, depth);
            run.Write(new Span<byte>(node.KeyReference(index), OverflowReference.SizeBytes));
        }
    }

    private bool TryMove(UncommittedPages pages, ref OverflowReference run, int lengthBytes) =>
        run.FirstPageId + (ulong)OverflowRun.PageCount(lengthBytes, pages.PageSizeBytes) > _target
        && pages.TryMoveOverflow(run, lengthBytes, out run);

    /// <summary>Makes the path to the current leaf writable.</summary>
    /// <returns>Its node at a depth.</returns>
    private NodePage CopyPath(UncommittedPages pages, TreeWriter tree, int depth) =>
        pages.Edit(tree.CopyPath(_key).PageId(depth)).Node;
}
