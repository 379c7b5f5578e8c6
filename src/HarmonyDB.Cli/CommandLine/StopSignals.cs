namespace HarmonyDB.Cli.CommandLine;

/// <summary>
/// What signals to stop do: the first one asks the command to stop, a later one is left to the system, which ends the
/// process. Some send the same request twice, to the process and to its group, as <c>timeout</c> does: what comes with
/// the first one belongs to it.
/// </summary>
internal sealed class StopSignals(TimeProvider time) : IDisposable
{
    /// <summary>Longer than between two signals of one request, shorter than between two of a person's.</summary>
    public static readonly TimeSpan SameRequest = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopping = new();
    private long _first;

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Takes a signal, on any thread.</summary>
    /// <returns>Whether the command goes on to its own end; otherwise the process is to end now.</returns>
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
