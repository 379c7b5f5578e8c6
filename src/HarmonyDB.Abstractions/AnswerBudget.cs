namespace HarmonyDB.Client;

/// <summary>
/// Bounds the total memory of responses to reads, from when they are read until the caller releases them.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class AnswerBudget
{
    /// <summary>
    /// Requests up to this size go ahead of those that wait, so point reads do not queue behind scans.
    /// </summary>
    internal const long MaxSmallBytes = 8 * 1024;

    private readonly LinkedList<Waiter> _waiters = [];
    private int _waiterCount;
    private long _bytes;

    /// <summary>Creates a budget of which nothing is taken.</summary>
    /// <param name="bytesMaximum">Most bytes at a time; at least 1.</param>
    public AnswerBudget(long bytesMaximum)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMaximum, 1);
        BytesMaximum = bytesMaximum;
    }

    /// <summary>Most bytes at a time.</summary>
    public long BytesMaximum { get; }

    /// <summary>What is taken now, in bytes.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Begins a response, which takes no memory yet.</summary>
    /// <param name="copies">
    /// How many times its keys and values will be in memory until they are sent; at least 1.
    /// </param>
    /// <returns>The response's share. Dispose it when the response is no longer held.</returns>
    public AnswerShare Begin(int copies = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(copies, 1);
        return new AnswerShare(this, copies);
    }

    /// <summary>Where its bytes count as well; null for nowhere.</summary>
    internal MemoryBudget? CountedIn { get; init; }

    internal bool HasWaiters => Volatile.Read(ref _waiterCount) > 0;

    internal bool TryTake(long bytes) => TryTake(bytes, BytesMaximum);

    /// <summary>Takes at most <see cref="BytesMaximum"/>, after all earlier waiters have been served.</summary>
    internal async Task TakeAsync(long bytes, CancellationToken cancellationToken)
    {
        var waiter = new Waiter(bytes);
        LinkedListNode<Waiter> node;
        lock (_waiters)
        {
            node = bytes <= MaxSmallBytes ? _waiters.AddFirst(waiter) : _waiters.AddLast(waiter);
            Interlocked.Increment(ref _waiterCount);
            ServeWaiters();
        }

        using CancellationTokenRegistration registration = cancellationToken.Register(() =>
        {
            lock (_waiters)
            {
                if (waiter.TrySetCanceled(cancellationToken))
                {
                    Remove(node);
                    ServeWaiters();
                }
            }
        });
        await waiter.Task.ConfigureAwait(false);
    }

    internal void Return(long bytes)
    {
        Interlocked.Add(ref _bytes, -bytes);
        CountedIn?.Add(-bytes);
        if (HasWaiters)
        {
            lock (_waiters)
            {
                ServeWaiters();
            }
        }
    }

    private bool TryTake(long bytes, long limit)
    {
        for (long taken = Bytes; taken + bytes <= limit; taken = Bytes)
        {
            if (Interlocked.CompareExchange(ref _bytes, taken + bytes, taken) == taken)
            {
                CountedIn?.Add(bytes);
                return true;
            }
        }

        return false;
    }

    private void ServeWaiters()
    {
        while (_waiters.First is { Value.Bytes: long bytes } first)
        {
            // Large waiters leave 1/32 of the budget to small reads.
            long limit = bytes <= MaxSmallBytes ? BytesMaximum : Math.Max(bytes, BytesMaximum - (BytesMaximum / 32));
            if (!TryTake(bytes, limit))
            {
                return;
            }

            Remove(first);
            first.Value.SetResult();
        }
    }

    private void Remove(LinkedListNode<Waiter> node)
    {
        _waiters.Remove(node);
        Interlocked.Decrement(ref _waiterCount);
    }

    private sealed class Waiter(long bytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;
    }
}
