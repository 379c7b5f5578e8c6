namespace HarmonyDB.Collections;

/// <summary>
/// Holds prefetched items until their consumer is ready. Their claims were made longer for this wait. When that extra
/// time is over, the items are given back to the queue, even if the consumer is still busy.
/// </summary>
internal sealed class PrefetchBuffer : IAsyncDisposable
{
    private readonly QueueStore _store;
    private readonly Queue<Claim> _waiting;
    private readonly long _expires;
    private readonly ITimer? _timer;
    private Task? _released;

    /// <param name="store">The queue.</param>
    /// <param name="claims">The prefetched claims of one round.</param>
    /// <param name="claimFor">The time that a claim must have left when it is taken.</param>
    public PrefetchBuffer(QueueStore store, List<Claim> claims, TimeSpan claimFor)
    {
        _store = store;
        _waiting = new Queue<Claim>(claims);
        if (claims.Count > 0)
        {
            _expires = claims[^1].Until - claimFor.Ticks;
            var left = TimeSpan.FromTicks(Math.Clamp(_expires - store.Now, 0, QueueLimits.MaxBufferTime.Ticks));
            _timer = store.Runner.Time.CreateTimer(state => _ = ReleaseAsync(), null, left, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>The next claim; null if there is none, or if the rest have waited too long.</summary>
    public Claim? Take()
    {
        lock (_waiting)
        {
            return _waiting.Count > 0 && _released is null && _store.Now <= _expires ? _waiting.Dequeue() : null;
        }
    }

    public ValueTask DisposeAsync()
    {
        _timer?.Dispose();
        return new ValueTask(ReleaseAsync());
    }

    private Task ReleaseAsync()
    {
        lock (_waiting)
        {
            return _released ??= _store.ReleaseAsync(_waiting);
        }
    }
}
