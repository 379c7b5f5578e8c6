using System.Runtime.CompilerServices;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>Sends a call to the node that responded last, and to the next one if that is unavailable.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="transport">The connections.</param>
/// <param name="endpoints">The nodes.</param>
/// <param name="session">The session of the writes; null for none.</param>
/// <param name="requestTimeout">The client's timeout, of which a call may have used a part.</param>
/// <param name="current">The node's index. All clients over the same connections share it.</param>
internal sealed class Failover(
    GrpcTransport transport,
    IReadOnlyList<Uri> endpoints,
    WriteSession? session,
    TimeSpan requestTimeout,
    StrongBox<int> current)
{
    /// <summary>The index of the node that responded last, or of the one to be asked next.</summary>
    public int Current => Volatile.Read(ref current.Value);

    /// <summary>The same nodes for a client with another timeout.</summary>
    public Failover WithTimeout(TimeSpan timeout) => new(transport, endpoints, session, timeout, current);

    /// <summary>Tries each node once, and again for as long as one reports no leader.</summary>
    public async Task<TResponse> OnAnyNodeAsync<TResponse>(
        Func<Uri, CallDeadline, Task<TResponse>> call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = new CallDeadline(timeout, cancellationToken);
        var first = Volatile.Read(ref current.Value);
        var isWithoutLeader = false;
        for (var attempt = 0; ; attempt++)
        {
            var index = (first + attempt) % endpoints.Count;
            int address = transport.AddressOf(endpoints[index]);
            try
            {
                var response = await call(endpoints[index], deadline).ConfigureAwait(false);
                Volatile.Write(ref current.Value, index);
                return response;
            }
            catch (EtcdException exception)
                when (exception.StatusCode is GrpcStatusCode.Unavailable or GrpcStatusCode.DeadlineExceeded)
            {
                // Whatever becomes of this call, the next one should not start with the node that failed.
                Volatile.Write(ref current.Value, (index + 1) % endpoints.Count);
                transport.Leave(endpoints[index], address);
                isWithoutLeader |= exception.IsWithoutLeader;

                // Wait out an election by trying all nodes in rounds. A call that the deadline interrupts has an
                // unknown outcome, so no attempt starts shortly before the deadline.
                int round = transport.AttemptsToTryAll(endpoints);
                var isTurnOver = (attempt + 1) % round == 0;
                if (!CanFailOver(exception) || deadline.IsOver || (isTurnOver && !isWithoutLeader)
                    || (isWithoutLeader && deadline.Remaining < requestTimeout / 10))
                {
                    throw;
                }

                if (isTurnOver)
                {
                    isWithoutLeader = false;
                    TimeSpan pause = HarmonyDB.Client.Backoff.After(1 + (attempt / round));
                    long ticks = Math.Clamp(deadline.Remaining.Ticks / 2, 0, pause.Ticks);
                    await Task.Delay(TimeSpan.FromTicks(ticks), cancellationToken).ConfigureAwait(false);
                }
            }
            catch (ObjectDisposedException exception) when (attempt > 0)
            {
                // Between two attempts: this call was in progress, too.
                throw CallFailure.Disposed(exception).ToException(endpoints[index]);
            }
        }
    }

    /// <summary>Repeats a write of the session, also after it was sent, and while no node can be reached.</summary>
    public async Task<TResponse> RepeatAsync<TResponse>(
        SessionWrite write,
        Func<Uri, CallDeadline, Task<TResponse>> send,
        Func<Func<Uri, CallDeadline, Task<TResponse>>> plainAttempts,
        TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        using var whole = new CallDeadline(timeout, cancellationToken);
        int index = Volatile.Read(ref current.Value);
        for (int attempt = 1; ; attempt++)
        {
            int address = transport.AddressOf(endpoints[index]);
            try
            {
                // A node that hangs must leave time for another.
                TimeSpan time = write.IsLarge ? whole.Remaining : Shorter(whole.Remaining, requestTimeout / 2);
                using var deadline = new CallDeadline(time, cancellationToken);
                TResponse response = await send(endpoints[index], deadline).ConfigureAwait(false);
                Volatile.Write(ref current.Value, index);
                return response;
            }
            catch (EtcdException failure)
            {
                bool canRepeat = write.CanRepeatAfter(failure);
                if (write.NeedsPlainWrite(failure))
                {
                    session!.Suspend();
                    return await OnAnyNodeAsync(plainAttempts(), whole.Remaining, cancellationToken)
                        .ConfigureAwait(false);
                }

                if (!canRepeat)
                {
                    throw write.FailureAfter(failure);
                }

                transport.Leave(endpoints[index], address);
                index = (index + 1) % endpoints.Count;
                Volatile.Write(ref current.Value, index);
                if (whole.Remaining < requestTimeout / 10)
                {
                    throw write.FailureAfter(failure);
                }
            }
            catch (ObjectDisposedException disposed)
            {
                throw write.FailureAfter(CallFailure.Disposed(disposed).ToException(endpoints[index]));
            }

            int round = transport.AttemptsToTryAll(endpoints);
            if (attempt % round == 0)
            {
                TimeSpan pause = HarmonyDB.Client.Backoff.After(attempt / round);
                await transport.PauseAsync(Shorter(pause, whole.Remaining / 2), cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;
    }

    /// <summary>
    /// A write that may have taken effect is never resent: the caller must learn that the outcome is unknown.
    /// </summary>
    private static bool CanFailOver(EtcdException exception) =>
        exception.StatusCode == GrpcStatusCode.Unavailable && !exception.MayHaveHappened;
}
