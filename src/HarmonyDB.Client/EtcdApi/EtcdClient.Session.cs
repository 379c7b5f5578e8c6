namespace HarmonyDB.Server.Client;

public sealed partial class EtcdClient
{
    // Unlike other calls, a write of the session is repeated after it was sent, and while no node can be reached.
    private async Task<TResponse> RepeatAsync<TResponse>(
        SessionWrite write,
        Func<Uri, CallDeadline, Task<TResponse>> send,
        Func<Func<Uri, CallDeadline, Task<TResponse>>> plainAttempts,
        TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        using var whole = new CallDeadline(timeout, cancellationToken);
        int index = Volatile.Read(ref _current.Value);
        for (int attempt = 1; ; attempt++)
        {
            int address = _transport.AddressOf(Endpoints[index]);
            try
            {
                // A node that hangs must leave time for another.
                TimeSpan time = write.IsLarge ? whole.Remaining : Shorter(whole.Remaining, _timeout / 2);
                using var deadline = new CallDeadline(time, cancellationToken);
                TResponse response = await send(Endpoints[index], deadline).ConfigureAwait(false);
                Volatile.Write(ref _current.Value, index);
                return response;
            }
            catch (EtcdException failure)
            {
                bool canRepeat = write.CanRepeatAfter(failure);
                if (write.NeedsPlainWrite(failure))
                {
                    _session!.Suspend();
                    return await OnAnyNodeAsync(plainAttempts(), whole.Remaining, cancellationToken)
                        .ConfigureAwait(false);
                }

                if (!canRepeat)
                {
                    throw write.FailureAfter(failure);
                }

                _transport.Leave(Endpoints[index], address);
                index = (index + 1) % Endpoints.Count;
                Volatile.Write(ref _current.Value, index);
                if (whole.Remaining < _timeout / 10)
                {
                    throw write.FailureAfter(failure);
                }
            }
            catch (ObjectDisposedException disposed)
            {
                throw write.FailureAfter(CallFailure.Disposed(disposed).ToException(Endpoints[index]));
            }

            int round = _transport.AttemptsToTryAll(Endpoints);
            if (attempt % round == 0)
            {
                TimeSpan pause = HarmonyDB.Client.Backoff.After(attempt / round);
                await _transport.PauseAsync(Shorter(pause, whole.Remaining / 2), cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;
    }
}
