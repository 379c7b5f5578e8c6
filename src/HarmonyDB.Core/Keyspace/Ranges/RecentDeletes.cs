namespace HarmonyDB.Keyspace;

/// <summary>Finds in the history the keys that were deleted after a revision, if that takes little work.</summary>
internal static class RecentDeletes
{
    // An event that is not split is read whole, so a large one counts as several.
    private const int BytesPerStep = 1024;
    private const int MaxListedBytes = 4 << 20;
    private const int KeyOverheadBytes = 64;

    private static readonly Comparer<byte[]> Ascending = Comparer<byte[]>.Create((a, b) => a.SequenceCompareTo(b));

    /// <summary>Lists the keys that a scan has yet to reach, in its order. Some may exist again.</summary>
    /// <param name="view">What is read.</param>
    /// <param name="range">The range of the scan.</param>
    /// <param name="revision">A revision that can be read.</param>
    /// <param name="passed">The key that the scan is on.</param>
    /// <param name="isDescending">Its direction.</param>
    /// <param name="maxSteps">The most events to read.</param>
    /// <returns>Null if there are more events, or too many keys to hold.</returns>
    public static Queue<byte[]>? TryList(
        KeyspaceView view,
        RangeBounds range,
        long revision,
        ReadOnlySpan<byte> passed,
        bool isDescending,
        long maxSteps)
    {
        if (view.State.Revision - revision > maxSteps)
        {
            return null;
        }

        var keys = new SortedSet<byte[]>(Ascending);
        var (steps, bytes) = (0L, 0L);
        using var events = new EventCursor(view, new HistoryKey(revision + 1, 0));
        while (events.Next())
        {
            using var scope = new JoinScope();
            var change = events.Head;
            if (change.IsDelete && range.Contains(change.Key)
                && (isDescending ? change.Key.SequenceCompareTo(passed) < 0 : change.Key.SequenceCompareTo(passed) > 0)
                && keys.Add(change.Key.ToArray()))
            {
                bytes += KeyOverheadBytes + change.Key.Length;
            }

            steps += 1 + (change.StoredRecord.Length / BytesPerStep);
            if (steps > maxSteps || bytes > MaxListedBytes)
            {
                return null;
            }
        }

        return new Queue<byte[]>(isDescending ? keys.Reverse() : keys);
    }
}
