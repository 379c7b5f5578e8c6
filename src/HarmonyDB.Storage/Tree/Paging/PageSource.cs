using System.Runtime.CompilerServices;

namespace HarmonyDB.Storage.Tree;

/// <summary>Where the pages of one transaction's view of the store are.</summary>
internal abstract unsafe class PageSource
{
    /// <summary>Any level: for a root, whose level only its own page records.</summary>
    internal const int AnyLevel = -1;

    internal int PageSizeBytes
    {
        get;
        private protected init
        {
            field = value;
            MaxInlineKeyBytes = StoreLimits.MaxInlineKeyBytes(value);
        }
    }

    /// <summary>Keys above this length are <see cref="LongKey"/>s.</summary>
    internal int MaxInlineKeyBytes { get; private init; }

    /// <summary>
    /// The page, verified. Levels fall by one with each step down, so no corruption can make a descent endless (B29).
    /// </summary>
    /// <exception cref="StoreDamagedException">The page is corrupt, or not a node of this level.</exception>
    internal abstract NodePage GetNode(ulong pageId, int level);

    /// <summary>The value of an overflow run, verified.</summary>
    /// <exception cref="StoreDamagedException">The run is corrupt.</exception>
    internal abstract ReadOnlySpan<byte> GetOverflow(OverflowReference reference, int valueBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal ReadOnlySpan<byte> GetValue(NodePage leaf, int index) =>
        leaf.TryGetInlineValue(index, out ReadOnlySpan<byte> value) ? value : GetLargeValue(leaf, index);

    /// <summary>Starts reading consecutive children of a branch from the disk, if they may not be in memory.</summary>
    internal abstract void RequestChildren(NodePage branch, int first, int count);

    /// <summary>Reads ahead for a walk that visits all children of a branch in order, and has reached a slot.</summary>
    internal void ReadAheadAt(NodePage branch, int index)
    {
        const int Window = 128;
        if (index % Window == 0)
        {
            RequestChildren(branch, index, Math.Min(Window, branch.Count - index));
        }
    }

    /// <summary>Descends to the leaf of a key.</summary>
    internal abstract bool TryFind(ulong root, ReadOnlySpan<byte> key, out NodePage leaf, out int index);

    /// <summary>The first slot, from <paramref name="from"/> on, whose key is not below a key of any length.</summary>
    /// <exception cref="StoreDamagedException">The run of a long key is corrupt.</exception>
    internal int LowerBound(NodePage node, ReadOnlySpan<byte> key, int from, out bool found) =>
        key.Length <= MaxInlineKeyBytes
            ? node.LowerBound(key, from, out found)
            : LongLowerBound(node, key, from, out found);

    /// <summary>The slot of the child that holds a key of any length.</summary>
    /// <exception cref="StoreDamagedException">The run of a long key is corrupt.</exception>
    internal int ChildIndex(NodePage node, ReadOnlySpan<byte> key)
    {
        int index = LowerBound(node, key, 1, out bool found);
        return found ? index : index - 1;
    }

    /// <summary>A copy of the whole key of a slot.</summary>
    /// <exception cref="StoreDamagedException">It is a long key, and its run is corrupt.</exception>
    internal byte[] KeyToArray(NodePage node, int index) =>
        node.TryGetLongKey(index, out OverflowReference run, out int keyBytes)
            ? GetOverflow(run, keyBytes).ToArray()
            : node.StoredKeyToArray(index);

    private ReadOnlySpan<byte> GetLargeValue(NodePage leaf, int index)
    {
        leaf.TryGetOverflow(index, out OverflowReference run, out int valueBytes);
        return GetOverflow(run, valueBytes);
    }

    private int LongLowerBound(NodePage node, ReadOnlySpan<byte> key, int from, out bool found)
    {
        // After the key's prefix come the stubs that share it. Any key that fits into the node is above those.
        int low = node.LowerBound(key[..MaxInlineKeyBytes], from, out bool hasBeginning) + (hasBeginning ? 1 : 0);
        int high = node.Count;
        found = false;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            bool isLong = node.TryGetLongKey(middle, out OverflowReference run, out int keyBytes);
            int order = isLong ? GetOverflow(run, keyBytes).SequenceCompareTo(key) : 1;
            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }

            found |= order == 0;
        }

        return low;
    }
}
