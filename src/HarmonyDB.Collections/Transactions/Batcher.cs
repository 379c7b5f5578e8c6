namespace HarmonyDB.Collections;

/// <summary>Combines the calls that arrive while a request is in flight into the next request.</summary>
/// <param name="scheduler">Runs the sender and the callers.</param>
/// <param name="maxBatch">The most calls in one request.</param>
/// <param name="send">Sends a batch, and returns whether each call succeeded.</param>
internal sealed class Batcher<T>(Scheduler scheduler, int maxBatch, Func<IReadOnlyList<T>, Task<Func<int, bool>>> send)
{
    private readonly Queue<(T Item, Caller Caller, CancellationToken Token)> _waiting = new();
    private bool _isSending;

    public Task<bool> SubmitAsync(T item, CancellationToken cancellationToken)
    {
        var caller = new Caller();
        lock (_waiting)
        {
            _waiting.Enqueue((item, caller, cancellationToken));
            if (!_isSending)
            {
                _isSending = true;
                _ = scheduler.RunAsync(SendAllAsync);
            }
        }

        return caller.Task.WaitAsync(cancellationToken);
    }

    private async Task SendAllAsync()
    {
        List<T> items = [];
        List<Caller> callers = [];
        while (TryTake(items, callers))
        {
            try
            {
                Func<int, bool> succeeded = await send(items).ConfigureAwait(false);
                for (int i = 0; i < callers.Count; i++)
                {
                    callers[i].Succeeded = succeeded(i);
                }
            }
            catch (Exception e)
            {
                callers.ForEach(caller => caller.Error = e);
            }

            // Yield queues this loop behind the callers in the pool's global queue, so they can join the next batch.
            // Asynchronous continuations would go to a local queue, be overtaken, and split the batch in two.
            callers.ForEach(scheduler.Queue);
            await scheduler.Yield();
        }
    }

    private bool TryTake(List<T> items, List<Caller> callers)
    {
        items.Clear();
        callers.Clear();
        lock (_waiting)
        {
            while (items.Count < maxBatch && _waiting.TryDequeue(out var call))
            {
                if (!call.Token.IsCancellationRequested)
                {
                    items.Add(call.Item);
                    callers.Add(call.Caller);
                }
            }

            _isSending = items.Count > 0;
            return _isSending;
        }
    }

    private sealed class Caller : TaskCompletionSource<bool>, IThreadPoolWorkItem
    {
        public bool Succeeded { get; set; }

        public Exception? Error { get; set; }

        public void Execute()
        {
            if (Error is null)
            {
                TrySetResult(Succeeded);
            }
            else
            {
                TrySetException(Error);
            }
        }
    }
}
