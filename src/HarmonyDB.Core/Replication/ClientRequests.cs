using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The client batches and reads that the core has accepted. Each gets exactly one response. Pure.</summary>
internal sealed class ClientRequests
{
    private const int ReadsMaximum = 1024;

    private readonly Action<ReplicaEffect> _emit;
    private readonly BatchOrder _order = new();
    private readonly SortedDictionary<LogIndex, (Term Term, ulong BatchId, TimeSpan ProposedAt)> _batches = [];
    private readonly IndexTimes _durable = new();
    private readonly IndexTimes _committed = new();
    private readonly List<(ReadState State, TimeSpan KnownAt)> _reads = [];

    /// <summary>Creates an empty set of requests.</summary>
    /// <param name="emit">Receives the effects.</param>
    public ClientRequests(Action<ReplicaEffect> emit)
    {
        _emit = emit;
        Forwarded = new ForwardedEntries(emit);
    }

    /// <summary>The batches that followers complete themselves.</summary>
    public ForwardedEntries Forwarded { get; }

    /// <summary>Whether any batch is in flight.</summary>
    public bool AnyBatch => _batches.Count > 0 || Forwarded.AnyAwaited;

    /// <summary>Proposes a batch of commands.</summary>
    /// <param name="batchId">Identifies the response.</param>
    /// <param name="payload">The commands.</param>
    /// <param name="node">The Raft core; null before the bootstrap.</param>
    /// <param name="onlyIn">
    /// The term in which this node must lead; none for any term. A decision made in one term must not be proposed in
    /// another (R39).
    /// </param>
    /// <param name="place">Its position among its node's batches; null if the order does not matter.</param>
    /// <param name="now">The current time.</param>
    public void Propose(
        ulong batchId, ReadOnlyMemory<byte> payload, RaftNode? node, Term onlyIn, BatchPlace? place, TimeSpan now)
    {
        bool mayTake = (onlyIn == default || node?.Term == onlyIn) && _order.Allows(place);
        ProposeResult? result = mayTake ? node?.Propose(payload) : null;
        switch (result?.Status)
        {
            case ProposeStatus.Accepted:
                _batches.Add(result.Value.Index, (result.Value.Term, batchId, now));
                _order.NoteAccepted(place);
                if (place?.Ticket is { } ticket)
                {
                    Forwarded.Appended(ticket, node!);
                }

                break;
            case ProposeStatus.TooManyUncommitted or ProposeStatus.TooManyUnapplied:
                // Its node sends the commands again, so nothing may overtake it (S22).
                _emit(new CompleteBatchEffect(batchId, BatchOutcome.Overloaded, []));
                break;
            case ProposeStatus.TooLarge:
                // The sender has higher limits than this node. The commands may fit one at a time.
                _emit(new CompleteBatchEffect(batchId, BatchOutcome.Invalid, []));
                break;
            default:
                _emit(new CompleteBatchEffect(batchId, BatchOutcome.NotTaken, []));
                break;
        }
    }

    /// <summary>
    /// Records when entries became durable and committed, for the stage durations of the batches in flight.
    /// </summary>
    public void Observe(RaftNode node, TimeSpan now)
    {
        if (_batches.Count > 0)
        {
            _durable.Reach(node.DurableIndex, now);
            _committed.Reach(node.Commit, now);
        }
    }

    /// <summary>Records a read that was passed to the core. Rejects it at once if the core did.</summary>
    public void Accept(ulong requestId, ReadIndexStatus? status)
    {
        if (status != ReadIndexStatus.Accepted)
        {
            _emit(new CompleteReadEffect(requestId, false));
        }
    }

    /// <summary>Processes the read indexes that the core has confirmed or rejected.</summary>
    public void Take(Ready ready, TimeSpan now)
    {
        for (int i = 0; i < ready.ReadStates.Count; i++)
        {
            if (_reads.Count == ReadsMaximum)
            {
                // The store is stalled, and the client has retried since. The response to the retry also covers the
                // older reads.
                _emit(new CompleteReadEffect(_reads[0].State.RequestId, false));
                _reads.RemoveAt(0);
            }

            _reads.Add((ready.ReadStates[i], now));
        }

        for (int i = 0; i < ready.ReadFailures.Count; i++)
        {
            _emit(new CompleteReadEffect(ready.ReadFailures[i], false));
        }
    }

    /// <summary>Completes the batches of the applied entries.</summary>
    public void Applied(IReadOnlyList<AppliedEntry> entries)
    {
        Forwarded.Applied(entries);
        foreach (AppliedEntry entry in entries)
        {
            if (_batches.Remove(entry.Index, out (Term Term, ulong BatchId, TimeSpan ProposedAt) batch))
            {
                _emit(batch.Term == entry.Term
                    ? new CompleteBatchEffect(batch.BatchId, BatchOutcome.Applied, entry.Results)
                    {
                        Times = new BatchTimes(
                            batch.ProposedAt, _durable.TakeThrough(entry.Index), _committed.TakeThrough(entry.Index)),
                    }
                    : new CompleteBatchEffect(batch.BatchId, BatchOutcome.Unknown, []));
            }
        }
    }

    /// <summary>Releases the reads whose index is applied.</summary>
    public void CompleteReads(LogIndex applied)
    {
        for (int i = _reads.Count - 1; i >= 0; i--)
        {
            if (_reads[i].State.Index <= applied)
            {
                _emit(new CompleteReadEffect(_reads[i].State.RequestId, true) { IndexKnownAt = _reads[i].KnownAt });
                _reads.RemoveAt(i);
            }
        }
    }

    /// <summary>Fails the reads whose entries may never be applied: the leader is lost, or the store stalls.</summary>
    /// <param name="last">The last entry that is applied all the same.</param>
    public void FailReadsAfter(LogIndex last)
    {
        for (int i = _reads.Count - 1; i >= 0; i--)
        {
            if (_reads[i].State.Index > last)
            {
                _emit(new CompleteReadEffect(_reads[i].State.RequestId, false));
                _reads.RemoveAt(i);
            }
        }
    }

    /// <summary>
    /// Reports the batches in flight as unknown when leadership is lost. The next leader may or may not commit them,
    /// and this node cannot find out in time (R39).
    /// </summary>
    public void LeadershipLost()
    {
        foreach ((Term _, ulong batchId, TimeSpan _) in _batches.Values)
        {
            _emit(new CompleteBatchEffect(batchId, BatchOutcome.Unknown, []));
        }

        _batches.Clear();
        _order.Clear();
        _durable.Clear();
        _committed.Clear();
    }
}
