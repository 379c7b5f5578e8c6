using System.Runtime.CompilerServices;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>Keeps channels to the other members while <see cref="ServingState.Diverts"/>, and reads there.</summary>
/// <remarks>Thread-safe. Writes need no diversion, since the leader responds to them.</remarks>
internal sealed class ReadDiversion(LocalNode node, ExtendedActorSystem system)
{
    private static readonly TimeSpan LoggedAfter = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private volatile ReadPeriod _period = new(null);
    private TimeSpan _beganAt;
    private bool _isLogged;

    /// <summary>Where reads go now.</summary>
    public ReadPeriod Period => _period;

    private TimeSpan Duration => node.Clock() - _beganAt;

    /// <summary>
    /// Starts or stops sending reads to other members, according to <see cref="ServingState.Diverts"/>.
    /// </summary>
    public void Follow(NodeIncarnation incarnation)
    {
        lock (_gate)
        {
            switch (incarnation.Serving.Diverts, _period.Others)
            {
                case (true, null):
                    Begin(new OtherMembers(system, node.Settings, node.View.Identity.ClusterId, Contacts));
                    _beganAt = node.Clock();
                    _isLogged = false;

                    // Live queries wait for the store.
                    incarnation.OpenFiles?.StreamSignals.RaiseAll();
                    break;
                case (true, _) when !_isLogged && Duration >= LoggedAfter:
                    _isLogged = true;
                    Log("This member's store is behind. Until it has caught up, the application reads on other "
                        + "members, and network clients' reads wait.");
                    break;
                case (false, not null):
                    Begin(null);
                    node.Barrier.CatchUp(incarnation);
                    if (_isLogged)
                    {
                        Log($"The application reads this member's store again, after {Duration.TotalSeconds:F0} s.");
                    }

                    break;
            }
        }
    }

    /// <summary>Returns all reads to this member.</summary>
    public void End()
    {
        lock (_gate)
        {
            Begin(null);
        }
    }

    /// <summary>
    /// Runs a call on another member, and yields its responses. The caller stops enumerating at the call's last
    /// response. If the sequence ends before that, the local store is now recent enough, and the caller must read the
    /// rest from it.
    /// </summary>
    /// <remarks>
    /// If no member responds soon, this also waits for the local store, and uses whichever is ready first. So a read
    /// that would have succeeded locally does not depend on the other members.
    /// </remarks>
    /// <param name="terms">The read's terms, with what is left of its time.</param>
    /// <param name="call">The call, which must be linearizable.</param>
    /// <param name="canResume">
    /// Whether the local store can continue the call. If not, the call stays on the other member after the diversion
    /// has ended.
    /// </param>
    /// <param name="token">Cancels it.</param>
    public async IAsyncEnumerable<TResponse> CallAsync<TResponse>(
        ReadTerms terms,
        Func<RemoteReader, CancellationToken, IAsyncEnumerable<TResponse>> call,
        bool canResume,
        [EnumeratorCancellation] CancellationToken token)
    {
        ReadPeriod period = _period;
        if (period.Others is null && node.Serving.Diverts)
        {
            // RaftActor has published the state, and begins the period next.
            await Task.Delay(terms.Timeout, period.Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            period = _period;
        }

        terms = node.Barrier.AsLinearizable(terms) with { MayDivert = false };
        using (OtherMembers.Use? use = period.Others?.TryUse(terms.Timeout))
        {
            if (use is not null)
            {
                using var remoteEnd =
                    CancellationTokenSource.CreateLinkedTokenSource(token, canResume ? period.Ended : default);
                using var localEnd = CancellationTokenSource.CreateLinkedTokenSource(token);
                IAsyncEnumerator<TResponse> responses =
                    call(use.Reader, remoteEnd.Token).GetAsyncEnumerator(remoteEnd.Token);
                Task local = WaitForStoreLaterAsync(terms, period.Ended, localEnd.Token);
                Task<bool> first = HasResponseAsync(responses).AsTask();
                try
                {
                    await Task.WhenAny(first, local).ConfigureAwait(false);

                    // A snapshot's own timeout is much longer than its wait for a quorum.
                    bool lacksQuorum = local.IsFaulted && terms.Patience?.FailsWith is not null;
                    if (local.IsCompletedSuccessfully || lacksQuorum || !await first.ConfigureAwait(false))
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
                    await Task.WhenAll(localEnd.CancelAsync(), remoteEnd.CancelAsync(), local, first)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    await responses.DisposeAsync().ConfigureAwait(false);
                }

                // The rest continues at the other member's revision, which the store must have.
                terms = terms with { Patience = canResume ? null : terms.Patience };
            }
        }

        await node.Barrier.WaitAsync(terms, token).ConfigureAwait(false);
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
            node.Barrier.NoteRemoteResponse();
        }
    }

    private async Task WaitForStoreLaterAsync(ReadTerms terms, CancellationToken caughtUp, CancellationToken token)
    {
        var delay = TimeSpan.FromTicks(
            Math.Min(node.Settings.Raft.ElectionTimeoutMinimum.Ticks, terms.Timeout.Ticks / 4));
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(caughtUp, token))
        {
            await Task.Delay(delay, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await node.Barrier.WaitAsync(terms with { Timeout = terms.Timeout - delay }, token).ConfigureAwait(false);
    }

    private void Log(string text) => node.Log.Notice(new NoticeEffect(NoticeKind.Membership, false, text));

    private void Begin(OtherMembers? others)
    {
        ReadPeriod ended = _period;
        _period = new ReadPeriod(others);
        ended.End();
    }

    // A new member has no configuration until its snapshot is installed. The leader names the other members.
    private IEnumerable<string> Contacts() =>
        node.Describe() is var state && state.LeaderAddress is ""
            ? state.MemberAddresses
            : state.MemberAddresses.Append(state.LeaderAddress);
}

/// <summary>A time during which the application's reads go to one place.</summary>
/// <param name="others">The other members; null while reads go to this member's store.</param>
internal sealed class ReadPeriod(OtherMembers? others)
{
    private readonly CancellationTokenSource _ended = new();

    /// <summary>The other members; null while reads go to this member's store.</summary>
    public OtherMembers? Others => others;

    /// <summary>Cancelled when the next period has begun.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Ends it. Readers learn of that on the thread pool.</summary>
    public void End()
    {
        _ = _ended.CancelAsync();
        others?.Release();
    }
}
