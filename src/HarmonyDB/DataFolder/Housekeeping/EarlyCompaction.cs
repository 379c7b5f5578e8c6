namespace HarmonyDB.Housekeeping;

/// <summary>
/// Decides when space is too short to keep history for its retention, and how much of it to give up. It goes by the
/// growth since the last compaction, so a store that is mostly live data is not compacted again and again. Pure.
/// </summary>
internal sealed class EarlyCompaction
{
    // The rest is for the writes that arrive before the freed pages can be reused.
    private const double ShortShare = 0.7;

    private long _compactedRevision;
    private long _leastUsedBytes = long.MaxValue;
    private long _halfwayRevision;

    /// <summary>The revision to compact to, as of the last observation; null if there is no need or no use.</summary>
    public long? Due { get; private set; }

    /// <summary>Records the store's state. Every node calls it periodically.</summary>
    public void Observe(SpacePressure space, long revision, long compactedRevision, bool isSweeping)
    {
        long used = space.Store.UsedBytes;
        _leastUsedBytes = compactedRevision == _compactedRevision ? Math.Min(_leastUsedBytes, used) : used;
        _compactedRevision = compactedRevision;

        double shortFrom = ShortShare * space.LimitBytes;
        double dueFrom = Math.Max(shortFrom, Halfway(_leastUsedBytes, space.LimitBytes));
        if (used <= Halfway(_leastUsedBytes, dueFrom))
        {
            _halfwayRevision = revision;
        }

        Due = null;
        if (isSweeping || used < shortFrom || revision <= compactedRevision)
        {
            return;
        }

        if (space.IsFull)
        {
            Due = revision;
        }
        else if (used >= dueFrom)
        {
            Due = _halfwayRevision > compactedRevision ? _halfwayRevision : revision;
        }
    }

    private static double Halfway(double from, double to) => (from + to) / 2;
}
