namespace HarmonyDB.Storage.Tree;

/// <summary>A separator is the start of a key, and outlives that key. Finds one that shows no deleted key.</summary>
internal static class Separators
{
    /// <summary>
    /// A separator that divides the same keys, has the branch's prefix, and is no longer: so it always fits.
    /// </summary>
    /// <param name="pages">The source of long keys.</param>
    /// <param name="branch">The branch.</param>
    /// <param name="index">The slot, from 1.</param>
    /// <param name="firstLeaf">The first leaf below that slot.</param>
    /// <returns>Null if the present one can stay.</returns>
    internal static byte[]? Renew(PageSource pages, NodePage branch, int index, NodePage firstLeaf)
    {
        ReadOnlySpan<byte> present = pages.KeyToArray(branch, index);
        byte[] firstKey = firstLeaf.Count == 0 ? [] : pages.KeyToArray(firstLeaf, 0);
        ReadOnlySpan<byte> prefix = branch.LivePrefix;

        // Keys that are out of order are left for the checks to find.
        if (firstKey.AsSpan().StartsWith(present) || present.SequenceCompareTo(firstKey) > 0)
        {
            return null;
        }

        // Only the last child can have keys without the prefix. They are above any key that has it.
        byte[] renewed = firstKey.AsSpan().StartsWith(prefix)
            ? firstKey[..Math.Min(present.Length, firstKey.Length)]
            : [.. prefix, .. Enumerable.Repeat(byte.MaxValue, present.Length - prefix.Length)];
        return present.SequenceEqual(renewed) ? null : renewed;
    }
}
