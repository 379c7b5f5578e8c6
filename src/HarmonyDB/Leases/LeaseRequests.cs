using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Leases;

/// <summary>
/// What the leader is asked about leases, by whom, and what it may answer when: a question that came before a proof of
/// leadership was begun may be answered when that succeeds, and a renewal only when the replicated state does not say
/// less than is promised. Pure.
/// </summary>
/// <typeparam name="TAsker">Who asks.</typeparam>
internal sealed class LeaseRequests<TAsker>
    where TAsker : notnull
{
    private readonly Lessor _lessor;
    private readonly int _questionsMaximum;
    private readonly Queue<(TAsker Asker, LeaseQuestion Question)> _waiting = new();
    private readonly HashSet<(TAsker Asker, ulong Id)> _waitingIds = [];
    private readonly List<(TAsker Asker, LeaseQuestion Question)> _renewing = [];
    private readonly Dictionary<TAsker, List<LeaseAnswer>> _answers = [];
    private int _underProof;

    /// <summary>Creates it without questions.</summary>
    /// <param name="lessor">Counts the time; its owner promotes it and demotes it.</param>
    /// <param name="questionsMaximum">
    /// Most questions that wait for a proof, and most renewals that wait for the replicated state; at least 1.
    /// </param>
    public LeaseRequests(Lessor lessor, int questionsMaximum)
    {
        _lessor = lessor;
        _questionsMaximum = questionsMaximum;
    }

    /// <summary>Whether a question waits for a proof of leadership that is not begun yet.</summary>
    public bool NeedsProof => _waiting.Count > _underProof;

    /// <summary>Takes a question in.</summary>
    public void Ask(TAsker asker, LeaseQuestion question, TimeSpan now)
    {
        if (question.Renews)
        {
            // Without room for the question, too: its holder lives.
            _lessor.Defer(question.Lease, now);
        }

        if (_waitingIds.Contains((asker, question.Id)))
        {
            // Asked again, as the proof takes long.
            return;
        }

        if (_waiting.Count >= _questionsMaximum)
        {
            Answer(asker, new LeaseAnswer(question.Id, LeaseOutcome.Overloaded, 0, default));
            return;
        }

        _waiting.Enqueue((asker, question));
        _waitingIds.Add((asker, question.Id));
    }

    /// <summary>A proof of leadership begins: it will count for what has been asked up to now.</summary>
    public void ProofBegun() => _underProof = _waiting.Count;

    /// <summary>This node was the leader at some moment since the proof was begun.</summary>
    public void Proved(TimeSpan now)
    {
        for (; _underProof > 0; _underProof--)
        {
            (TAsker asker, LeaseQuestion question) = _waiting.Dequeue();
            _waitingIds.Remove((asker, question.Id));
            RenewalStatus status = question.Renews ? _lessor.Renew(question.Lease, now) : RenewalStatus.Renewed;
            if (status == RenewalStatus.Waits)
            {
                AwaitState(asker, question);
            }
            else if (status == RenewalStatus.NotFound)
            {
                // Its end may be on its way through the log: the lease is still known, and must not look renewed.
                AnswerNotFound(asker, question);
            }
            else
            {
                Answer(asker, question, now);
            }
        }

        // The others wait for the next proof: what is proposed now must not end their leases.
        foreach ((_, LeaseQuestion question) in _waiting)
        {
            if (question.Renews)
            {
                _lessor.Defer(question.Lease, now);
            }
        }
    }

    /// <summary>The proof came to nothing: what was asked waits for the next.</summary>
    public void NotProved() => _underProof = 0;

    /// <summary>An entry was applied that changed a lease.</summary>
    public void Changed(LeaseChange change, TimeSpan now)
    {
        _lessor.Apply(change, now);
        if (_lessor.IsRenewed(change.Id) || change.Kind == LeaseChangeKind.Revoked)
        {
            AnswerRenewals(lease => lease == change.Id, now);
        }
    }

    /// <summary>
    /// What became of the last proposal, as for <see cref="Lessor.Settled"/>: renewals need not wait for one that was
    /// refused.
    /// </summary>
    public void Settled(bool isTaken, TimeSpan now)
    {
        _lessor.Settled(isTaken, now);
        AnswerRenewals(_lessor.IsRenewed, now);
    }

    /// <summary>This node does not lead any more: whoever asked has to ask another.</summary>
    public void LeadershipLost()
    {
        foreach ((TAsker asker, LeaseQuestion question) in _waiting.Concat(_renewing))
        {
            Answer(asker, new LeaseAnswer(question.Id, LeaseOutcome.NotLeader, 0, default));
        }

        _waiting.Clear();
        _waitingIds.Clear();
        _renewing.Clear();
        _underProof = 0;
    }

    /// <summary>
    /// Takes the answers gathered since the last call, by whom they are for, in messages that every frame can take
    /// (A1).
    /// </summary>
    public IReadOnlyList<(TAsker Asker, LeaseAnswers Answers)> TakeAnswers()
    {
        if (_answers.Count == 0)
        {
            return [];
        }

        (TAsker, LeaseAnswers)[] answers =
        [
            .. _answers.SelectMany(
                a => a.Value.Chunk(LeaseAnswers.Maximum), (a, part) => (a.Key, new LeaseAnswers(part))),
        ];
        _answers.Clear();
        return answers;
    }

    // While nothing can be written these only become more, though most have given up: the older half makes way. Whoever
    // still waits asks again.
    private void AwaitState(TAsker asker, LeaseQuestion question)
    {
        if (_renewing.Count >= _questionsMaximum)
        {
            _renewing.RemoveRange(0, (_questionsMaximum + 1) / 2);
        }

        _renewing.Add((asker, question));
    }

    private void AnswerRenewals(Func<long, bool> isOver, TimeSpan now)
    {
        for (int i = _renewing.Count - 1; i >= 0; i--)
        {
            (TAsker asker, LeaseQuestion question) = _renewing[i];
            if (isOver(question.Lease))
            {
                _renewing.RemoveAt(i);
                Answer(asker, question, now);
            }
        }
    }

    private void Answer(TAsker asker, LeaseQuestion question, TimeSpan now)
    {
        if (_lessor.TryGet(question.Lease, now, out TimeSpan timeToLive, out TimeSpan remaining))
        {
            Answer(asker, new LeaseAnswer(question.Id, LeaseOutcome.Found, (long)timeToLive.TotalSeconds, remaining));
        }
        else
        {
            AnswerNotFound(asker, question);
        }
    }

    private void AnswerNotFound(TAsker asker, LeaseQuestion question) =>
        Answer(asker, new LeaseAnswer(question.Id, LeaseOutcome.NotFound, 0, default));

    private void Answer(TAsker asker, LeaseAnswer answer)
    {
        if (!_answers.TryGetValue(asker, out List<LeaseAnswer>? answers))
        {
            _answers.Add(asker, answers = []);
        }

        answers.Add(answer);
    }
}
