namespace HarmonyDB.Hosting;

/// <summary>The reminders that await a target's replies: how many there may be, and when each times out.</summary>
/// <remarks>
/// A timeout starts again with each reply to an earlier reminder, so waiting behind those does not count. The replies
/// to other nodes are not seen, so the window also keeps the mailbox short: it shrinks while replies take much longer
/// than the fastest, and grows otherwise. Thread-safe.
/// </remarks>
internal sealed class ReplyWindow(int maxSize, TimeSpan timeout, TimeProvider time)
{
    /// <summary>A silence of this long for each waiting one lets another pass the unanswered reminders.</summary>
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(1);

    private readonly LinkedList<(long Sent, long Since)> _waiting = [];
    private TimeSpan? _fastest;
    private TimeSpan _latest;
    private long _replied;
    private long _changed;
    private bool _isCongested;
    private int _size = 1;

    /// <summary>How many reminders may be in delivery now.</summary>
    public int CurrentSize()
    {
        lock (_waiting)
        {
            TimeSpan quiet = time.GetElapsedTime(_changed);
            if (_waiting.Count == 0 && quiet >= IdleTime)
            {
                _fastest = null;
                _latest = TimeSpan.Zero;
                _isCongested = false;
                Resize(1);
            }
            else if (_waiting.Count >= _size && !_isCongested && quiet >= _size * ProbeInterval
                && time.GetElapsedTime(_replied) >= 2 * _latest)
            {
                Resize(_size + 1);
            }

            return _size;
        }
    }

    public LinkedListNode<(long Sent, long Since)> Add()
    {
        lock (_waiting)
        {
            long now = time.GetTimestamp();
            _changed = _waiting.Count == 0 ? now : _changed;
            return _waiting.AddLast((now, now));
        }
    }

    public TimeSpan TimeLeft(LinkedListNode<(long Sent, long Since)> entry)
    {
        lock (_waiting)
        {
            return timeout - time.GetElapsedTime(entry.Value.Since);
        }
    }

    /// <param name="entry">The reminder.</param>
    /// <param name="hasReply">Whether the receiver replied, even with a failure.</param>
    /// <param name="inUse">How many are in delivery. A window that is mostly unused does not grow.</param>
    public void Remove(LinkedListNode<(long Sent, long Since)> entry, bool hasReply, int inUse)
    {
        lock (_waiting)
        {
            if (hasReply)
            {
                long now = time.GetTimestamp();
                for (var later = entry.Next; later is not null; later = later.Next)
                {
                    later.ValueRef.Since = now;
                }

                _latest = time.GetElapsedTime(entry.Value.Sent, now);
                _replied = now;
                _fastest = _fastest < _latest ? _fastest : _latest;
                _isCongested = _latest > _fastest + ((timeout - _fastest) / 4);
                if (_isCongested && _size == 1 && _latest < 0.6 * timeout)
                {
                    // Slow even for one at a time: the receiver may be concurrent, so this latency becomes acceptable.
                    _fastest = _latest - ((timeout - _latest) / 4);
                }

                Resize(_isCongested ? _size - 1 : inUse >= _size / 2 ? _size + 1 : _size);
            }

            _isCongested &= hasReply;
            _waiting.Remove(entry);
        }
    }

    private void Resize(int size)
    {
        _size = Math.Clamp(size, 1, maxSize);
        _changed = time.GetTimestamp();
    }
}
