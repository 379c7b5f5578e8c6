namespace HarmonyDB.Collections;

/// <summary>
/// The items at a queue's head that a worker has left. Its reads begin behind them, so that any number of them delays
/// no other item. Pure and thread-safe; times are UTC ticks.
/// </summary>
internal sealed class SkippedHead
{
    private readonly Lock _changing = new();
    private (ReadOnlyMemory<byte> Key, long Due)? _last;
    private long _firstChange = long.MaxValue;

    /// <summary>When the first of them is to be offered again.</summary>
    public long Until { get; private set; } = long.MaxValue;

    /// <summary>Notes that an item with this due time was written, or may no longer have to wait.</summary>
    public void NoteChangeAt(long due)
    {
        lock (_changing)
        {
            _firstChange = Math.Min(_firstChange, due);
        }
    }

    /// <summary>Begins a read, and returns the key that it follows; null for the head.</summary>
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

    /// <summary>Offers the skipped items again no later than at a time.</summary>
    public void EndBy(long until)
    {
        lock (_changing)
        {
            Until = Math.Min(Until, until);
        }
    }

    /// <summary>Skips that read's items through one of them, until a time.</summary>
    public void Skip(ReadOnlyMemory<byte> key, long due, long until)
    {
        lock (_changing)
        {
            _last = (key, due);
            Until = Math.Min(Until, until);
        }
    }
}
