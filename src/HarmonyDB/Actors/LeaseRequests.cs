using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Leases;

/// <summary>
/// The lease requests that wait at the leader. A request gets its response when a proof of leadership succeeds that
/// began after the request arrived. A renewal also waits until the replicated state grants at least the promised time.
/// Pure.
/// </summary>
/// <typeparam name="TRequester">Identifies a requester.</typeparam>
internal sealed class LeaseRequests<TRequester>
    where TRequester : notnull
{
    private readonly Lessor _lessor;
    private readonly int _maxRequests;
    private readonly Queue<(TRequester Requester, LeaseQuestion Question)> _waiting = new();
    private readonly HashSet<(TRequester Requester, ulong Id)> _waitingIds = [];
    private readonly List<(TRequester Requester, LeaseQuestion Question)> _renewing = [];
    private readonly Dictionary<TRequester, List<LeaseResponse>> _responses = [];
    private int _underProof;

    /// <summary>Starts with no requests.</summary>
    /// <param name="lessor">Times the leases. Its owner promotes and demotes it.</param>
    /// <param name="maxRequests">
    /// The maximum number of requests that wait for a proof, and of renewals that wait for the replicated state; at
    /// least 1.
    /// </param>
    public LeaseRequests(Lessor lessor, int maxRequests)
    {
        _lessor = lessor;
        _maxRequests = maxRequests;
    }

    /// <summary>Whether a request waits for a proof of leadership that has not begun yet.</summary>
    public bool NeedsProof => _waiting.Count > _underProof;

    /// <summary>Queues a request.</summary>
    public void Ask(TRequester requester, LeaseQuestion request, TimeSpan now)
    {
        if (request.Renews)
        {
            // Defer the expiry even if the queue is full: the holder is alive.
            _lessor.Defer(request.Lease, now);
        }

        if (_waitingIds.Contains((requester, request.Id)))
        {
            // A retry of a request whose proof is slow.
            return;
        }

        if (_waiting.Count >= _maxRequests)
        {
            Respond(requester, new LeaseResponse(request.Id, LeaseOutcome.Overloaded, 0, default));
            return;
        }

        _waiting.Enqueue((requester, request));
        _waitingIds.Add((requester, request.Id));
    }

    /// <summary>A proof of leadership begins. It covers all requests so far.</summary>
    public void ProofBegun() => _underProof = _waiting.Count;

    /// <summary>This node was the leader at some moment since the proof was begun.</summary>
    public void Proved(TimeSpan now)
    {
        for (; _underProof > 0; _underProof--)
        {
            (TRequester requester, LeaseQuestion request) = _waiting.Dequeue();
            _waitingIds.Remove((requester, request.Id));
            RenewalStatus status = request.Renews ? _lessor.Renew(request.Lease, now) : RenewalStatus.Renewed;
            if (status == RenewalStatus.Waits)
            {
                AwaitState(requester, request);
            }
            else if (status == RenewalStatus.NotFound)
            {
                // Its revocation may be in flight. The lease is still known, but must not appear renewed.
                RespondNotFound(requester, request);
            }
            else
            {
                Respond(requester, request, now);
            }
        }

        // The remaining requests wait for the next proof. The next proposal must not expire their leases.
        foreach ((_, LeaseQuestion request) in _waiting)
        {
            if (request.Renews)
            {
                _lessor.Defer(request.Lease, now);
            }
        }
    }

    /// <summary>The proof failed. Its requests wait for the next one.</summary>
    public void NotProved() => _underProof = 0;

    /// <summary>An entry was applied that changed a lease.</summary>
    public void Changed(LeaseChange change, TimeSpan now)
    {
        _lessor.Apply(change, now);
        if (_lessor.IsRenewed(change.Id) || change.Kind == LeaseChangeKind.Revoked)
        {
            CompleteRenewals(lease => lease == change.Id, now);
        }
    }

    /// <summary>
    /// Reports the outcome of the last proposal, as for <see cref="Lessor.Settled"/>. Renewals need not wait for a
    /// rejected one.
    /// </summary>
    public void Settled(bool isTaken, TimeSpan now)
    {
        _lessor.Settled(isTaken, now);
        CompleteRenewals(_lessor.IsRenewed, now);
    }

    /// <summary>Leadership is lost. The requesters must retry with the next leader.</summary>
    public void LeadershipLost()
    {
        foreach ((TRequester requester, LeaseQuestion request) in _waiting.Concat(_renewing))
        {
            Respond(requester, new LeaseResponse(request.Id, LeaseOutcome.NotLeader, 0, default));
        }

        _waiting.Clear();
        _waitingIds.Clear();
        _renewing.Clear();
        _underProof = 0;
    }

    /// <summary>
    /// Returns the responses since the last call, by requester, in messages small enough for any frame (A1).
    /// </summary>
    public IReadOnlyList<(TRequester Requester, LeaseResponses Answers)> TakeResponses()
    {
        if (_responses.Count == 0)
        {
            return [];
        }

        (TRequester, LeaseResponses)[] responses =
        [
            .. _responses.SelectMany(
                a => a.Value.Chunk(LeaseResponses.Maximum), (a, part) => (a.Key, new LeaseResponses(part))),
        ];
        _responses.Clear();
        return responses;
    }

    // While nothing can be written, this list only grows, though most of its requests have timed out. Drop the older
    // half; a requester that still waits retries.
    private void AwaitState(TRequester requester, LeaseQuestion request)
    {
        if (_renewing.Count >= _maxRequests)
        {
            _renewing.RemoveRange(0, (_maxRequests + 1) / 2);
        }

        _renewing.Add((requester, request));
    }

    private void CompleteRenewals(Func<long, bool> isOver, TimeSpan now)
    {
        for (int i = _renewing.Count - 1; i >= 0; i--)
        {
            (TRequester requester, LeaseQuestion request) = _renewing[i];
            if (isOver(request.Lease))
            {
                _renewing.RemoveAt(i);
                Respond(requester, request, now);
            }
        }
    }

    private void Respond(TRequester requester, LeaseQuestion request, TimeSpan now)
    {
        if (_lessor.TryGet(request.Lease, now, out TimeSpan timeToLive, out TimeSpan remaining))
        {
            Respond(
                requester,
                new LeaseResponse(request.Id, LeaseOutcome.Found, (long)timeToLive.TotalSeconds, remaining));
        }
        else
        {
            RespondNotFound(requester, request);
        }
    }

    private void RespondNotFound(TRequester requester, LeaseQuestion request) =>
        Respond(requester, new LeaseResponse(request.Id, LeaseOutcome.NotFound, 0, default));

    private void Respond(TRequester requester, LeaseResponse response)
    {
        if (!_responses.TryGetValue(requester, out List<LeaseResponse>? responses))
        {
            _responses.Add(requester, responses = []);
        }

        responses.Add(response);
    }
}
