using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>
/// What this node's users ask about leases, until the leader answers. To ask twice does no harm, so a question that is lost, or whose leader fell, is asked
/// again, up to its deadline. No clock of its own.
/// </summary>
internal sealed class PendingLeaseRequests
{
    private readonly int _questionsMaximum;
    private readonly TimeSpan _retryAfter;
    private readonly Dictionary<ulong, Pending> _pending = [];
    private readonly Queue<ulong> _unsent = new();
    private ulong _lastId;

    /// <summary>Creates an empty set.</summary>
    /// <param name="questionsMaximum">Most questions.</param>
    /// <param name="retryAfter">How long to wait for an answer before asking again.</param>
    public PendingLeaseRequests(int questionsMaximum, TimeSpan retryAfter)
    {
        _questionsMaximum = questionsMaximum;
        _retryAfter = retryAfter;
    }

    /// <summary>Whether nothing waits.</summary>
    public bool IsEmpty => _pending.Count == 0;

    /// <summary>How many are kept for the next leader.</summary>
    public int UnsentCount => _unsent.Count;

    /// <summary>Takes a question in, or answers that there are too many.</summary>
    public void Add(IActorRef requester, long lease, bool renews, TimeSpan deadline)
    {
        if (_pending.Count >= _questionsMaximum)
        {
            Fail(requester, new TooManyRequestsException($"{_questionsMaximum} requests are waiting on this node already (harmony.limits.max-pending-requests)."));
            return;
        }

        _pending.Add(++_lastId, new Pending(requester, lease, renews, deadline));
        _unsent.Enqueue(_lastId);
    }

    /// <summary>The next questions for the leader; none when all are on their way.</summary>
    public List<LeaseQuestion> Take(TimeSpan now)
    {
        var questions = new List<LeaseQuestion>();
        while (questions.Count < LeaseQuestions.Maximum && _unsent.TryDequeue(out ulong id))
        {
            if (_pending.TryGetValue(id, out Pending? pending))
            {
                pending.SentAt = now;
                questions.Add(new LeaseQuestion(id, pending.Lease, pending.Renews));
            }
        }

        return questions;
    }

    /// <summary>Another leader is known: it has to be asked all there is.</summary>
    public void LeaderChanged()
    {
        foreach ((ulong id, Pending pending) in _pending)
        {
            AskAgain(id, pending);
        }
    }

    /// <summary>The leader, or who was taken for it, answered. An answer to what waits no more is ignored.</summary>
    public void Complete(LeaseAnswer answer)
    {
        // One that does not lead is asked again after the usual time, if nobody else makes himself known before.
        if (answer.Outcome == LeaseOutcome.NotLeader || !_pending.Remove(answer.Id, out Pending? pending))
        {
            return;
        }

        if (answer.Outcome == LeaseOutcome.Overloaded)
        {
            Fail(pending.Requester, new TooManyRequestsException(
                "Too many lease requests are waiting for the leader already."));
        }
        else
        {
            pending.Requester.Tell(new LeaseReply(answer, null));
        }
    }

    /// <summary>Gives up what is past its deadline, and asks again what waits for an answer for too long.</summary>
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

        // Without a leader nobody takes them.
        for (int i = _unsent.Count; i > 0; i--)
        {
            ulong id = _unsent.Dequeue();
            if (_pending.ContainsKey(id))
            {
                _unsent.Enqueue(id);
            }
        }
    }

    /// <summary>Answers all that waits: the node is stopping.</summary>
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

    private static void Fail(IActorRef requester, HarmonyException failure) => requester.Tell(new LeaseReply(default, failure));

    private sealed class Pending(IActorRef requester, long lease, bool renews, TimeSpan deadline)
    {
        public IActorRef Requester { get; } = requester;

        public long Lease { get; } = lease;

        public bool Renews { get; } = renews;

        public TimeSpan Deadline { get; } = deadline;

        /// <summary>When it was last sent; null while it waits for a leader to be sent to.</summary>
        public TimeSpan? SentAt { get; set; }
    }
}
