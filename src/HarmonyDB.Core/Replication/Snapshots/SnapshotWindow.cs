namespace HarmonyDB.Replication;

/// <summary>
/// The chunks of one outgoing snapshot that are in memory, and which of them may be sent. After a loss it goes back to
/// where the receiver is. Pure.
/// </summary>
/// <remarks>
/// Heartbeats share the connection and wait behind the chunks. So the window is what the link delivers in its shortest
/// round trip plus 100 ms: it fills a long link, and about 100 ms of chunks queue up before a slow one.
/// </remarks>
internal sealed class SnapshotWindow
{
    /// <summary>The length of every chunk but the last: well below any frame size.</summary>
    public const int ChunkBytes = 64 << 10;

    /// <summary>The first window.</summary>
    public const int MinBytes = 256 << 10;

    /// <summary>The largest window: 400 MiB/s with a round trip of 10 ms.</summary>
    public const int MaxBytes = 4 << 20;

    /// <summary>
    /// Acknowledged bytes that are kept. A receiver's crash can cost it a window that was not written yet, and twice
    /// what it writes between two flushes.
    /// </summary>
    public const int RetainedBytes = 13 << 20;

    private static readonly TimeSpan MaxQueueDelay = TimeSpan.FromMilliseconds(100);

    private readonly List<Chunk> _chunks = [];

    // Only chunks that were sent once are timed: an acknowledgement does not say which copy arrived.
    private readonly Queue<TimedChunk> _timed = new();
    private long _firstUnsent;
    private TimeSpan _shortestRoundTrip = TimeSpan.MaxValue;
    private int _windowBytes = MinBytes;
    private int _requestedChunks;
    private long _nextOffset;

    /// <summary>How much the host has read.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>How much the receiver has.</summary>
    public long AcknowledgedBytes { get; private set; }

    /// <summary>Whether the last chunk has been read.</summary>
    public bool HasEnded => _chunks is [.., { IsLast: true }];

    // The last chunk is repeated until the receiver reports the whole snapshot as complete.
    private long FirstUnacknowledged =>
        Math.Min(AcknowledgedBytes - (AcknowledgedBytes % ChunkBytes), HasEnded ? _chunks[^1].Offset : long.MaxValue);

    /// <summary>How many chunks the host should read now; they then count as requested.</summary>
    public int RequestChunks()
    {
        if (_requestedChunks > 0 || HasEnded)
        {
            return 0;
        }

        return _requestedChunks = (int)Math.Max(0, (FirstUnacknowledged + _windowBytes - ReadBytes) / ChunkBytes);
    }

    /// <summary>The host has read the next chunk.</summary>
    public void Add(ReadOnlyMemory<byte> data, bool isLast)
    {
        _requestedChunks--;
        _chunks.Add(new Chunk(ReadBytes, data, isLast));
        ReadBytes += data.Length;
    }

    /// <summary>Takes the next chunk to send, if the window has room for one.</summary>
    public bool TryTakeNext(TimeSpan now, out Chunk chunk)
    {
        long index = _chunks.Count == 0 ? 0 : (_nextOffset - _chunks[0].Offset) / ChunkBytes;
        if (index >= _chunks.Count || _nextOffset + ChunkBytes > FirstUnacknowledged + _windowBytes)
        {
            chunk = default;
            return false;
        }

        chunk = _chunks[(int)index];
        _nextOffset += ChunkBytes;
        if (_nextOffset > _firstUnsent)
        {
            _firstUnsent = _nextOffset;
            _timed.Enqueue(new TimedChunk(_nextOffset, now, _nextOffset - AcknowledgedBytes));
        }

        return true;
    }

    /// <summary>The receiver has this much, and accepts a window of up to so many bytes.</summary>
    public void Acknowledge(long bytes, int receiverWindowBytes, TimeSpan now)
    {
        AcknowledgedBytes = bytes;
        _nextOffset = Math.Max(_nextOffset, FirstUnacknowledged);
        _chunks.RemoveAll(chunk => chunk.Offset + ChunkBytes <= bytes - RetainedBytes);
        _windowBytes = Math.Max(_windowBytes, MinBytes);
        while (_timed.TryPeek(out TimedChunk chunk) && chunk.End <= bytes)
        {
            Resize(_timed.Dequeue(), Math.Clamp(receiverWindowBytes, MinBytes, MaxBytes), now);
        }
    }

    /// <summary>Continues from an offset, which may be below what was acknowledged.</summary>
    /// <returns>False if the chunk there is no longer kept.</returns>
    public bool TryGoBack(long bytes)
    {
        if (_chunks.Count > 0 && bytes < _chunks[0].Offset)
        {
            return false;
        }

        AcknowledgedBytes = bytes;
        _nextOffset = FirstUnacknowledged;
        _timed.Clear();
        return true;
    }

    /// <summary>Nothing was acknowledged in time: repeats the smallest window, or one chunk as a probe.</summary>
    public void Repeat(bool isProbe)
    {
        _nextOffset = FirstUnacknowledged;
        _windowBytes = isProbe ? ChunkBytes : MinBytes;
        _timed.Clear();
        if (isProbe)
        {
            // The receiver may return on another route.
            _shortestRoundTrip = TimeSpan.MaxValue;
        }
    }

    private void Resize(TimedChunk acknowledged, int maxBytes, TimeSpan now)
    {
        TimeSpan roundTrip = now - acknowledged.SentAt;
        _shortestRoundTrip = roundTrip < _shortestRoundTrip ? roundTrip : _shortestRoundTrip;

        // At most doubled in a round trip, since a rate limiter lets a first burst through at full speed.
        double factor = Math.Min(2, (_shortestRoundTrip + MaxQueueDelay) / roundTrip);
        int fitting = (int)Math.Clamp(factor * acknowledged.InFlightBytes, MinBytes, maxBytes);
        _windowBytes = factor >= 1 ? Math.Max(_windowBytes, fitting) : Math.Min(_windowBytes, fitting);
    }

    /// <summary>A piece of the stream.</summary>
    public readonly record struct Chunk(long Offset, ReadOnlyMemory<byte> Data, bool IsLast);

    private readonly record struct TimedChunk(long End, TimeSpan SentAt, long InFlightBytes);
}
