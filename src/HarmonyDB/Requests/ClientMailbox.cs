using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>
/// Bounds what callers in this process have sent to ClientActor and it has not taken yet, and what waits until there are actors: a mailbox has no bound of its own, and the
/// actor can refuse only what it gets to. What it has taken is in its own books.
/// </summary>
/// <remarks>Safe for use from any thread; costs two interlocked additions each way.</remarks>
internal sealed class ClientMailbox
{
    private readonly int _requestsMaximum;
    private readonly long _bytesMaximum;
    private int _requests;
    private long _bytes;

    /// <summary>Creates it for an empty mailbox.</summary>
    /// <param name="requestsMaximum">Most requests.</param>
    /// <param name="bytesMaximum">Most bytes of commands; a single one always fits.</param>
    public ClientMailbox(int requestsMaximum, long bytesMaximum)
    {
        _requestsMaximum = requestsMaximum;
        _bytesMaximum = bytesMaximum;
    }

    /// <summary>An empty one with the same bounds.</summary>
    public ClientMailbox CreateAnother() => new(_requestsMaximum, _bytesMaximum);

    /// <summary>A request is about to be sent.</summary>
    /// <param name="bytes">Size of its command; 0 for a read.</param>
    /// <exception cref="TooManyRequestsException">There is no room: it must not be sent.</exception>
    public void Enter(long bytes)
    {
        int requests = Interlocked.Increment(ref _requests);
        long held = Interlocked.Add(ref _bytes, bytes);
        if (requests > _requestsMaximum)
        {
            Leave(bytes);
            throw new TooManyRequestsException($"{_requestsMaximum} requests are waiting on this node already (harmony.limits.max-pending-requests).");
        }

        if (bytes > 0 && held > _bytesMaximum && held > bytes)
        {
            Leave(bytes);
            throw new TooManyRequestsException($"{held - bytes} bytes of requests are waiting on this node already (harmony.limits.max-pending-bytes).");
        }
    }

    /// <summary>ClientActor has taken a request.</summary>
    public void Leave(long bytes)
    {
        Interlocked.Decrement(ref _requests);
        Interlocked.Add(ref _bytes, -bytes);
    }
}
