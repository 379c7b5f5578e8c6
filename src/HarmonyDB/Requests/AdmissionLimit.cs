using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>
/// Bounds the number and size of requests in a queue that has no bound of its own, such as a mailbox.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="maxRequests">The most requests.</param>
/// <param name="maxBytes">The most bytes of commands. A single command always fits.</param>
internal sealed class AdmissionLimit(int maxRequests, long maxBytes = long.MaxValue)
{
    private int _requests;
    private long _bytes;

    /// <summary>Counts a request.</summary>
    /// <exception cref="TooManyRequestsException">The queue is full; the request is not counted.</exception>
    public void Enter(long bytes = 0)
    {
        int requests = Interlocked.Increment(ref _requests);
        long held = Interlocked.Add(ref _bytes, bytes);
        if (requests > maxRequests)
        {
            Leave(bytes);
            throw new TooManyRequestsException(
                $"{maxRequests} requests are waiting on this node already (harmony.limits.max-pending-requests).");
        }

        if (bytes > 0 && held > maxBytes && held > bytes)
        {
            Leave(bytes);
            throw new TooManyRequestsException(
                $"{held - bytes} bytes of requests are waiting on this node already "
                + "(harmony.limits.max-pending-bytes).");
        }
    }

    /// <summary>Stops counting a request.</summary>
    public void Leave(long bytes = 0)
    {
        Interlocked.Decrement(ref _requests);
        Interlocked.Add(ref _bytes, -bytes);
    }

    /// <summary>Replaces the counts. No other thread may enter or leave meanwhile.</summary>
    public void Reset(int requests, long bytes) => (_requests, _bytes) = (requests, bytes);
}
