namespace HarmonyDB.Collections;

/// <summary>
/// Remembers the items at the head of a queue that a worker may not take yet. The worker's reads begin after them, so
/// they do not delay other items, however many they are. Pure and thread-safe; times are UTC ticks.
/// </summary>
internal sealed class SkippedHead
{
    private readonly Lock _changing = new();
    private (ReadOnlyMemory<byte> Key, long Due)? _last;
    private long _firstChange = long.MaxValue;

    /// <summary>When the first of them is to be offered again.</summary>
    public long Until { get; private set; } = long.MaxValue;

    /// <summary>
    /// Records that an item with this due time was written, or may no longer have to wait. If that is among the skipped
    /// items, the next read begins at the head again.
    /// </summary>
    public void NoteChangeAt(long due)
    {
        lock (_changing)
        {
            _firstChange = Math.Min(_firstChange, due);
        }
    }

    /// <summary>
    /// Begins a read. Returns the key after which it starts, or null to start at the head of the queue.
    /// </summary>
    public ReadOnlyMemory<byte>? BeginRead(long now)
    {
        lock (_changing)
        {
            if (now >= Until || _firstChange <= _last?.Due)
            {
                _last = null;
                Until = long.MaxValue;
            }

            _firstChange = long.MaxValue;
            return _last?.Key;
        }
    }

    /// <summary>Makes sure that the skipped items are offered again no later than the given time.</summary>
    public void OfferAgainBy(long until)
    {
        lock (_changing)
        {
            Until = Math.Min(Until, until);
        }
    }

    /// <summary>Skips all items up to and including this key, until the given time.</summary>
    public void Skip(ReadOnlyMemory<byte> key, long due, long until)
    {
        lock (_changing)
        {
            _last = (key, due);
            Until = Math.Min(Until, until);
        }
    }
}
