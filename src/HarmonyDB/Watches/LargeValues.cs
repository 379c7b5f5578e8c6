namespace HarmonyDB.Watches;

/// <summary>
/// Copies values out of the store's memory. Who wants a large one that somebody still has gets the same copy: however
/// many do not come back with it, it is in memory once (S2). Safe for use from any thread.
/// </summary>
internal static class LargeValues
{
    private const int LargeBytes = 64 << 10;

    // Values that were copied lately, each in the place of its key and revision. They go with the last who has them.
    private static readonly WeakReference<byte[]>?[] Recent = new WeakReference<byte[]>?[1024];

    /// <param name="value">The value.</param>
    /// <param name="key">Whose it is.</param>
    /// <param name="revision">The revision that it is of.</param>
    /// <returns>The copy, which nobody may change.</returns>
    public static byte[] Copy(ReadOnlySpan<byte> value, ReadOnlySpan<byte> key, long revision)
    {
        if (value.Length < LargeBytes)
        {
            return value.ToArray();
        }

        var place = (ulong)revision;
        foreach (var next in key)
        {
            place = (place * 31) + next;
        }

        ref var recent = ref Recent[place % (ulong)Recent.Length];
        if (recent is not null && recent.TryGetTarget(out var known) && value.SequenceEqual(known))
        {
            return known;
        }

        var copy = value.ToArray();
        recent = new WeakReference<byte[]>(copy);
        return copy;
    }
}
