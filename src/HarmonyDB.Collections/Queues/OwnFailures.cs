using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>The items that this node's worker has failed. Other nodes get a head start on each. Thread-safe.</summary>
internal sealed class OwnFailures(RetryPolicy retries)
{
    private const int MaxItems = 4096;

    private static readonly TimeSpan MinHeadStart = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxHeadStart = TimeSpan.FromSeconds(2);

    // The handlers of the other nodes may hang.
    private static readonly TimeSpan MaxWaitForBusyNodes = TimeSpan.FromMinutes(10);

    private readonly Dictionary<byte[], Failure> _items = new(ByteOrder.Instance);
    private long _successes;

    public void Add(QueueRecord item)
    {
        lock (_items)
        {
            if (_items.Count == MaxItems)
            {
                _items.Clear();
            }

            _items[item.Id] = new Failure(item.Attempts, Volatile.Read(ref _successes));
        }
    }

    /// <summary>Counts a success of any item, which shows that this node is not broken.</summary>
    public void Succeeded() => Interlocked.Increment(ref _successes);

    /// <summary>
    /// Whether a due item waits even for nodes that have no free slot. It has used half of its attempts, and this node
    /// has completed nothing since it failed the last.
    /// </summary>
    public bool WaitsForBusyNodes(QueueRecord item)
    {
        lock (_items)
        {
            return item.Attempts >= retries.MaxAttempts / 2
                && Find(item) is { } failure
                && failure.Successes == Volatile.Read(ref _successes)
                && failure.Waited < MaxWaitForBusyNodes;
        }
    }

    /// <summary>Whether a due item is within the head start of the other nodes, at a time in UTC ticks.</summary>
    public bool IsInHeadStart(QueueRecord item, long now, ClaimContention contention)
    {
        lock (_items)
        {
            long ticks = Math.Max(retries.TicksAfter(item.Attempts) / 2, (MinHeadStart + contention.RivalsDelay).Ticks);
            return Find(item) is { } failure
                && now - item.Due < MaxHeadStart.Ticks
                && failure.Waited.Ticks < Math.Min(ticks, MaxHeadStart.Ticks);
        }
    }

    // Null unless this node has failed the item's latest attempt.
    private Failure? Find(QueueRecord item) =>
        _items.GetValueOrDefault(item.Id) is { } failure && failure.Attempt == item.Attempts ? failure : null;

    private sealed record Failure(int Attempt, long Successes)
    {
        private long? _found;

        /// <summary>The time since its retry was first found due. A slow commit can end after the due time.</summary>
        public TimeSpan Waited => Stopwatch.GetElapsedTime(_found ??= Stopwatch.GetTimestamp());
    }
}
