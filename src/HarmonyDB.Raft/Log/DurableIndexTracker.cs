namespace HarmonyDB.Raft;

/// <summary>
/// Tracks what the host has reported as durable. For each <see cref="Ready"/> in flight it stores the last entry and
/// the hard state that will be durable when that Ready completes.
/// </summary>
internal sealed class DurableIndexTracker(LogIndex lastIndex, HardState hardState)
{
    private readonly List<Pending> _pending = [];
    private TimeSpan _completedAt;

    /// <summary>
    /// The last index up to which the disk is known to hold exactly the entries of the log in memory.
    /// </summary>
    public LogIndex LastIndex { get; private set; } = lastIndex;

    /// <summary>The hard state that the disk is known to hold.</summary>
    public HardState HardState { get; private set; } = hardState;

    /// <summary>The number of the last Ready known to be durable.</summary>
    public ulong Number { get; private set; }

    /// <summary>
    /// Since when a write that needs a flush has been in flight with no write completing; null if there is none. A
    /// write that queued behind a flush counts from the end of that flush, so a slow disk is not taken for a stalled
    /// one.
    /// </summary>
    public TimeSpan? FlushingSince
    {
        get
        {
            foreach (var pending in _pending)
            {
                if (pending.FlushingSince is { } since)
                {
                    return since > _completedAt ? since : _completedAt;
                }
            }
            return null;
        }
    }

    /// <summary>
    /// On a leader: how long the fastest voter took to flush the oldest write in flight; null if none has.
    /// </summary>
    public TimeSpan? FastestPeerTook
    {
        get
        {
            var oldest = _pending.Find(static pending => pending.FlushingSince is not null);
            return oldest.PeerFlushedAt - oldest.FlushingSince;
        }
    }

    /// <summary>A voter has reported to this leader that it has flushed the log through an index.</summary>
    public void PeerFlushed(LogIndex index, TimeSpan now)
    {
        for (var i = 0; i < _pending.Count && _pending[i].LastIndex <= index; i++)
        {
            _pending[i] = _pending[i] with { PeerFlushedAt = _pending[i].PeerFlushedAt ?? now };
        }
    }

    /// <summary>A Ready that writes something was handed to the host.</summary>
    /// <param name="number">Its number.</param>
    /// <param name="lastIndex">The last index of the log after it.</param>
    /// <param name="hardState">The hard state after it.</param>
    /// <param name="flushingSince">
    /// The current time, if the write must be flushed. The host may complete other writes at any time.
    /// </param>
    public void Taken(ulong number, LogIndex lastIndex, HardState hardState, TimeSpan? flushingSince) =>
        _pending.Add(new Pending(number, lastIndex, hardState, flushingSince));

    /// <summary>
    /// Entries from this index on were replaced in memory. A write in flight may still complete, but its entries from
    /// here on are no longer in the log. Its late acknowledgement must not count for their replacements (R44).
    /// </summary>
    public void Truncated(LogIndex index)
    {
        LastIndex = LogIndex.Min(LastIndex, index.Previous);
        for (var i = 0; i < _pending.Count; i++)
        {
            _pending[i] = _pending[i] with { LastIndex = LogIndex.Min(_pending[i].LastIndex, index.Previous) };
        }
    }

    /// <summary>The host reports at this time that this Ready and all before it are durable.</summary>
    public void Persisted(ulong number, TimeSpan now)
    {
        _completedAt = now;
        Number = Math.Max(Number, number);
        var done = 0;
        while (done < _pending.Count && _pending[done].Number <= number)
        {
            LastIndex = LogIndex.Max(LastIndex, _pending[done].LastIndex);
            HardState = _pending[done].HardState;
            done++;
        }
        _pending.RemoveRange(0, done);
    }

    private readonly record struct Pending(
        ulong Number, LogIndex LastIndex, HardState HardState, TimeSpan? FlushingSince, TimeSpan? PeerFlushedAt = null);
}
