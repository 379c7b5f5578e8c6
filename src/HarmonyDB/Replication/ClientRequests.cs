using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The batches and reads of clients that the core has taken: each is answered once. Pure.</summary>
internal sealed class ClientRequests
{
    private const int ReadsMaximum = 1024;

    private readonly Action<ReplicaEffect> _emit;
    private readonly BatchOrder _order = new();
    private readonly SortedDictionary<LogIndex, (Term Term, ulong BatchId, TimeSpan ProposedAt)> _batches = [];
    private readonly IndexTimes _durable = new();
    private readonly IndexTimes _committed = new();
    private readonly List<(ReadState State, TimeSpan KnownAt)> _reads = [];

    /// <summary>Creates it without requests.</summary>
    /// <param name="emit">Takes effects.</param>
    public ClientRequests(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether a batch is under way.</summary>
    public bool AnyBatch => _batches.Count > 0;

    /// <summary>A batch of commands for the log.</summary>
    /// <param name="batchId">Its number, for the answer.</param>
    /// <param name="payload">The commands.</param>
    /// <param name="node">The core; null before birth.</param>
    /// <param name="onlyIn">The term that it must lead in; none for whichever it is. What one leadership decided must not be proposed by another (R39).</param>
    /// <param name="place">Where it stands among the batches of its node; null if that does not matter.</param>
    /// <param name="now">The time.</param>
    public void Propose(ulong batchId, ReadOnlyMemory<byte> payload, RaftNode? node, Term onlyIn, BatchPlace? place, TimeSpan now)
    {
        bool mayTake = (onlyIn == default || node?.Term == onlyIn) && _order.Allows(place);
        ProposeResult? result = mayTake ? node?.Propose(payload) : null;
        switch (result?.Status)
        {
            case ProposeStatus.Accepted:
                _batches.Add(result.Value.Index, (result.Value.Term, batchId, now));
                _order.Pass(place);
                break;
            case ProposeStatus.TooManyUncommitted or ProposeStatus.TooManyUnapplied:
                // Another node may not hear of it, and hand it over again: nothing may overtake it. This one does, and what is behind it is refused, too, instead of queued (S22).
                if (place is { IsOwn: true })
                {
                    _order.Pass(place);
                }

                _emit(new AnswerBatchEffect(batchId, BatchOutcome.Overloaded, []));
                break;
            case ProposeStatus.TooLarge:
                // It comes from a node with higher limits. One by one its commands may fit.
                _emit(new AnswerBatchEffect(batchId, BatchOutcome.Invalid, []));
                break;
            default:
                _emit(new AnswerBatchEffect(batchId, BatchOutcome.NotTaken, []));
                break;
        }
    }

    /// <summary>Notes how far the log has come, for the batches that are under way.</summary>
    public void Observe(RaftNode node, TimeSpan now)
    {
        if (_batches.Count > 0)
        {
            _durable.Reach(node.DurableIndex, now);
            _committed.Reach(node.Commit, now);
        }
    }

    /// <summary>A read was put to the core; one that it did not take is refused at once.</summary>
    public void Accept(ulong requestId, ReadIndexStatus? status)
    {
        if (status != ReadIndexStatus.Accepted)
        {
            _emit(new AnswerReadEffect(requestId, false));
        }
    }

    /// <summary>The core says from when on reads are linearizable, or that it cannot.</summary>
    public void Take(Ready ready, TimeSpan now)
    {
        for (int i = 0; i < ready.ReadStates.Count; i++)
        {
            if (_reads.Count == ReadsMaximum)
            {
                // The store stands still, and whoever asked has asked again since: the answer to that counts for what waited before, too.
                _emit(new AnswerReadEffect(_reads[0].State.RequestId, false));
                _reads.RemoveAt(0);
            }

            _reads.Add((ready.ReadStates[i], now));
        }

        for (int i = 0; i < ready.ReadFailures.Count; i++)
        {
            _emit(new AnswerReadEffect(ready.ReadFailures[i], false));
        }
    }

    /// <summary>Entries are applied: their batches are done.</summary>
    public void Applied(IReadOnlyList<AppliedEntry> entries)
    {
        foreach (AppliedEntry entry in entries)
        {
            if (_batches.Remove(entry.Index, out (Term Term, ulong BatchId, TimeSpan ProposedAt) batch))
            {
                _emit(batch.Term == entry.Term
                    ? new AnswerBatchEffect(batch.BatchId, BatchOutcome.Applied, entry.Results)
                    {
                        Times = new BatchTimes(batch.ProposedAt, _durable.TakeThrough(entry.Index), _committed.TakeThrough(entry.Index)),
                    }
                    : new AnswerBatchEffect(batch.BatchId, BatchOutcome.Unknown, []));
            }
        }
    }

    /// <summary>Lets the reads go on whose index is applied.</summary>
    public void AnswerReads(LogIndex applied)
    {
        for (int i = _reads.Count - 1; i >= 0; i--)
        {
            if (_reads[i].State.Index <= applied)
            {
                _emit(new AnswerReadEffect(_reads[i].State.RequestId, true) { IndexKnownAt = _reads[i].KnownAt });
                _reads.RemoveAt(i);
            }
        }
    }

    /// <summary>No leader is known any more: nobody can tell when, or whether, what these reads wait for comes here.</summary>
    /// <param name="commit">What is known to be committed comes without a leader.</param>
    public void LeaderLost(LogIndex commit)
    {
        for (int i = _reads.Count - 1; i >= 0; i--)
        {
            if (_reads[i].State.Index > commit)
            {
                _emit(new AnswerReadEffect(_reads[i].State.RequestId, false));
                _reads.RemoveAt(i);
            }
        }
    }

    /// <summary>This node does not lead any more: its batches may still be committed by the next leader, or not. Nobody here can tell in time (R39).</summary>
    public void LeadershipLost()
    {
        foreach ((Term _, ulong batchId, TimeSpan _) in _batches.Values)
        {
            _emit(new AnswerBatchEffect(batchId, BatchOutcome.Unknown, []));
        }

        _batches.Clear();
        _order.Clear();
        _durable.Clear();
        _committed.Clear();
    }
}
