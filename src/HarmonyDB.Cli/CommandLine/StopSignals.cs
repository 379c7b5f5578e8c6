namespace HarmonyDB.Cli.CommandLine;

/// <summary>
/// Handles stop signals. The first asks the command to stop; a later one is left to the OS, which ends the process.
/// Some programs, such as <c>timeout</c>, signal both the process and its group, so a signal that arrives together with
/// the first counts as the same.
/// </summary>
internal sealed class StopSignals(TimeProvider time) : IDisposable
{
    /// <summary>Longer than between two signals of one request, shorter than between two of a person's.</summary>
    public static readonly TimeSpan SameRequest = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopping = new();
    private long _first;

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Handles a signal, on any thread.</summary>
    /// <returns>Whether the command continues to its own end; otherwise the process ends now.</returns>
    public bool Take()
    {
        if (_stopping.IsCancellationRequested)
        {
            return time.GetElapsedTime(Volatile.Read(ref _first)) < SameRequest;
        }

        Volatile.Write(ref _first, time.GetTimestamp());
        _stopping.Cancel();
        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _stopping.Dispose();
}
