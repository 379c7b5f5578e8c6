using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>
/// This node's lease requests that wait for the leader's response. They are idempotent, so a request is resent until
/// its deadline if it is lost or its leader fails. It has no clock of its own.
/// </summary>
internal sealed class PendingLeaseRequests
{
    private readonly int _maxRequests;
    private readonly TimeSpan _retryAfter;
    private readonly Dictionary<ulong, Pending> _pending = [];
    private readonly Queue<ulong> _unsent = new();
    private ulong _lastId;

    /// <summary>Creates an empty set.</summary>
    /// <param name="maxRequests">The maximum number of requests.</param>
    /// <param name="retryAfter">How long to wait for a response before a retry.</param>
    public PendingLeaseRequests(int maxRequests, TimeSpan retryAfter)
    {
        _maxRequests = maxRequests;
        _retryAfter = retryAfter;
    }

    /// <summary>Whether nothing waits.</summary>
    public bool IsEmpty => _pending.Count == 0;

    /// <summary>How many are kept for the next leader.</summary>
    public int UnsentCount => _unsent.Count;

    /// <summary>Queues a request, or rejects it if there are too many.</summary>
    public void Add(IActorRef requester, long lease, bool renews, TimeSpan deadline)
    {
        if (_pending.Count >= _maxRequests)
        {
            Fail(requester, new TooManyRequestsException(
                $"{_maxRequests} requests are waiting on this node already "
                + $"(harmony.limits.max-pending-requests)."));
            return;
        }

        _pending.Add(++_lastId, new Pending(requester, lease, renews, deadline));
        _unsent.Enqueue(_lastId);
    }

    /// <summary>The next requests for the leader; none if all are in flight.</summary>
    public List<LeaseQuestion> Take(TimeSpan now)
    {
        var requests = new List<LeaseQuestion>();
        while (requests.Count < LeaseQuestions.Maximum && _unsent.TryDequeue(out ulong id))
        {
            if (_pending.TryGetValue(id, out Pending? pending))
            {
                pending.SentAt = now;
                requests.Add(new LeaseQuestion(id, pending.Lease, pending.Renews));
            }
        }

        return requests;
    }

    /// <summary>The leader has changed, so all requests must be resent.</summary>
    public void LeaderChanged()
    {
        foreach ((ulong id, Pending pending) in _pending)
        {
            AskAgain(id, pending);
        }
    }

    /// <summary>Processes a response from the presumed leader. A response to a completed request is ignored.</summary>
    public void Complete(LeaseResponse response)
    {
        // If the node does not lead, retry after the usual delay, unless another leader becomes known first.
        if (response.Outcome == LeaseOutcome.NotLeader || !_pending.Remove(response.Id, out Pending? pending))
        {
            return;
        }

        if (response.Outcome == LeaseOutcome.Overloaded)
        {
            Fail(pending.Requester, new TooManyRequestsException(
                "Too many lease requests are waiting for the leader already."));
        }
        else
        {
            pending.Requester.Tell(new LeaseReply(response, null));
        }
    }

    /// <summary>Fails the requests that are past their deadline, and resends those that have waited too long.</summary>
    public void Expire(TimeSpan now)
    {
        foreach ((ulong id, Pending pending) in _pending.ToArray())
        {
            if (pending.Deadline <= now)
            {
                _pending.Remove(id);
                Fail(pending.Requester, new RequestTimeoutException(
                    "No leader responded to the lease request before the deadline."));
            }
            else if (now - pending.SentAt >= _retryAfter)
            {
                AskAgain(id, pending);
            }
        }

        // Without a leader they are never sent, and would pile up.
        for (int i = _unsent.Count; i > 0; i--)
        {
            ulong id = _unsent.Dequeue();
            if (_pending.ContainsKey(id))
            {
                _unsent.Enqueue(id);
            }
        }
    }

    /// <summary>Fails all waiting requests when the node stops.</summary>
    public void Stop()
    {
        foreach (Pending pending in _pending.Values)
        {
            Fail(pending.Requester, new NodeStoppedException("The node is stopping."));
        }

        _pending.Clear();
    }

    private void AskAgain(ulong id, Pending pending)
    {
        if (pending.SentAt is not null)
        {
            pending.SentAt = null;
            _unsent.Enqueue(id);
        }
    }

    private static void Fail(IActorRef requester, HarmonyException failure) =>
        requester.Tell(new LeaseReply(default, failure));

    private sealed class Pending(IActorRef requester, long lease, bool renews, TimeSpan deadline)
    {
        public IActorRef Requester { get; } = requester;

        public long Lease { get; } = lease;

        public bool Renews { get; } = renews;

        public TimeSpan Deadline { get; } = deadline;

        /// <summary>When it was last sent; null while it waits for a leader.</summary>
        public TimeSpan? SentAt { get; set; }
    }
}
