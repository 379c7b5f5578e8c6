namespace HarmonyDB.Storage.Tree;

/// <content>What takes entries out of a tree.</content>
public sealed partial class TreeWriter
{
    /// <summary>Removes an entry.</summary>
    /// <param name="key">The key.</param>
    /// <returns>Whether it existed.</returns>
    /// <exception cref="StoreDamagedException">
    /// A page on the way is corrupt; the transaction can only be disposed.
    /// </exception>
    /// <exception cref="HarmonyDB.Storage.Files.DiskFullException">
    /// No space is left to copy the pages on the way; the transaction can only be disposed. See
    /// <see cref="StoreOptions.ReserveBytes"/>.
    /// </exception>
    /// <exception cref="StoreSizeLimitException">The same, because the file may not grow any more.</exception>
    public bool Delete(ReadOnlySpan<byte> key)
    {
        _transaction.ThrowIfNotWritable();
        _transaction.BeginOperation();
        try
        {
            return DeleteFound(key);
        }
        catch (Exception exception)
        {
            _transaction.Break(exception);
            throw;
        }
        finally
        {
            _transaction.EndOperation();
        }
    }

    /// <summary>
    /// Removes all entries of a range. Takes time in proportion to its leaves, which are read and not written.
    /// </summary>
    /// <param name="start">First key of the range; empty to begin with the first there is.</param>
    /// <param name="end">First key after the range; empty to go to the end.</param>
    /// <returns>How many were removed.</returns>
    /// <exception cref="StoreDamagedException">
    /// A page of the range is corrupt; the transaction can only be disposed.
    /// </exception>
    /// <exception cref="HarmonyDB.Storage.Files.DiskFullException">
    /// No space is left to copy the pages on the way; the transaction can only be disposed. See
    /// <see cref="StoreOptions.ReserveBytes"/>.
    /// </exception>
    /// <exception cref="StoreSizeLimitException">The same, because the file may not grow any more.</exception>
    public long DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        _transaction.ThrowIfNotWritable();
        _transaction.BeginOperation();
        try
        {
            // The caller's spans may point into pages that change.
            return DeleteCopiedRange(start, end.ToArray());
        }
        catch (Exception exception)
        {
            _transaction.Break(exception);
            throw;
        }
        finally
        {
            _transaction.EndOperation();
        }
    }

    private bool DeleteFound(ReadOnlySpan<byte> key)
    {
        if (!_pages.TryFind(Root, key, out _, out _))
        {
            return false;
        }

        key = Memory.CopyKey(key);
        Prepare();
        NoteChange();
        DescendWritable(key);
        int last = Path.Depth - 1;
        _pages.RemoveSlot(_pages.Edit(Path.PageId(last)), Path.Index(last));
        EntryCount--;
        Root = NodeMerger.Rebalance(_pages, Path);
        return true;
    }

    private long DeleteCopiedRange(ReadOnlySpan<byte> start, byte[] end)
    {
        long before = EntryCount;
        using Cursor cursor = OpenCursor();
        bool isOnEntry = start.IsEmpty ? cursor.SeekFirst() : cursor.SeekCeiling(start);
        if (!isOnEntry || IsAtOrAbove(cursor.Key, end))
        {
            return 0;
        }

        byte[] first = cursor.Key.ToArray();
        Prepare();
        NoteChange();
        Root = SubtreeRemover.Remove(_pages, Root, first, end, out long removed);
        EntryCount -= removed;
        for (isOnEntry = cursor.SeekCeiling(first);
            isOnEntry && !IsAtOrAbove(cursor.Key, end);
            isOnEntry = cursor.Next())
        {
            DeleteInLeaf(cursor.Key, end);
        }

        if (removed > 0)
        {
            MendBranches(first);
            if (end.Length > 0)
            {
                MendBranches(end);
            }
        }

        return before - EntryCount;
    }

    private static bool IsAtOrAbove(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end) =>
        !end.IsEmpty && key.SequenceCompareTo(end) >= 0;

    /// <summary>Merges nodes on the way to a key, one end of a range whose subtrees were taken out.</summary>
    private void MendBranches(ReadOnlySpan<byte> key)
    {
        if (Root != 0)
        {
            Prepare();
            DescendWritable(key);
            Root = NodeMerger.RebalanceWholePath(_pages, Path);
        }
    }

    /// <summary>Removes the entries from an existing key to the end of its leaf, or of the range.</summary>
    private void DeleteInLeaf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end)
    {
        Prepare();
        NoteChange();
        DescendWritable(key);
        int last = Path.Depth - 1;
        int from = Path.Index(last);
        NodeEditor leaf = _pages.Edit(Path.PageId(last));
        int to = end.IsEmpty ? leaf.Node.Count : _pages.LowerBound(leaf.Node, end, from, out _);
        for (int i = to - 1; i >= from; i--)
        {
            _pages.RemoveSlot(leaf, i);
        }

        EntryCount -= to - from;
        Root = NodeMerger.Rebalance(_pages, Path);
    }
}
