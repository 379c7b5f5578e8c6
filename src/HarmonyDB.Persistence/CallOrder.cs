namespace HarmonyDB.Persistence;

/// <summary>
/// Orders the calls for each persistence id. It holds only ids that have a call in progress. Thread-safe.
/// </summary>
internal sealed class CallOrder
{
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);

    /// <summary>Queues a call. It may run after <see cref="Turn.Earlier"/>, and must dispose its turn.</summary>
    public Turn Enter(string id)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_last)
        {
            Task earlier = _last.GetValueOrDefault(id, Task.CompletedTask);
            _last[id] = ended.Task;
            return new Turn(this, id, earlier, ended);
        }
    }

    /// <summary>Completes when the calls that are queued now have ended. It never fails.</summary>
    public Task IdleAsync()
    {
        lock (_last)
        {
            return Task.WhenAll(_last.Values);
        }
    }

    private void Leave(string id, TaskCompletionSource ended)
    {
        lock (_last)
        {
            if (_last[id] == ended.Task)
            {
                _last.Remove(id);
            }
        }

        ended.SetResult();
    }

    /// <summary>One call's position in the queue of its id.</summary>
    internal readonly struct Turn(CallOrder order, string id, Task earlier, TaskCompletionSource ended) : IDisposable
    {
        /// <summary>Completes when all earlier calls have ended. It never fails.</summary>
        public Task Earlier => earlier;

        /// <summary>Lets the next call run, once the earlier ones have ended too.</summary>
        public void Dispose()
        {
            if (earlier.IsCompleted)
            {
                order.Leave(id, ended);
            }
            else
            {
                _ = LeaveLaterAsync();
            }
        }

        private async Task LeaveLaterAsync()
        {
            await earlier.ConfigureAwait(false);
            order.Leave(id, ended);
        }
    }
}
