namespace HarmonyDB.Client;

/// <summary>
/// A semaphore that counts bytes, and serves its waiters in order. It admits work of any size while it is not full.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ByteSemaphore(long capacity)
{
    private readonly LinkedList<(long Bytes, TaskCompletionSource Admitted)> _waiters = new();
    private long _free = capacity;

    /// <summary>Waits for a permit. Disposing it returns the bytes, once.</summary>
    public async ValueTask<IDisposable> AcquireAsync(long bytes, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        LinkedListNode<(long Bytes, TaskCompletionSource Admitted)> waiter;
        lock (_waiters)
        {
            if (_free > 0)
            {
                _free -= bytes;
                return new Permit(this, bytes);
            }

            waiter = _waiters.AddLast((bytes, new(TaskCreationOptions.RunContinuationsAsynchronously)));
        }

        await waiter.Value.Admitted.Task.WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_waiters)
        {
            if (waiter.List is null)
            {
                return new Permit(this, bytes);
            }

            _waiters.Remove(waiter);
        }

        throw new OperationCanceledException(cancellationToken);
    }

    private void Release(long bytes)
    {
        lock (_waiters)
        {
            _free += bytes;
            while (_free > 0 && _waiters.First is { } first)
            {
                _waiters.RemoveFirst();
                _free -= first.Value.Bytes;
                first.Value.Admitted.SetResult();
            }
        }
    }

    private sealed class Permit(ByteSemaphore owner, long bytes) : IDisposable
    {
        private long _bytes = bytes;

        public void Dispose() => owner.Release(Interlocked.Exchange(ref _bytes, 0));
    }
}
