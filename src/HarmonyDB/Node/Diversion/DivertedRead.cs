using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Dataless;

namespace HarmonyDB.Node;

/// <summary>A linearizable read that found this member's store behind, and tries the other members.</summary>
/// <remarks>
/// If they do not respond soon, it also waits for the store, and takes what comes first. So a read that would have
/// succeeded here does not depend on them.
/// </remarks>
/// <param name="node">The member.</param>
/// <param name="timeout">What is left of the read's time.</param>
internal sealed class DivertedRead(LocalNode node, TimeSpan timeout)
{
    /// <summary>Makes a call that has one response.</summary>
    /// <returns>The response; null if the local store has become recent enough instead.</returns>
    public async Task<TResponse?> CallAsync<TResponse>(
        Func<RemoteCaller, CancellationToken, Task<TResponse>> call, CancellationToken cancellationToken)
        where TResponse : class
    {
        return await StreamAsync(OneAsync, cancellationToken).FirstOrDefaultAsync(cancellationToken)
            .ConfigureAwait(false);

        async IAsyncEnumerable<TResponse> OneAsync(
            RemoteCaller caller, [EnumeratorCancellation] CancellationToken token)
        {
            yield return await call(caller, token).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="CallAsync{TResponse}"/>
    public Task<TResponse?> CallAsync<TRequest, TResponse>(
        RemoteMethod<TRequest, TResponse> method, TRequest request, CancellationToken cancellationToken)
        where TResponse : class =>
        CallAsync((caller, token) => caller.CallAsync(method, request, token), cancellationToken);

    /// <summary>Reads a range.</summary>
    /// <inheritdoc cref="CallAsync{TResponse}" path="/returns"/>
    public Task<RangeResult?> RangeAsync(RangeRequest request, CancellationToken cancellationToken) => CallAsync(
        (caller, token) => caller.RangeAsync(request with { Consistency = ReadConsistency.Linearizable }, token),
        cancellationToken);

    /// <summary>
    /// Makes a call that has several responses, and that its caller leaves at the last one. If the sequence ends, the
    /// local store is recent enough for the rest.
    /// </summary>
    public async IAsyncEnumerable<TResponse> StreamAsync<TResponse>(
        Func<RemoteCaller, CancellationToken, IAsyncEnumerable<TResponse>> call,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (node.Diversion.Period is { Others: { } others } period)
        {
            using var remoteEnd = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            using var localEnd = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            IAsyncEnumerator<TResponse> responses =
                call(others.Caller(timeout), remoteEnd.Token).GetAsyncEnumerator(remoteEnd.Token);
            Task local = ConfirmLaterAsync(remoteEnd, period.Ended, localEnd.Token);
            try
            {
                if (!await HasResponseAsync(responses).ConfigureAwait(false))
                {
                    await local.ConfigureAwait(false);
                    yield break;
                }

                await localEnd.CancelAsync().ConfigureAwait(false);
                do
                {
                    yield return responses.Current;
                }
                while (await HasResponseAsync(responses).ConfigureAwait(false));
            }
            finally
            {
                await localEnd.CancelAsync().ConfigureAwait(false);
                await local.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await responses.DisposeAsync().ConfigureAwait(false);
            }
        }

        await node.ConfirmReadAsync(ReadConsistency.Linearizable, timeout, cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask<bool> HasResponseAsync<TResponse>(IAsyncEnumerator<TResponse> responses)
    {
        try
        {
            return await responses.MoveNextAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (
            e is OperationCanceledException or NodeStoppedException or HarmonyException { IsTransient: true })
        {
            return false;
        }
        finally
        {
            // A failure, such as a compacted revision, describes the other member's store too.
            node.Diversion.Responded();
        }
    }

    private async Task ConfirmLaterAsync(
        CancellationTokenSource remoteEnd, CancellationToken caughtUp, CancellationToken cancellationToken)
    {
        var delay = TimeSpan.FromTicks(Math.Min(node.Settings.Raft.ElectionTimeoutMinimum.Ticks, timeout.Ticks / 4));
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(caughtUp, cancellationToken))
        {
            await Task.Delay(delay, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await node.ConfirmReadAsync(ReadConsistency.Linearizable, timeout - delay, cancellationToken)
            .ConfigureAwait(false);
        await remoteEnd.CancelAsync().ConfigureAwait(false);
    }
}
