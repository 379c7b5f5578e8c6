using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>
/// Linearizable reads that wait for a read index. One request covers all reads that arrived before it was sent. The
/// next is sent, with a new id (R18), when that one is confirmed, rejected or late, so a lost message does not block
/// later reads (R21). A late response still counts; otherwise no read could proceed if every response took longer than
/// the retry interval.
/// </summary>
internal sealed class PendingReads
{
    private const int MaxRounds = 1024;

    private readonly int _requestsMaximum;
    private readonly TimeSpan _retryAfter;
    private readonly Action<object, object> _reply;
    private readonly Queue<Read> _waiting = new();
    private readonly Queue<Round> _asked = new();
    private ulong _lastSequence;
    private ulong _lastRequestId;
    private TimeSpan _askedAt;
    private bool _refused;

    /// <summary>Creates an empty set.</summary>
    public PendingReads(int requestsMaximum, TimeSpan retryAfter, Action<object, object> reply)
    {
        _reply = reply;
        _requestsMaximum = requestsMaximum;
        _retryAfter = retryAfter;
    }

    /// <summary>Whether nothing waits.</summary>
    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>How many reads wait.</summary>
    public int Count => _waiting.Count;

    /// <summary>Queues a read, or rejects it if there are too many.</summary>
    public void Add(object requester, SubmitRead read, TimeSpan now)
    {
        if (_waiting.Count >= _requestsMaximum)
        {
            _reply(requester, new ReadResponse(new TooManyRequestsException(
                $"{_requestsMaximum} reads are waiting on this node already (harmony.limits.max-pending-requests).")));
        }
        else
        {
            _waiting.Enqueue(new Read(++_lastSequence, requester, now, now + read.Timeout, read.MayDivert));
        }
    }

    /// <summary>The id of the request to send now, if one is due.</summary>
    public bool TryAsk(TimeSpan now, out ulong requestId)
    {
        requestId = 0;
        bool late = now - _askedAt >= _retryAfter;
        if (_waiting.Count == 0 || ((_asked.Count > 0 || _refused) && !late))
        {
            return false;
        }

        if (_asked.Count == MaxRounds)
        {
            _asked.Dequeue();
        }

        _refused = false;
        _askedAt = now;
        requestId = ++_lastRequestId;
        _asked.Enqueue(new Round(requestId, _lastSequence, now));
        return true;
    }

    /// <summary>Completes a request and the reads that it covers.</summary>
    /// <returns>
    /// When the oldest of those reads arrived, and when the request was sent; null if there were none.
    /// </returns>
    public (TimeSpan ArrivedAt, TimeSpan AskedAt)? Complete(ulong requestId, bool confirmed)
    {
        bool known = false;
        ulong through = 0;
        TimeSpan askedAt = default;
        while (_asked.TryPeek(out Round request) && request.RequestId <= requestId)
        {
            // Earlier requests cover only reads that this one covers too.
            _asked.Dequeue();
            known = true;
            through = request.Through;
            askedAt = request.At;
        }

        if (!known)
        {
            return null;
        }

        _refused = !confirmed;
        (TimeSpan, TimeSpan)? oldest = null;
        while (confirmed && _waiting.TryPeek(out Read read) && read.Sequence <= through)
        {
            _waiting.Dequeue();
            oldest ??= (read.ArrivedAt, askedAt);
            _reply(read.Requester, ReadResponse.Passed);
        }

        return oldest;
    }

    /// <summary>A leader is known, so a rejected request is retried at once.</summary>
    public void LeaderChanged() => _refused = false;

    /// <summary>Fails the reads that are past their deadline, and releases those that go elsewhere.</summary>
    /// <returns>When the oldest failed one arrived; null if there were none.</returns>
    public TimeSpan? Expire(TimeSpan now, bool diverts)
    {
        TimeSpan? oldest = null;

        // Deadlines are not in queue order, so rotate the whole queue once to keep the order of the rest.
        for (int i = _waiting.Count; i > 0; i--)
        {
            Read read = _waiting.Dequeue();
            if (read.Deadline <= now)
            {
                oldest ??= read.ArrivedAt;
                _reply(read.Requester, new ReadResponse(
                    new RequestTimeoutException("No leader could confirm the read before its deadline.")));
            }
            else if (diverts && read.MayDivert)
            {
                _reply(read.Requester, ReadResponse.Diverted);
            }
            else
            {
                _waiting.Enqueue(read);
            }
        }

        return oldest;
    }

    /// <summary>Fails all waiting reads when the node stops.</summary>
    public void Stop()
    {
        while (_waiting.TryDequeue(out Read read))
        {
            _reply(read.Requester, new ReadResponse(new NodeStoppedException("The node is stopping.")));
        }
    }

    private readonly record struct Read(
        ulong Sequence, object Requester, TimeSpan ArrivedAt, TimeSpan Deadline, bool MayDivert);

    // A request for a read index, which covers the reads up to a sequence number.
    private readonly record struct Round(ulong RequestId, ulong Through, TimeSpan At);
}
