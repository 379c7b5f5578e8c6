using System.Threading.Channels;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Reads a live query a few pages ahead, and gives one consumer the events that are ready.</summary>
internal sealed class EventFeed : IAsyncDisposable
{
    private const int MaxPagesAhead = 8;
    private const int MaxBatchBytes = 4 << 20;

    private readonly Channel<IReadOnlyList<StoredEvent>> _pages =
        Channel.CreateBounded<IReadOnlyList<StoredEvent>>(MaxPagesAhead);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<StoredEvent> _ready = [];
    private readonly Task _reading;
    private long _readyBytes;
    private long _missedPosition;

    public EventFeed(ProjectionEvents events, long after) => _reading = Task.Run(() => ReadAsync(events, after));

    /// <summary>The position of the newest event that was deleted before it was read; 0 for none.</summary>
    public long MissedPosition => Volatile.Read(ref _missedPosition);

    /// <summary>Waits for events, but never for more of them. The result is empty if only events were missed.</summary>
    /// <exception cref="HarmonyException">The query has failed.</exception>
    public async ValueTask<IReadOnlyList<StoredEvent>> PeekAsync(int limit, CancellationToken cancellationToken)
    {
        if (_ready.Count == 0)
        {
            await _pages.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false);
        }

        while (_ready.Count < limit && _readyBytes < MaxBatchBytes && _pages.Reader.TryRead(out var page))
        {
            _ready.AddRange(page);
            _readyBytes += page.Sum(stored => (long)stored.Data.Length);
        }

        int count = 0;
        for (long inflated = 0; count < Math.Min(limit, _ready.Count) && inflated < MaxBatchBytes; count++)
        {
            inflated += StoredPayload.InflatedLength(_ready[count].Data.Span) ?? 0;
        }

        return _ready[..count];
    }

    /// <summary>Removes the first events.</summary>
    public void Advance(int count)
    {
        _readyBytes -= _ready.Take(count).Sum(stored => (long)stored.Data.Length);
        _ready.RemoveRange(0, count);
    }

    /// <summary>Ends the query.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
        _stop.Dispose();
    }

    // The empty page wakes the consumer. If there is no capacity for it, the consumer is not waiting.
    private void NoteMissed(long position)
    {
        while (MissedPosition is var known && position > known)
        {
            Interlocked.CompareExchange(ref _missedPosition, position, known);
            _pages.Writer.TryWrite([]);
        }
    }

    private async Task ReadAsync(ProjectionEvents events, long after)
    {
        try
        {
            await foreach (IReadOnlyList<StoredEvent> page in
                events.FollowAsync(after, NoteMissed, _stop.Token).ConfigureAwait(false))
            {
                await _pages.Writer.WriteAsync(page, _stop.Token).ConfigureAwait(false);
            }

            _pages.Writer.Complete(new InvalidOperationException($"No event can follow position {after}."));
        }
        catch (Exception e)
        {
            _pages.Writer.Complete(e);
        }
    }
}
