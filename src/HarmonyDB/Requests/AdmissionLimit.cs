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
    private readonly string _tooMany =
        $"{maxRequests} requests are waiting on this node already (harmony.limits.max-pending-requests).";

    private int _requests;
    private long _bytes;

    /// <summary>The room beyond a limit in bytes, for small writes and the batches of other nodes.</summary>
    public static long ReserveOf(long maxBytes) => maxBytes / 16;

    /// <summary>Why a request would be rejected now; null if it fits.</summary>
    public TooManyRequestsException? Check(long bytes) =>
        Rejection(Volatile.Read(ref _requests), Volatile.Read(ref _bytes), bytes);

    /// <summary>Counts a request.</summary>
    /// <exception cref="TooManyRequestsException">The queue is full; the request is not counted.</exception>
    public void Enter(long bytes = 0)
    {
        int requests = Interlocked.Increment(ref _requests) - 1;
        if (Rejection(requests, Interlocked.Add(ref _bytes, bytes) - bytes, bytes) is { } rejection)
        {
            Leave(bytes);
            throw rejection;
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

    private TooManyRequestsException? Rejection(int requests, long held, long bytes)
    {
        if (requests >= maxRequests)
        {
            return new(_tooMany);
        }

        long reserve = bytes < WriteAdmission.LargeBytes ? ReserveOf(maxBytes) : 0;
        return bytes > 0 && held > 0 && held + bytes - reserve > maxBytes
            ? new($"{held} bytes of requests are waiting on this node already (harmony.limits.max-pending-bytes).")
            : null;
    }
}
