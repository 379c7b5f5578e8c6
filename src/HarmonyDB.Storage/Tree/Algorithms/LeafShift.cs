namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Evens out a full leaf and the one beside it by moving cells as they are, and inserts an entry. That is much cheaper
/// than rebuilding both (<see cref="NodeEntries"/>), and is done where a rebuild would give both the prefix they have.
/// </summary>
/// <remarks>Positions count the entries of the full leaf together with the new one.</remarks>
internal unsafe ref struct LeafShift
{
    private readonly UncommittedPages _pages;
    private readonly NodeEditor _full;
    private readonly int _slot;
    private readonly NodeEntry _added;
    private readonly bool _isToRight;

    /// <summary>The first position that ends up in the right leaf.</summary>
    private int _cut;

    /// <param name="pages">The pages.</param>
    /// <param name="full">The leaf that has no room for the entry.</param>
    /// <param name="slot">Where the entry belongs in it.</param>
    /// <param name="added">The entry, from <see cref="NodeEntry.Of"/>.</param>
    /// <param name="isToRight">Whether the other leaf comes after the full one.</param>
    internal LeafShift(UncommittedPages pages, NodeEditor full, int slot, scoped in NodeEntry added, bool isToRight)
    {
        _pages = pages;
        _full = full;
        _slot = slot;
        _added = added;
        _isToRight = isToRight;
    }

    private readonly ReadOnlySpan<byte> Key => new(_added.Rest - KeyHead.SizeBytes, _added.KeyBytes);

    /// <summary>Chooses the entries to move, and changes nothing.</summary>
    /// <param name="neighbour">The other leaf; null for a new one with the same prefix.</param>
    /// <param name="separator">The key between the two leaves afterwards, in the right scratch page.</param>
    /// <returns>False if the leaves must be rebuilt instead.</returns>
    internal bool TryPlan(NodePage? neighbour, out ReadOnlySpan<byte> separator)
    {
        separator = default;
        NodePage full = _full.Node;
        if (!_pages.UsesFastPaths
            || !Key.StartsWith(full.Prefix)
            || (neighbour is { } other && !other.Prefix.SequenceEqual(full.Prefix))
            || !TryFindCut(neighbour?.UsedBytes ?? NodePage.PaddedPrefixBytes(full.PrefixBytes))
            || CouldPrefixGrow(neighbour))
        {
            return false;
        }

        NodeEntry above = EntryAt(_cut);
        int commonBytes = NodeEntry.CommonPrefixBytes(EntryAt(_cut - 1), above);
        above.CopyKey(0, new Span<byte>(_pages.RightScratch, above.KeyBytes));
        separator = new ReadOnlySpan<byte>(_pages.RightScratch, commonBytes + 1);

        // A longer one would be cut from a stub.
        return separator.Length <= _pages.MaxInlineKeyBytes;
    }

    /// <summary>Carries out the plan. The parent is left to the caller.</summary>
    internal readonly void Apply(NodeEditor other)
    {
        bool isAddedLeft = _slot < _cut;
        int cutSlot = isAddedLeft ? _cut - 1 : _cut;
        if (_isToRight)
        {
            _full.MoveEntries(cutSlot, _full.Node.Count - cutSlot, other, 0, _pages.LeftScratch);
        }
        else
        {
            _full.MoveEntries(0, cutSlot, other, other.Node.Count, _pages.LeftScratch);
        }

        NodeEditor target = isAddedLeft == _isToRight ? _full : other;
        int index = _slot - cutSlot + (isAddedLeft ? target.Node.Count : 0);
        var payload = new ReadOnlySpan<byte>(_added.Payload, _added.PayloadBytes);
        target.Insert(index, Key, _added.Fixed, payload, _pages.LeftScratch);
    }

    /// <summary>Hands over entries as long as that makes the larger leaf smaller.</summary>
    private bool TryFindCut(int otherBytes)
    {
        int count = _full.Node.Count;
        int ownBytes = _full.Node.UsedBytes + BytesAt(_slot);
        int moved = 0;
        for (; moved < count; moved++)
        {
            // In a tie the left leaf gets the entry, as in a rebuild.
            int bytes = BytesAt(_isToRight ? count - moved : moved);
            if (otherBytes + bytes + (_isToRight ? 1 : 0) > ownBytes)
            {
                break;
            }

            ownBytes -= bytes;
            otherBytes += bytes;
        }

        _cut = _isToRight ? count + 1 - moved : moved;
        return moved > 0 && Math.Max(ownBytes, otherBytes) <= _pages.PageSizeBytes - PageHeader.SizeBytes;
    }

    /// <summary>Whether all keys of either leaf would share the byte after the prefix.</summary>
    private readonly bool CouldPrefixGrow(NodePage? neighbour)
    {
        uint first = !_isToRight && neighbour is { } left ? left.Heads[0] : HeadAt(0);
        uint last = _isToRight && neighbour is { } right ? right.Heads[right.Count - 1] : HeadAt(_full.Node.Count);
        return KeyHead.Byte(first, 0) == KeyHead.Byte(HeadAt(_cut - 1), 0)
            || KeyHead.Byte(HeadAt(_cut), 0) == KeyHead.Byte(last, 0);
    }

    private readonly NodeEntry EntryAt(int position) =>
        position == _slot ? _added : NodeEntry.From(_full.Node, SlotAt(position));

    private readonly uint HeadAt(int position) =>
        position == _slot ? _added.HeadAfter(_full.Node.PrefixBytes) : _full.Node.Heads[SlotAt(position)];

    private readonly int BytesAt(int position) => NodePage.LeafSlotBytes + (position == _slot
        ? NodePage.CellBytesOf(0, _added.KeyBytes - _full.Node.PrefixBytes, _added.PayloadBytes)
        : _full.Node.CellBytes(SlotAt(position)));

    private readonly int SlotAt(int position) => position < _slot ? position : position - 1;
}
