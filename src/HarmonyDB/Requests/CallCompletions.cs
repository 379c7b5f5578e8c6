using System.Collections.Concurrent;

namespace HarmonyDB.Requests;

/// <summary>What <see cref="CallCompletions"/> runs.</summary>
internal interface IContinuation
{
    void Resume(object? outcome);
}

/// <summary>
/// Resumes callers on the thread pool, in the order of their responses and many with one work item. A caller that
/// blocks delays only itself, because another work item is queued for the rest before it runs.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class CallCompletions : IThreadPoolWorkItem
{
    private const int MinCallsPerWorkItem = 64;

    private readonly ConcurrentQueue<(IContinuation Call, object? Outcome)> _completed = new();
    private int _isQueued;

    /// <summary>Resumes a caller soon.</summary>
    public void Add(IContinuation call, object? outcome)
    {
        _completed.Enqueue((call, outcome));
        QueueWorkItem();
    }

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute()
    {
        // A full fence: a call that is added from here on queues another work item.
        Interlocked.Exchange(ref _isQueued, 0);

        // Take all that is there: under load the next work item waits behind everything else in the pool.
        for (int left = Math.Max(MinCallsPerWorkItem, _completed.Count); left > 0; left--)
        {
            if (!_completed.TryDequeue(out (IContinuation Call, object? Outcome) next))
            {
                return;
            }

            if (!_completed.IsEmpty)
            {
                QueueWorkItem();
            }

            next.Call.Resume(next.Outcome);
        }
    }

    private void QueueWorkItem()
    {
        if (Interlocked.CompareExchange(ref _isQueued, 1, 0) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }
}
