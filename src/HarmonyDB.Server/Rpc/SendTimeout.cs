namespace HarmonyDB.Server.Rpc;

/// <summary>
/// Cuts a call off whose caller does not take its answer: the memory of the answer would be taken for as long as the
/// caller likes (S1).
/// </summary>
internal sealed class SendTimeout : IAsyncDisposable
{
    // Of what is sent at once nothing shows that its caller reads, only slowly. So it has time for its size, too.
    private const double SlowestBytesPerSecond = 64 * 1024;

    private readonly TimeSpan _timeout;
    private readonly ITimer _timer;

    /// <param name="timeout">How long the caller may take nothing.</param>
    /// <param name="abort">Cuts the call off.</param>
    /// <param name="bytes">How much is sent at once.</param>
    public SendTimeout(TimeSpan timeout, Action abort, long bytes = 0)
    {
        _timeout = timeout;
        _timer = TimeProvider.System.CreateTimer(
            _ => abort(), null, timeout + TimeFor(bytes), Timeout.InfiniteTimeSpan);
    }

    /// <summary>The caller has taken something.</summary>
    /// <param name="bytes">How much is sent at once now.</param>
    public void Restart(long bytes) => _timer.Change(_timeout + TimeFor(bytes), Timeout.InfiniteTimeSpan);

    /// <summary>Ends the timeout.</summary>
    /// <returns>Once the call is not cut off any more: what it ran on may serve another one then.</returns>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    /// <summary>How much longer a caller may take for what is sent at once.</summary>
    public static TimeSpan TimeFor(long bytes) => TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond);
}
