using System.Runtime.Intrinsics.X86;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Prefetches the leaf that a scan reaches next, a few cache lines for each entry of the current one.
/// </summary>
/// <param name="leaf">That leaf, or null. It is never read.</param>
/// <param name="pageSizeBytes">Its size.</param>
internal unsafe struct LeafPrefetch(byte* leaf, int pageSizeBytes)
{
    private const int LineBytes = 64;

    // Enough to have the whole leaf in time, unless its entries are very long.
    private const int LinesPerStep = 3;

    private readonly byte* _end = leaf == null ? null : leaf + pageSizeBytes;
    private byte* _next = leaf;

    internal void Step()
    {
        if (_next < _end && Sse.IsSupported)
        {
            Sse.Prefetch0(_next);
            Sse.Prefetch0(_next + LineBytes);
            Sse.Prefetch0(_next + (2 * LineBytes));
            _next += LinesPerStep * LineBytes;
        }
    }
}
