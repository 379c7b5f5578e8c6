namespace HarmonyDB.Raft;

/// <summary>
/// Reads that wait for a read index. They are batched until a round starts, and share its result. Round numbers are
/// never reused (R18), and confirming a round confirms all earlier ones, so a lost message delays a read only until the
/// next round (R21).
/// </summary>
internal sealed class ReadIndexQueue(int maximumRequests)
{
    private readonly Queue<Batch> _rounds = new();
    private List<ReadRequest> _waiting = [];
    private int _asked;

    /// <summary>How many reads wait, in rounds or before them.</summary>
    public int Count => _waiting.Count + _asked;

    /// <summary>Whether reads wait for a round to start.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>Whether a round with reads is in flight.</summary>
    public bool HasRound => _rounds.Count > 0;

    /// <summary>The oldest round with reads, and its index. There must be one.</summary>
    public (ulong Round, LogIndex Index) Oldest => (_rounds.Peek().Round, _rounds.Peek().Index);

    /// <summary>Adds a read, unless too many wait already.</summary>
    public bool TryAdd(ReadRequest request)
    {
        if (!request.From.IsNone)
        {
            // A follower's request ids increase, and the response to a later request covers the earlier ones. Only the
            // last needs an entry.
            for (var i = 0; i < _waiting.Count; i++)
            {
                if (_waiting[i].From == request.From)
                {
                    _waiting[i] = request with
                    {
                        RequestId = Math.Max(request.RequestId, _waiting[i].RequestId),
                        WantsLease = request.WantsLease || _waiting[i].WantsLease,
                    };
                    return true;
                }
            }
        }
        if (Count >= maximumRequests)
        {
            return false;
        }
        _waiting.Add(request);
        return true;
    }

    /// <summary>A round starts; the reads waiting so far share it.</summary>
    /// <param name="round">Its number, above all before it.</param>
    /// <param name="index">The read index that holds if the round succeeds, when known by now.</param>
    public void StartRound(ulong round, LogIndex index)
    {
        if (_waiting.Count > 0)
        {
            _asked += _waiting.Count;
            _rounds.Enqueue(new Batch(round, index, _waiting));
            _waiting = [];
        }
    }

    /// <summary>Takes the reads of one of the rounds up to this one; false when none is left.</summary>
    public bool TryComplete(ulong round, out LogIndex index, out IReadOnlyList<ReadRequest> requests)
    {
        if (!_rounds.TryPeek(out var batch) || batch.Round > round)
        {
            index = LogIndex.Zero;
            requests = [];
            return false;
        }
        _rounds.Dequeue();
        _asked -= batch.Requests.Count;
        index = batch.Index;
        requests = batch.Requests;
        return true;
    }

    /// <summary>Fails all local reads. Members that forwarded reads learn of the new leader on their own.</summary>
    public void FailAll(Outbox outbox)
    {
        while (TryComplete(ulong.MaxValue, out _, out var requests))
        {
            Fail(requests, outbox);
        }
        Fail(_waiting, outbox);
        _waiting = [];
    }

    /// <summary>Fails the local reads among these.</summary>
    public static void Fail(IReadOnlyList<ReadRequest> requests, Outbox outbox)
    {
        foreach (var request in requests)
        {
            if (request.From.IsNone)
            {
                outbox.Fail(request.RequestId);
            }
        }
    }

    private sealed record Batch(ulong Round, LogIndex Index, IReadOnlyList<ReadRequest> Requests);
}
