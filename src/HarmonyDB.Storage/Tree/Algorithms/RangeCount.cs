namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Counts the keys of a range. It searches only the paths to the two ends. The subtrees between them count as a whole.
/// </summary>
/// <param name="pages">The pages.</param>
/// <param name="known">The counts of committed subtrees; null for a write transaction, whose pages change.</param>
internal readonly struct RangeCount(PageSource pages, SubtreeCounts? known)
{
    // Fewer leaves are not worth an entry of the cache.
    private const int MinRememberedLeaves = 8;

    private const int ReadAheadPages = 128;

    /// <summary>Counts from a key up to, but without, another. An empty key is no bound.</summary>
    /// <exception cref="StoreDamagedException">A page that it reads is corrupt.</exception>
    internal long Count(ulong root, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        root == 0 || (!end.IsEmpty && start.SequenceCompareTo(end) >= 0)
            ? 0
            : Count(pages.GetNode(root, PageSource.AnyLevel), start, end);

    private long Count(NodePage node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (node.IsLeaf)
        {
            int from = start.IsEmpty ? 0 : pages.LowerBound(node, start, 0, out _);
            return (end.IsEmpty ? node.Count : pages.LowerBound(node, end, from, out _)) - from;
        }

        // The children that hold the bounds. A missing bound lies outside the branch.
        int first = start.IsEmpty ? -1 : pages.ChildIndex(node, start);
        int last = end.IsEmpty ? node.Count : pages.ChildIndex(node, end);
        return first == last
            ? Count(Child(node, first), start, end)
            : (start.IsEmpty ? 0 : Count(Child(node, first), start, []))
                + CountChildren(node, first + 1, last)
                + (end.IsEmpty ? 0 : Count(Child(node, last), [], end));
    }

    private long CountChildren(NodePage branch, int from, int to)
    {
        if (known is null || to - from < (branch.Level == 1 ? MinRememberedLeaves : 1))
        {
            return VisitChildren(branch, from, to);
        }

        var key = new SubtreeCounts.Key(branch.Id, branch.Transaction, from, to);
        if (!known.TryGet(key, out long count))
        {
            count = VisitChildren(branch, from, to);
            known.Add(key, count);
        }

        return count;
    }

    private long VisitChildren(NodePage branch, int from, int to)
    {
        long count = 0;
        for (int index = from; index < to; index++)
        {
            if ((index - from) % ReadAheadPages == 0)
            {
                pages.RequestChildren(branch, index, Math.Min(ReadAheadPages, to - index));
            }

            NodePage child = Child(branch, index);
            count += child.IsLeaf ? child.Count : CountChildren(child, 0, child.Count);
        }

        return count;
    }

    private NodePage Child(NodePage branch, int index) => pages.GetNode(branch.Child(index), branch.Level - 1);
}
