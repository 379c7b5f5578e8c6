using HarmonyDB.Client;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>Decides when a member's store is recent enough for a read.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ReadBarrier(LocalNode node)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly Task<ReadOutcome> Passed = Task.FromResult(ReadOutcome.Passed);

    // The responses of other members that the application has seen, and those of them that the store is known to cover.
    private long _remoteResponses;
    private long _coveredResponses;

    private bool CoversRemoteResponses => Volatile.Read(ref _remoteResponses) == Volatile.Read(ref _coveredResponses);

    /// <summary>Whether a read of the store may begin without waiting.</summary>
    public bool IsOpen(ReadConsistency consistency, in ReadScope scope, bool mayDivert, CancellationToken token)
    {
        switch (consistency)
        {
            case ReadConsistency.Serializable:
                return node.Serving is { IsReadable: true, Stall: not Stall.LeftBehind }
                    && (!mayDivert || CoversRemoteResponses);
            case ReadConsistency.Local:
                return node.Freshness.IsCurrent && MayContinue(token);
            case var _ when MayReadAlone(scope):
                return MayContinue(token);
            case var _ when node.LeaseReads.Judge(consistency, scope) == LeaseVerdict.Local && MayContinue(token):
                node.LeaseReads.Count(LeaseVerdict.Local);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Waits until the store has all that was committed before the call.</summary>
    /// <inheritdoc cref="WaitAsync" path="/exception"/>
    public Task ConfirmAsync(TimeSpan timeout, CancellationToken token) =>
        WaitAsync(new ReadTerms(ReadConsistency.Linearizable, timeout) { Scope = new(ReadExtent.Quorum) }, token);

    /// <summary>Waits until a read may begin, or should go to another member.</summary>
    /// <exception cref="HarmonyException">No leader confirmed the read in time, or the node has stopped.</exception>
    public Task<ReadOutcome> WaitAsync(ReadTerms terms, CancellationToken token)
    {
        node.ThrowIfStopped();
        return terms.Consistency switch
        {
            ReadConsistency.Serializable or ReadConsistency.Local
                when IsOpen(terms.Consistency, default, terms.MayDivert, token) => Passed,
            ReadConsistency.Serializable when !terms.MayDivert && node.Serving is { Stall: Stall.LeftBehind } serving =>
                Task.FromException<ReadOutcome>(serving.StallRefusal()),
            ReadConsistency.Serializable => SerializableAsync(terms, token),
            ReadConsistency.Local when node.Freshness.IsCurrent => AfterAsync(TimeSlice.YieldAsync(token)),
            ReadConsistency.Local => node.Freshness.ConfirmAsync(terms.Timeout, terms.MayDivert, token),
            _ when MayReadAlone(terms.Scope) => PassAsync(token),
            _ when TryUseLease(terms) => UnderLeaseAsync(token),
            _ when terms.Patience is { } patience => TryReadIndexAsync(terms, patience, token),
            _ => ReadIndexAsync(terms, token),
        };
    }

    /// <summary>
    /// Turns a read into a linearizable one, for when the local store cannot provide the weaker consistency that it
    /// asked for. A serializable read still falls back to the local store if no quorum responds.
    /// </summary>
    public ReadTerms AsLinearizable(ReadTerms terms) => terms with
    {
        Consistency = ReadConsistency.Linearizable,
        Patience = terms.Consistency == ReadConsistency.Serializable
            ? new Patience(WithLeader: terms.Timeout / (node.Serving.IsReadable ? 2 : 1), WithoutLeader: TimeSpan.Zero)
            : terms.Patience,
    };

    /// <summary>
    /// Records that the application is about to see a response from another member. Its later reads must not return
    /// older data from the local store.
    /// </summary>
    public void NoteRemoteResponse()
    {
        Interlocked.Increment(ref _remoteResponses);
        node.Freshness.Invalidate();
    }

    /// <summary>Repeats ReadIndex requests in the background until the store lacks nothing that callers need.</summary>
    /// <remarks>It runs on the thread pool, because the caller may be the actor that has to respond.</remarks>
    public void CatchUp(NodeIncarnation incarnation) => _ = Task.Run(async () =>
    {
        var terms = new ReadTerms(ReadConsistency.Linearizable, node.Settings.Limits.RequestTimeout);
        while (!incarnation.Ended.IsCancellationRequested && IsLacking(incarnation.Serving))
        {
            // It fails while the node is not a member yet, or there is no quorum.
            Task attempt = incarnation.Serving.Mode == ServingMode.Held
                ? incarnation.ReleasedAsync(terms.Timeout, incarnation.Ended)
                : ReadIndexAsync(terms, incarnation.Ended);
            ServingState before = incarnation.Serving;
            await attempt.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (incarnation.Serving == before)
            {
                await Task.Delay(PollInterval).ConfigureAwait(false);
            }
        }

        bool IsLacking(ServingState serving) => !serving.IsReadable || !(serving.Diverts || CoversRemoteResponses);
    });

    private static async Task<ReadOutcome> AfterAsync(Task wait)
    {
        await wait.ConfigureAwait(false);
        return ReadOutcome.Passed;
    }

    private static bool MayContinue(CancellationToken token) =>
        !token.IsCancellationRequested && TimeSlice.TryContinue();

    private static Task<ReadOutcome> PassAsync(CancellationToken token) =>
        MayContinue(token) ? Passed : AfterAsync(TimeSlice.YieldAsync(token));

    // Only a ReadIndex request shows that the actors respond, or covers the responses of other members.
    private bool MayReadAlone(in ReadScope scope) =>
        scope.Extent != ReadExtent.Quorum && node.Incarnation.MayReadAlone && CoversRemoteResponses;

    // A read under the leader lease ignores its token. One under a read lease replaces a wait, which would not.
    private Task<ReadOutcome> UnderLeaseAsync(CancellationToken token) =>
        PassAsync(node.Settings.Raft.LeaseReads == Configuration.LeaseReadMode.Everywhere ? token : default);

    private bool TryUseLease(in ReadTerms terms)
    {
        LeaseVerdict? verdict = node.LeaseReads.Judge(terms.Consistency, terms.Scope);
        if (verdict is not null)
        {
            node.LeaseReads.Count(verdict.Value);
        }

        return verdict == LeaseVerdict.Local;
    }

    // While there is a leader, the application's reads neither go back nor find a store without data.
    private Task<ReadOutcome> SerializableAsync(ReadTerms terms, CancellationToken token) =>
        terms.MayDivert && (node.Serving.Diverts || !CoversRemoteResponses) && !node.View.Leader.IsNone
            ? WaitAsync(AsLinearizable(terms), token)
            : AfterAsync(node.Incarnation.ReleasedAsync(terms.Timeout, token));

    private async Task<ReadOutcome> TryReadIndexAsync(ReadTerms terms, Patience patience, CancellationToken token)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task<ReadOutcome> request = ReadIndexAsync(terms, abandon.Token);
        (LogIndex applied, TimeSpan since) = (node.View.Applied, node.Clock());
        while (!request.IsCompleted
            && node.Clock() - since < (node.View.Leader.IsNone ? patience.WithoutLeader : patience.WithLeader))
        {
            await ((Task)request).WaitAsync(PollInterval, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            token.ThrowIfCancellationRequested();
            if (node.View.Applied != applied)
            {
                applied = node.View.Applied;
                since = node.Clock();
            }
        }

        await abandon.CancelAsync().ConfigureAwait(false);
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or HarmonyException { IsTransient: true })
        {
            token.ThrowIfCancellationRequested();
            if (patience.FailsWith is { } failure)
            {
                node.ThrowIfStopped();
                node.Serving.ThrowIfStalled();
                throw new RequestTimeoutException(failure);
            }

            if (patience.WarnsAtEnd && node.Serving.IsReadable)
            {
                node.Log.StoreUnconfirmed();
            }

            return ReadOutcome.Unconfirmed;
        }
    }

    // A store that lacked data has caught up once a ReadIndex request of its own incarnation succeeds.
    private async Task<ReadOutcome> ReadIndexAsync(ReadTerms terms, CancellationToken token)
    {
        long responses = Volatile.Read(ref _remoteResponses);
        NodeIncarnation incarnation;
        do
        {
            incarnation = node.Incarnation;
            try
            {
                ReadOutcome outcome = terms.MayDivert && incarnation.Serving.Diverts
                    ? ReadOutcome.Diverted
                    : await node.Gateway.ReadIndexAsync(terms.Timeout, token, terms.MayDivert).ConfigureAwait(false);
                if (outcome == ReadOutcome.Diverted)
                {
                    return outcome;
                }
            }
            catch (RequestTimeoutException) when (node.Serving is { IsStalled: true } serving)
            {
                throw serving.StallRefusal();
            }
        }
        while (incarnation != node.Incarnation);

        incarnation.CaughtUp();
        if (responses > Volatile.Read(ref _coveredResponses))
        {
            // A race can lower the count, which costs one more request.
            Volatile.Write(ref _coveredResponses, responses);
        }

        return ReadOutcome.Passed;
    }
}

/// <summary>What a read asks of the <see cref="ReadBarrier"/>.</summary>
/// <param name="Consistency">How recent the store must be.</param>
/// <param name="Timeout">How long the read may wait.</param>
/// <param name="MayDivert">Whether the read may be sent to another member.</param>
/// <param name="Patience">
/// If set, the read waits only this long for a quorum, and then uses the local store as it is.
/// </param>
internal readonly record struct ReadTerms(
    ReadConsistency Consistency, TimeSpan Timeout, bool MayDivert = false, Patience? Patience = null)
{
    /// <summary>
    /// What the read's result depends on, such as its keys. A read lease can serve it only if no unapplied entry
    /// changes that.
    /// </summary>
    public ReadScope Scope { get; init; }
}

/// <summary>
/// How long a read waits for a quorum's confirmation before it uses the local store without one. The time starts again
/// whenever the store applies an entry.
/// </summary>
internal sealed record Patience(TimeSpan WithLeader, TimeSpan WithoutLeader)
{
    /// <summary>Whether the node logs a warning if the time runs out.</summary>
    public bool WarnsAtEnd { get; init; }

    /// <summary>If set, the read fails with this message when the time runs out.</summary>
    public string? FailsWith { get; init; }
}
