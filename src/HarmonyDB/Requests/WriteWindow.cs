namespace HarmonyDB.Requests;

/// <summary>
/// Bounds a node's writes in flight by what the cluster has lately completed. More would not finish sooner: they would
/// wait in sockets and mailboxes, ahead of heartbeats, where a timeout leaves their outcome unknown.
/// </summary>
/// <remarks>
/// Pure. Its size is the load that completed within the last horizon: two unloaded round trips and 50 ms. So it grows
/// while batches return sooner than that, and shrinks while they take longer.
/// </remarks>
/// <param name="maxSize">Its largest size.</param>
internal sealed class WriteWindow(long maxSize)
{
    /// <summary>Its size after an idle time.</summary>
    public const int MinSize = 1 << 20;

    // Bulk work always gets one part in this many, and otherwise what the ordinary writes leave.
    private const int BulkShare = 4;

    private static readonly TimeSpan QueueingTime = TimeSpan.FromMilliseconds(50);

    private readonly Queue<(TimeSpan At, long Load)> _completions = new();
    private long _completed;
    private WriteLoad _inFlight;
    private TimeSpan _unloadedRoundTrip;

    /// <summary>
    /// Whether a batch that is sent now measures the unloaded round trip. In a larger window it could share its flush
    /// with many later ones.
    /// </summary>
    public bool IsUnloaded => _inFlight.Total == 0 && _completed < 2 * MinSize;

    /// <summary>Whether a lane may send another batch.</summary>
    public bool Admits(WriteLane lane, TimeSpan now)
    {
        while (_completions.TryPeek(out (TimeSpan At, long Load) oldest)
            && (now - oldest.At > (2 * _unloadedRoundTrip) + QueueingTime || _completed - oldest.Load >= maxSize))
        {
            _completed -= _completions.Dequeue().Load;
        }

        long size = Math.Clamp(_completed, MinSize, maxSize);
        return lane switch
        {
            WriteLane.Ordinary => _inFlight.Ordinary < size,
            WriteLane.Bulk => _inFlight.Total < size || _inFlight.Bulk < size / BulkShare,
            _ => true,
        };
    }

    /// <summary>Counts a batch that is sent.</summary>
    public void Enter(InflightBatch batch) =>
        _inFlight = new(_inFlight.Ordinary + batch.Load.Ordinary, _inFlight.Bulk + batch.Load.Bulk);

    /// <summary>Stops counting a batch that has ended or is presumed lost. A second call does nothing.</summary>
    public void Leave(InflightBatch batch)
    {
        _inFlight = new(_inFlight.Ordinary - batch.Load.Ordinary, _inFlight.Bulk - batch.Load.Bulk);
        batch.Load = default;
    }

    /// <summary>Learns from a batch that was applied, before it leaves.</summary>
    public void Applied(InflightBatch batch, TimeSpan now)
    {
        if (batch.IsUnloaded || now - batch.SentAt < _unloadedRoundTrip)
        {
            _unloadedRoundTrip = now - batch.SentAt;
        }

        _completions.Enqueue((now, batch.Load.Total));
        _completed += batch.Load.Total;
    }
}

/// <summary>The cost of writes, by lane. It counts bytes and calls together, and so bounds both.</summary>
internal readonly record struct WriteLoad(long Ordinary, long Bulk)
{
    // A command costs the cluster about as much as this many more bytes.
    private const int BytesPerCommand = 512;

    public long Total => Ordinary + Bulk;

    public WriteLoad With(PendingCommand command) => command.Lane switch
    {
        WriteLane.Ordinary => new(Ordinary + command.Bytes + BytesPerCommand, Bulk),
        WriteLane.Bulk => new(Ordinary, Bulk + command.Bytes + BytesPerCommand),
        _ => this,
    };
}
