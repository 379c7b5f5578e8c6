namespace HarmonyDB.Server.Services;

/// <summary>The caller of a stream: whether it reads, and its end if it has to make room for others.</summary>
internal sealed class StreamCaller : IAsyncDisposable
{
    private readonly ITimer _end;
    private long _lastTaken;

    /// <param name="abort">Cuts the stream off.</param>
    public StreamCaller(Action abort)
    {
        _end = TimeProvider.System.CreateTimer(_ => abort(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// When it took something last, or was to begin with it: a <see cref="TimeProvider.GetTimestamp"/>.
    /// </summary>
    public long LastTaken => Volatile.Read(ref _lastTaken);

    /// <summary>It has taken all that was sent.</summary>
    public void Take() => Volatile.Write(ref _lastTaken, TimeProvider.System.GetTimestamp());

    /// <summary>Whether <see cref="CutOff"/> was called.</summary>
    public bool IsCutOff { get; private set; }

    /// <summary>Cuts the stream off, on another thread.</summary>
    /// <param name="patience">How long it may take to end by itself.</param>
    public void CutOff(TimeSpan patience)
    {
        IsCutOff = true;
        _end.Change(patience, Timeout.InfiniteTimeSpan);
    }

    /// <returns>Once the stream is not cut off any more: what it ran on may serve another call then.</returns>
    public ValueTask DisposeAsync() => _end.DisposeAsync();
}
