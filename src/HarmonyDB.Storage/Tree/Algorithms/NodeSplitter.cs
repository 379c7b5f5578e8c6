namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Inserts an entry where its node may be full: rebuilds the node, or splits it by bytes and continues in its parent.
/// </summary>
internal static unsafe class NodeSplitter
{
    /// <summary>
    /// The length, in leaves, from which a run moves the entries after it to a leaf of their own. That may waste most
    /// of a page, which the run must have saved first.
    /// </summary>
    private const int LongRunLeaves = 8;

    /// <summary>Inserts at the end of a path whose pages are all writable.</summary>
    /// <param name="pages">The pages.</param>
    /// <param name="path">The path, which is invalid afterwards.</param>
    /// <param name="key">The key, or the stub of a long one.</param>
    /// <param name="fixedPart">The value header.</param>
    /// <param name="payload">The value, or the length and the reference of an overflow run.</param>
    /// <param name="runLength">How many entries directly before this one were just inserted in ascending order.</param>
    /// <returns>The root: the same, or a new one above it.</returns>
    internal static ulong Insert(
        UncommittedPages pages,
        TreePath path,
        ReadOnlySpan<byte> key,
        ulong fixedPart,
        ReadOnlySpan<byte> payload,
        long runLength)
    {
        int depth = path.Depth - 1;
        int index = path.Index(depth);
        while (true)
        {
            ulong pageId = path.PageId(depth);
            NodeEditor editor = pages.Edit(pageId);
            if (editor.TryInsert(index, key, fixedPart, payload, pages.LeftScratch))
            {
                return path.PageId(0);
            }

            NodePage node = editor.Node;
            bool isLast = index == node.Count;
            bool isAppend = isLast && IsRightmost(pages, path, depth);
            long runLeaves = node.IsLeaf ? runLength * node.UsedBytes / Math.Max(1, node.Count) / node.SizeBytes : 0;
            bool cutsAtEntry = isAppend || runLeaves >= (isLast ? 1 : LongRunLeaves);
            if ((runLeaves > 0 && !isAppend && NodeBalancer.TryFillLeft(pages, path, key, fixedPart, payload))
                || (node.IsLeaf && !cutsAtEntry && NodeBalancer.TryInsert(pages, path, key, fixedPart, payload)))
            {
                return path.PageId(0);
            }

            byte[]? separator = cutsAtEntry && isLast && IsComplete(pages, node, key)
                ? StartLeaf(pages, node, key, fixedPart, payload, out ulong right)
                : Split(pages, editor, index, cutsAtEntry, key, fixedPart, payload, out right);
            if (separator is null)
            {
                return path.PageId(0);
            }

            key = separator;
            fixedPart = right;
            payload = default;
            if (depth == 0)
            {
                return GrowRoot(pages, pageId, key, right);
            }

            depth--;
            index = path.Index(depth) + 1;
        }
    }

    /// <summary>Whether a leaf that had no room for a short key would have none after a rebuild either.</summary>
    private static bool IsComplete(UncommittedPages pages, NodePage node, ReadOnlySpan<byte> key) =>
        pages.UsesFastPaths
        && node.IsLeaf
        && key.Length <= pages.MaxInlineKeyBytes
        && key.StartsWith(node.Prefix)
        && KeyHead.Byte(node.Heads[0], 0) != KeyHead.Byte(node.Heads[node.Count - 1], 0);

    /// <summary>Puts the entry into a new leaf with the prefix of the full one, which stays as it is.</summary>
    /// <returns>The separator for the parent.</returns>
    private static byte[] StartLeaf(
        UncommittedPages pages,
        NodePage full,
        ReadOnlySpan<byte> key,
        ulong fixedPart,
        ReadOnlySpan<byte> payload,
        out ulong right)
    {
        AllocateLeaf(pages, full.Prefix, out right).Insert(0, key, fixedPart, payload, pages.LeftScratch);
        var lastKey = new Span<byte>(pages.LeftScratch, full.KeyBytes(full.Count - 1));
        full.CopyKey(full.Count - 1, lastKey);
        return key[..(key.CommonPrefixLength(lastKey) + 1)].ToArray();
    }

    private static NodeEditor AllocateLeaf(UncommittedPages pages, ReadOnlySpan<byte> prefix, out ulong pageId)
    {
        pageId = pages.AllocateNode(level: 0);
        NodeEditor leaf = pages.Edit(pageId);
        leaf.SetPrefix(prefix);
        return leaf;
    }

    /// <returns>The separator for the parent, or null if the rebuilt node holds the entry.</returns>
    private static byte[]? Split(
        UncommittedPages pages,
        NodeEditor editor,
        int index,
        bool cutsAtEntry,
        ReadOnlySpan<byte> key,
        ulong fixedPart,
        ReadOnlySpan<byte> payload,
        out ulong right)
    {
        NodePage node = editor.Node;
        int level = node.Level;
        fixed (byte* keyPointer = key, payloadPointer = payload)
        {
            NodeEntry added = NodeEntry.Of(keyPointer, key.Length, fixedPart, payloadPointer, payload.Length);
            var shift = new LeafShift(pages, editor, index, added, isToRight: true);
            if (node.IsLeaf && !cutsAtEntry && shift.TryPlan(neighbour: null, out ReadOnlySpan<byte> between))
            {
                shift.Apply(AllocateLeaf(pages, node.Prefix, out right));
                return between.ToArray();
            }

            Buffer.MemoryCopy(node.Pointer, pages.LeftScratch, pages.PageSizeBytes, pages.PageSizeBytes);
            var before = new NodePage(pages.LeftScratch, pages.PageSizeBytes);
            NodeEntries entries = pages.Entries;
            entries.Clear(level);
            for (int i = 0; i <= before.Count; i++)
            {
                if (i == index)
                {
                    entries.Add(added);
                }

                if (i < before.Count)
                {
                    entries.Add(NodeEntry.From(before, i));
                }
            }

            right = 0;
            if (entries.Fits(0, entries.Count))
            {
                entries.Write(0, entries.Count, node.Pointer, node.Id, pages.Transaction);
                return null;
            }

            int cut = cutsAtEntry && entries.TryCutAfter(index, out int after) ? after : entries.FindSplit();

            // A branch moves its middle key up, with its run if it has one.
            byte[] separator = level > 0 ? entries[cut].KeyToArray() : StoreKey(pages, ShortestSeparator(pages, cut));
            right = pages.AllocateNode(level);
            entries.Write(0, cut, node.Pointer, node.Id, pages.Transaction);
            entries.Write(cut, entries.Count, pages.Edit(right).Node.Pointer, right, pages.Transaction);
            return separator;
        }
    }

    /// <summary>The shortest key that is above the leaf entries before a cut, and not above the others.</summary>
    internal static ReadOnlySpan<byte> ShortestSeparator(UncommittedPages pages, int cut)
    {
        NodeEntries entries = pages.Entries;
        int commonBytes = NodeEntry.CommonPrefixBytes(entries[cut - 1], entries[cut]);
        if (commonBytes < pages.MaxInlineKeyBytes)
        {
            return entries[cut].KeyToArray().AsSpan(0, commonBytes + 1);
        }

        ReadOnlySpan<byte> above = WholeKey(pages, entries[cut]);
        return above[..(above.CommonPrefixLength(WholeKey(pages, entries[cut - 1])) + 1)];
    }

    private static byte[] StoreKey(UncommittedPages pages, ReadOnlySpan<byte> key) =>
        key.Length > pages.MaxInlineKeyBytes ? pages.WriteLongKey(key) : key.ToArray();

    private static ReadOnlySpan<byte> WholeKey(UncommittedPages pages, in NodeEntry entry)
    {
        if (entry.KeyBytes <= pages.MaxInlineKeyBytes)
        {
            return entry.KeyToArray();
        }

        byte* end = entry.Rest + entry.SuffixBytes - KeyHead.SizeBytes;
        OverflowReference run = LongKey.ReadTail(end - OverflowReference.SizeBytes, out int keyBytes);
        return pages.GetOverflow(run, keyBytes);
    }

    private static ulong GrowRoot(UncommittedPages pages, ulong left, ReadOnlySpan<byte> separator, ulong right)
    {
        int level = pages.Edit(left).Node.Level + 1;
        if (level >= StoreLimits.DepthMaximum)
        {
            throw new InvalidOperationException($"A tree cannot have more than {StoreLimits.DepthMaximum} levels.");
        }

        ulong root = pages.AllocateRoot(level);
        NodeEditor editor = pages.Edit(root);
        editor.TryInsert(0, default, left, default, pages.LeftScratch);
        editor.TryInsert(1, separator, right, default, pages.LeftScratch);
        return root;
    }

    private static bool IsRightmost(UncommittedPages pages, TreePath path, int depth)
    {
        for (int i = 0; i < depth; i++)
        {
            if (path.Index(i) != pages.Edit(path.PageId(i)).Node.Count - 1)
            {
                return false;
            }
        }

        return true;
    }
}
