namespace HarmonyDB.Client;

/// <summary>Requests in the order of their places. Pure.</summary>
internal sealed class WaitingLine<T>
    where T : PermitRequest
{
    // A review visits every request. With this pause for each, a long line takes a small part of one thread.
    private static readonly TimeSpan ReviewPause = TimeSpan.FromMicroseconds(4);

    private readonly PriorityQueue<T, (long, long)> _requests = new();
    private TimeSpan _nextReview;

    public int Count => _requests.Count;

    public long Weight { get; private set; }

    public T? First => _requests.TryPeek(out T? first, out _) ? first : null;

    /// <summary>When a full window held it back; null if it has been empty since.</summary>
    public TimeSpan? HeldSince { get; set; }

    /// <summary>Adds a new request, or puts one back in its place.</summary>
    public void Add(T request)
    {
        Weight += request.Weight;
        _requests.Enqueue(request, request.Place);
    }

    public T TakeFirst()
    {
        T first = _requests.Dequeue();
        Weight -= first.Weight;
        HeldSince = Count == 0 ? null : HeldSince;
        return first;
    }

    public T[] TakeAll() => [.. Enumerable.Range(0, Count).Select(_ => TakeFirst())];

    /// <summary>Takes out the requests that are over: at the front at once, and the others at a review.</summary>
    public List<T> TakeExpired(TimeSpan now, Func<T, bool> isOver)
    {
        List<T> expired = [];
        while (First is { } first && isOver(first))
        {
            expired.Add(TakeFirst());
        }

        if (now >= _nextReview)
        {
            _nextReview = now + (Count * ReviewPause);
            if (_requests.UnorderedItems.Any(item => isOver(item.Element)))
            {
                ILookup<bool, T> requests = _requests.UnorderedItems.Select(item => item.Element).ToLookup(isOver);
                _requests.Clear();
                _requests.EnqueueRange(requests[false].Select(request => (request, request.Place)));
                Weight -= requests[true].Sum(request => request.Weight);
                expired.AddRange(requests[true]);
            }
        }

        return expired;
    }
}
