using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace HarmonyDB.Storage.Tree;

/// <summary>Searches consecutive slots with equal heads, which text keys have many of, by their cells.</summary>
internal static unsafe class TieSearch
{
    private const int LineBytes = 64;
    private const int VectorBytes = 32;

    /// <summary>Finds a key among the slots from <paramref name="low"/> on that have its head.</summary>
    /// <returns>Its slot, or else the complement of the first slot that is above it.</returns>
    [MethodImpl(MethodImplOptions.NoInlining)]
    internal static int Find(NodePage node, ReadOnlySpan<byte> suffix, int low)
    {
        ushort* offsets = node.Offsets;
        Prefetch(offsets + low);
        int high = low + HeadSearch.CountEqual(node.Heads + low, node.Count - low);
        PrefetchSlots(node, offsets, low, high);

        // Padded with zeros, so a cell that differs only after the end of the key compares as greater.
        ReadOnlySpan<byte> rest = suffix[Math.Min(suffix.Length, KeyHead.SizeBytes)..];
        Vector256<byte> wanted = default;
        rest[..Math.Min(rest.Length, VectorBytes)].CopyTo(new Span<byte>(&wanted, VectorBytes));
        byte* rests = node.Pointer + (node.IsLeaf ? NodePage.LeafCellBytes : NodePage.BranchCellBytes);

        // A vector may reach beyond its key, but never beyond the page.
        int maxOffset = node.SizeBytes - NodePage.LeafCellBytes - VectorBytes;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            int offset = offsets[middle];
            int common = offset <= KeyHead.SizeBytes || offset > maxOffset
                ? VectorBytes
                : BitOperations.TrailingZeroCount(
                    ~Vector256.Equals(Vector256.Load(rests + offset), wanted).ExtractMostSignificantBits());
            int order;
            if (common == VectorBytes)
            {
                order = CompareWhole(node, middle, suffix);
            }
            else
            {
                int suffixBytes = *(ushort*)(node.Pointer + offset);
                order = common < suffixBytes - KeyHead.SizeBytes
                    ? rests[offset + common] - ((byte*)&wanted)[common]
                    : suffixBytes - suffix.Length;
            }

            if (order == 0)
            {
                return middle;
            }

            // Masks, because a branch would be mispredicted every other time.
            int isBelow = order >> 31;
            low += (middle + 1 - low) & isBelow;
            high = middle + ((high - middle) & isBelow);
        }

        return ~low;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int CompareWhole(NodePage node, int index, ReadOnlySpan<byte> suffix) =>
        node.CompareRest(index, suffix);

    // Fetches the candidates' keys together with their values or children, so that the lookup waits for memory once.
    // Higher branches are few, and stay in the cache.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void PrefetchSlots(NodePage node, ushort* offsets, nint low, nint high)
    {
        nint step = 1 + ((high - low) >> 5);
        if (node.IsLeaf)
        {
            for (nint i = low; i < high; i += step)
            {
                byte* cell = node.Pointer + offsets[i];
                Prefetch(cell);
                Prefetch(cell + LineBytes);
            }
        }
        else if (node.Level == 1)
        {
            for (nint i = low; i < high; i += step)
            {
                Prefetch(node.Pointer + offsets[i]);
            }

            ulong* children = node.Children;
            for (nint i = low - 1; i < high + 7; i += LineBytes / sizeof(ulong))
            {
                Prefetch(children + i);
            }
        }
    }

    private static void Prefetch(void* address)
    {
        if (Sse.IsSupported)
        {
            Sse.Prefetch0(address);
        }
    }
}
