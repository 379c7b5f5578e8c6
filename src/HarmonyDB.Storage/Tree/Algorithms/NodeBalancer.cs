namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Makes room in a full leaf by moving entries to a neighbour that has some, instead of splitting it. Pages filled by
/// random inserts are then about 80 % full instead of 67 %.
/// </summary>
internal static unsafe class NodeBalancer
{
    /// <summary>
    /// Inserts into the leaf at the end of a path whose pages are all writable, if a neighbour under the same parent
    /// has room enough.
    /// </summary>
    /// <returns>False if nothing was changed.</returns>
    internal static bool TryInsert(
        UncommittedPages pages, TreePath path, ReadOnlySpan<byte> key, ulong fixedPart, ReadOnlySpan<byte> payload)
    {
        int depth = path.Depth - 1;
        if (depth == 0)
        {
            return false;
        }

        fixed (byte* keyPointer = key, payloadPointer = payload)
        {
            NodeEntry added = NodeEntry.Of(keyPointer, key.Length, fixedPart, payloadPointer, payload.Length);
            int parentIndex = path.Index(depth - 1);
            return TryInsert(pages, path, parentIndex, added, fillsLeft: false)
                || TryInsert(pages, path, parentIndex - 1, added, fillsLeft: false);
        }
    }

    /// <summary>The same for an ascending run: fills the left neighbour, to which the run will not return.</summary>
    /// <returns>False if nothing was changed.</returns>
    internal static bool TryFillLeft(
        UncommittedPages pages, TreePath path, ReadOnlySpan<byte> key, ulong fixedPart, ReadOnlySpan<byte> payload)
    {
        fixed (byte* keyPointer = key, payloadPointer = payload)
        {
            NodeEntry added = NodeEntry.Of(keyPointer, key.Length, fixedPart, payloadPointer, payload.Length);
            return path.Depth > 1 && TryInsert(pages, path, path.Index(path.Depth - 2) - 1, added, fillsLeft: true);
        }
    }

    /// <summary>Spreads the two leaves that begin at an index of the parent, and the entry, over both.</summary>
    private static bool TryInsert(
        UncommittedPages pages, TreePath path, int leftIndex, in NodeEntry added, bool fillsLeft)
    {
        int depth = path.Depth - 1;
        NodeEditor parent = pages.Edit(path.PageId(depth - 1));
        if (leftIndex < 0 || leftIndex + 1 >= parent.Node.Count)
        {
            return false;
        }

        NodePage left = pages.GetNode(parent.Node.Child(leftIndex), 0);
        NodePage right = pages.GetNode(parent.Node.Child(leftIndex + 1), 0);
        bool isFullLeft = left.Id == path.PageId(depth);

        // Shifting writes one page more than inserting does, so it must make room for several inserts.
        int capacityBytes = pages.PageSizeBytes - PageHeader.SizeBytes;
        if ((isFullLeft ? right : left).UsedBytes > capacityBytes - (capacityBytes / 4))
        {
            return false;
        }

        var shift = new LeafShift(pages, pages.Edit(path.PageId(depth)), path.Index(depth), added, isFullLeft);
        if (!fillsLeft
            && shift.TryPlan(isFullLeft ? right : left, out ReadOnlySpan<byte> between)
            && parent.CanReplaceKey(leftIndex + 1, between))
        {
            shift.Apply(EditChild(pages, parent, isFullLeft ? leftIndex + 1 : leftIndex));
            ReplaceKey(pages, parent, leftIndex + 1, between);
            return true;
        }

        int addedIndex = path.Index(depth) + (isFullLeft ? 0 : left.Count);
        Collect(pages, left, right, addedIndex, added);
        NodeEntries entries = pages.Entries;
        int cut = fillsLeft && entries.TryCutAfter(addedIndex, out int after) ? after : entries.FindBalance();
        if (!entries.Fits(0, cut) || !entries.Fits(cut, entries.Count))
        {
            return false;
        }

        // A long separator takes pages of its own: that is left to a split.
        ReadOnlySpan<byte> separator = NodeSplitter.ShortestSeparator(pages, cut);
        if (separator.Length > pages.MaxInlineKeyBytes || !parent.CanReplaceKey(leftIndex + 1, separator))
        {
            return false;
        }

        left = EditChild(pages, parent, leftIndex).Node;
        right = EditChild(pages, parent, leftIndex + 1).Node;
        entries.Write(0, cut, left.Pointer, left.Id, pages.Transaction);
        entries.Write(cut, entries.Count, right.Pointer, right.Id, pages.Transaction);
        ReplaceKey(pages, parent, leftIndex + 1, separator);
        return true;
    }

    private static NodeEditor EditChild(UncommittedPages pages, NodeEditor parent, int index)
    {
        NodeEditor leaf = pages.EditWritable(parent.Node.Child(index), 0);
        parent.SetChild(index, leaf.Node.Id);
        return leaf;
    }

    private static void ReplaceKey(UncommittedPages pages, NodeEditor parent, int index, ReadOnlySpan<byte> separator)
    {
        ulong child = parent.Node.Child(index);
        pages.RemoveSlot(parent, index);
        parent.Insert(index, separator, child, default, pages.LeftScratch);
    }

    /// <summary>Lists the entries of both, from copies, and the new one in its place.</summary>
    private static void Collect(
        UncommittedPages pages, NodePage left, NodePage right, int addedIndex, in NodeEntry added)
    {
        left = pages.Copy(left, pages.LeftScratch);
        right = pages.Copy(right, pages.RightScratch);
        NodeEntries entries = pages.Entries;
        entries.Clear(level: 0);
        int leftCount = left.Count;
        int count = leftCount + right.Count;
        for (int i = 0; i <= count; i++)
        {
            if (i == addedIndex)
            {
                entries.Add(added);
            }

            if (i < count)
            {
                entries.Add(i < leftCount ? NodeEntry.From(left, i) : NodeEntry.From(right, i - leftCount));
            }
        }
    }
}
