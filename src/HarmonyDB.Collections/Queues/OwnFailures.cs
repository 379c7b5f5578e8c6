using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>The items that this node's worker has failed. Other nodes get a head start on each. Thread-safe.</summary>
internal sealed class OwnFailures(RetryPolicy retries)
{
    private const int MaxItems = 4096;

    private static readonly TimeSpan MinHeadStart = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxHeadStart = TimeSpan.FromSeconds(2);

    // By id: the attempt that failed, and the timestamp at which its retry was first found due.
    private readonly Dictionary<byte[], (int Attempt, long? Found)> _items = new(ByteOrder.Instance);

    public void Add(QueueRecord item)
    {
        lock (_items)
        {
            if (_items.Count == MaxItems)
            {
                _items.Clear();
            }

            _items[item.Id] = (item.Attempts, null);
        }
    }

    /// <summary>Whether a due item is still left to other nodes, at a time in UTC ticks.</summary>
    public bool IsLeftToOthers(QueueRecord item, long now, ClaimContention contention)
    {
        lock (_items)
        {
            if (!_items.Remove(item.Id, out var failed) || failed.Attempt != item.Attempts)
            {
                return false;
            }

            // It counts from when the retry is found, since a slow commit can end after the due time.
            long ticks = Math.Max(retries.TicksAfter(item.Attempts) / 2, (MinHeadStart + contention.RivalsDelay).Ticks);
            long found = failed.Found ?? Stopwatch.GetTimestamp();
            return now - item.Due < MaxHeadStart.Ticks
                && Stopwatch.GetElapsedTime(found).Ticks < Math.Min(ticks, MaxHeadStart.Ticks)
                && _items.TryAdd(item.Id, (failed.Attempt, found));
        }
    }
}
