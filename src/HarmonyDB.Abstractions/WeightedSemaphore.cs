namespace HarmonyDB.Client;

/// <summary>
/// A semaphore whose permits have a weight, such as bytes. While it is not full it admits any weight, in order.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class WeightedSemaphore(long capacity)
{
    private readonly LinkedList<(long Weight, TaskCompletionSource Woken)> _waiters = new();
    private long _free = capacity;

    /// <summary>Returns a permit, unless it is full. Disposing a permit returns its weight, once.</summary>
    public IDisposable? TryAcquire(long weight)
    {
        lock (_waiters)
        {
            if (_free <= 0)
            {
                return null;
            }

            _free -= weight;
            return new Permit(this, weight);
        }
    }

    /// <summary>Waits for a permit.</summary>
    public ValueTask<IDisposable> AcquireAsync(long weight, CancellationToken cancellationToken) =>
        TryAcquireAsync(weight, Timeout.InfiniteTimeSpan, cancellationToken)!;

    /// <summary>Waits for a permit; null after the timeout.</summary>
    public async ValueTask<IDisposable?> TryAcquireAsync(
        long weight, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        LinkedListNode<(long Weight, TaskCompletionSource Woken)> waiter;
        lock (_waiters)
        {
            if (TryAcquire(weight) is { } permit)
            {
                return permit;
            }

            waiter = _waiters.AddLast((weight, new(TaskCreationOptions.RunContinuationsAsynchronously)));
        }

        // Task.WaitAsync would capture a stack trace for each timeout, which costs more than the work that waited.
        TaskCompletionSource woken = waiter.Value.Woken;
        using (timeout == Timeout.InfiniteTimeSpan ? null : new Timer(Wake, woken, timeout, Timeout.InfiniteTimeSpan))
        using (cancellationToken.UnsafeRegister(Wake, woken))
        {
            await woken.Task.ConfigureAwait(false);
        }

        lock (_waiters)
        {
            if (waiter.List is null)
            {
                return new Permit(this, weight);
            }

            _waiters.Remove(waiter);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return null;
    }

    private static void Wake(object? woken) => ((TaskCompletionSource)woken!).TrySetResult();

    private void Release(long weight)
    {
        lock (_waiters)
        {
            _free += weight;
            while (_free > 0 && _waiters.First is { } first)
            {
                _waiters.RemoveFirst();
                _free -= first.Value.Weight;
                Wake(first.Value.Woken);
            }
        }
    }

    private sealed class Permit(WeightedSemaphore owner, long weight) : IDisposable
    {
        private long _weight = weight;

        public void Dispose() => owner.Release(Interlocked.Exchange(ref _weight, 0));
    }
}
