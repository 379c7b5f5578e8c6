using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>Makes remote calls, and repeats on another member those that certainly had no effect.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="actor">The node's <see cref="RemoteClientActor"/>.</param>
/// <param name="timeout">How long a call may wait for its first or its next response.</param>
/// <param name="stopped">Cancelled when that actor has stopped.</param>
internal sealed class RemoteCaller(IActorRef actor, TimeSpan timeout, CancellationToken stopped)
{
    // An attempt with less time would only replace the cause of the failure by a timeout.
    private static readonly TimeSpan MinAttemptTime = TimeSpan.FromMilliseconds(20);
    private static long _lastCallId;

    /// <summary>Whether the calls are for network clients, which a node without data cannot identify.</summary>
    public bool IsAnonymous { get; init; }

    /// <summary>Makes a call that has one response.</summary>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        RemoteMethod<TRequest, TResponse> method, TRequest request, CancellationToken cancellationToken)
    {
        byte[] encoded = RemoteMethod.Encode(request);
        return await StreamAsync(method, () => encoded, null, cancellationToken)
            .LastAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Makes a call that has any number of responses.</summary>
    /// <param name="method">The operation.</param>
    /// <param name="request">Encodes the request of each attempt, which continues after the responses so far.</param>
    /// <param name="subscription">Set for a call that has no end: once it has begun, it outlasts any outage.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<TResponse> StreamAsync<TRequest, TResponse>(
        RemoteMethod<TRequest, TResponse> method,
        Func<byte[]> request,
        WatchProgress? subscription,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopped);
        (long? failingSince, bool hasBegun) = (Stopwatch.GetTimestamp(), false);
        int failures = 0;
        while (true)
        {
            TimeSpan pause;
            IAsyncEnumerator<TResponse> attempt =
                AttemptAsync(method, request(), Left(), subscription, end.Token).GetAsyncEnumerator(end.Token);
            await using var _ = attempt.ConfigureAwait(false);
            while (true)
            {
                try
                {
                    if (!await attempt.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    throw method.IsIdempotent
                        ? new NodeStoppedException("The node has stopped.")
                        : new OutcomeUnknownException(
                            "The node has stopped: the request may or may not have happened.");
                }
                catch (HarmonyException e) when (Repeats(e) && Left() > 2 * MinAttemptTime)
                {
                    failingSince ??= Stopwatch.GetTimestamp();
                    pause = TimeSpan.FromTicks(Math.Clamp(Left().Ticks / 2, 0, Backoff.After(++failures).Ticks));
                    break;
                }

                (failingSince, failures, hasBegun) = (null, 0, true);
                yield return attempt.Current;
            }

            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
        }

        // As on a member, the caller handles overload until the call has begun. Another member may have a leader.
        bool Repeats(HarmonyException failure) => hasBegun ? failure.IsTransient : failure is RequestTimeoutException;

        TimeSpan Left() => failingSince is { } since && !(hasBegun && subscription is not null)
            ? timeout - Stopwatch.GetElapsedTime(since)
            : timeout;
    }

    private async IAsyncEnumerable<TResponse> AttemptAsync<TRequest, TResponse>(
        RemoteMethod<TRequest, TResponse> method,
        byte[] request,
        TimeSpan left,
        WatchProgress? progress,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        ulong id = (ulong)Interlocked.Increment(ref _lastCallId);
        var call = new RemoteCall(method, new ClientFrame
        {
            Call = id,
            Method = method.Name,
            IsAnonymous = IsAnonymous,
            IsBinary = true,
            Request = UnsafeByteOperations.UnsafeWrap(request),
            TimeoutMilliseconds = (uint)Math.Max(1, left.TotalMilliseconds),
        });
        actor.Tell(call);
        progress?.Requested += RequestProgress;
        var frame = new MemberFrame();
        try
        {
            ResponsePieces response = default;
            for (int pieces = 1; ; pieces++)
            {
                frame = await call.ReadAsync(cancellationToken).ConfigureAwait(false);
                if (frame.EndsCall)
                {
                    break;
                }

                if (pieces % (FrameBatch.Window / 2) == 0)
                {
                    actor.Tell(new ContinueCall(new ClientFrame { Call = id, Credit = FrameBatch.Window / 2 }));
                }

                if (frame.EndsResponse)
                {
                    yield return
                        RemoteMethod.Decode<TResponse>(response.End(frame.Piece.Memory), call.Opening.IsBinary);
                }
                else
                {
                    response.Add(frame.Piece.Memory);
                }
            }
        }
        finally
        {
            progress?.Requested -= RequestProgress;
            if (!frame.EndsCall)
            {
                call.Close();
                actor.Tell(new ContinueCall(new ClientFrame { Call = id, Cancels = true }));
            }
        }

        if (frame.Failure is { } failure)
        {
            throw RemoteFailures.FromWire(failure, method.IsIdempotent);
        }

        void RequestProgress() => actor.Tell(new ContinueCall(new ClientFrame { Call = id, RequestsProgress = true }));
    }
}
