namespace HarmonyDB.Server.Rpc;

/// <summary>
/// Aborts a call whose caller does not read its response, which would otherwise hold the response's memory indefinitely
/// (S1).
/// </summary>
internal sealed class SendTimeout : IAsyncDisposable
{
    // A single large write shows no progress while its caller reads slowly, so the timeout grows with its size.
    private const double SlowestBytesPerSecond = 64 * 1024;

    private readonly TimeSpan _timeout;
    private readonly ITimer _timer;

    /// <param name="timeout">How long the caller may read nothing.</param>
    /// <param name="abort">Aborts the call.</param>
    /// <param name="bytes">How much is sent at once.</param>
    public SendTimeout(TimeSpan timeout, Action abort, long bytes = 0)
    {
        _timeout = timeout;
        _timer = TimeProvider.System.CreateTimer(
            _ => abort(), null, timeout + TimeFor(bytes), Timeout.InfiniteTimeSpan);
    }

    /// <summary>The caller has read something.</summary>
    /// <param name="bytes">How much is sent at once now.</param>
    public void Restart(long bytes) => _timer.Change(_timeout + TimeFor(bytes), Timeout.InfiniteTimeSpan);

    /// <summary>Ends the timeout.</summary>
    /// <returns>Completes once the call can no longer be aborted, so that its stream may serve another call.</returns>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    /// <summary>The extra time for a single write of this size.</summary>
    public static TimeSpan TimeFor(long bytes) => TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond);
}
