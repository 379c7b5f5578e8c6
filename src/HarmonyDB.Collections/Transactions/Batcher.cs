namespace HarmonyDB.Collections;

/// <summary>Combines the calls that arrive while a request is in flight into the next request.</summary>
/// <param name="maxBatch">The most calls in one request.</param>
/// <param name="send">Sends a batch, and returns whether each call succeeded.</param>
internal sealed class Batcher<T>(int maxBatch, Func<IReadOnlyList<T>, Task<Func<int, bool>>> send)
{
    private readonly Queue<(T Item, TaskCompletionSource<bool> Done, CancellationToken Token)> _waiting = new();
    private bool _isSending;

    public Task<bool> SubmitAsync(T item, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_waiting)
        {
            _waiting.Enqueue((item, done, cancellationToken));
            if (!_isSending)
            {
                _isSending = true;
                _ = Task.Run(SendAllAsync, CancellationToken.None);
            }
        }

        return done.Task.WaitAsync(cancellationToken);
    }

    private async Task SendAllAsync()
    {
        List<T> items = [];
        List<TaskCompletionSource<bool>> callers = [];
        while (TryTake(items, callers))
        {
            try
            {
                Func<int, bool> succeeded = await send(items).ConfigureAwait(false);
                for (int i = 0; i < callers.Count; i++)
                {
                    callers[i].SetResult(succeeded(i));
                }
            }
            catch (Exception e)
            {
                callers.ForEach(caller => caller.TrySetException(e));
            }

            // Lets the callers that were just released join the next batch.
            await Task.Yield();
        }
    }

    private bool TryTake(List<T> items, List<TaskCompletionSource<bool>> callers)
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
                    callers.Add(call.Done);
                }
            }

            _isSending = items.Count > 0;
            return _isSending;
        }
    }
}
