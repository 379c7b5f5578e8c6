namespace HarmonyDB.Server.Services;

/// <summary>Tracks whether a stream's caller is reading, and disconnects it if its memory is needed.</summary>
internal sealed class StreamCaller : IAsyncDisposable
{
    private readonly ITimer _end;
    private long _lastTaken;

    /// <param name="abort">Aborts the stream.</param>
    public StreamCaller(Action abort)
    {
        _end = TimeProvider.System.CreateTimer(_ => abort(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// When it last read something, or first had something to read: a <see cref="TimeProvider.GetTimestamp"/>.
    /// </summary>
    public long LastTaken => Volatile.Read(ref _lastTaken);

    /// <summary>It has read everything that was sent.</summary>
    public void Take() => Volatile.Write(ref _lastTaken, TimeProvider.System.GetTimestamp());

    /// <summary>Whether <see cref="CutOff"/> was called.</summary>
    public bool IsCutOff { get; private set; }

    /// <summary>Aborts the stream, on another thread.</summary>
    /// <param name="patience">How long it may take to end by itself.</param>
    public void CutOff(TimeSpan patience)
    {
        IsCutOff = true;
        _end.Change(patience, Timeout.InfiniteTimeSpan);
    }

    /// <returns>Completes once the stream can no longer be aborted, so that it may serve another call.</returns>
    public ValueTask DisposeAsync() => _end.DisposeAsync();
}
