using System.Diagnostics;

namespace HarmonyDB.Client;

/// <summary>Counts the transient failures in a row of one request, and limits how long they may last.</summary>
/// <remarks>Not thread-safe.</remarks>
/// <param name="limit">Counted from the first failure in a row; null for a request that waits out any outage.</param>
internal sealed class WaitLimit(TimeSpan? limit)
{
    private int _failures;
    private long _firstFailure;

    /// <summary>Whether the request may be tried again.</summary>
    public bool HasTime => limit is null || _failures == 0 || Stopwatch.GetElapsedTime(_firstFailure) < limit;

    /// <summary>Counts a failure, and returns the pause before the next attempt.</summary>
    public TimeSpan NextPause(Random? random = null)
    {
        _firstFailure = _failures == 0 ? Stopwatch.GetTimestamp() : _firstFailure;
        return Backoff.Draw(++_failures, random ?? Random.Shared);
    }

    /// <summary>Notes that the request has made progress.</summary>
    public void Reset() => _failures = 0;
}
