namespace HarmonyDB.Raft.Roles;

/// <summary>A follower's read lease, and its requests for one. Both end with the follower's term and role.</summary>
internal sealed class ReadLease(RaftNode node)
{
    // Those that could still give a lease, oldest first.
    private readonly Queue<(ulong Id, TimeSpan Until)> _requests = new();
    private (LogIndex Floor, TimeSpan Until)? _grant;
    private TimeSpan? _until;
    private TimeSpan _nextRequest = TimeSpan.MinValue;

    /// <summary>When the lease ends; null if none is in effect.</summary>
    public TimeSpan? Until => _grant is { } grant && Has(grant.Floor) ? grant.Until : _until;

    /// <summary>Whether the next ReadIndex request is to ask for a lease.</summary>
    public bool IsDue => node.WantsReadLease && node.Configuration.ReadLeases is not null && node.Now >= _nextRequest;

    /// <summary>Notes a ReadIndex request that is being sent, and returns whether it asks for a lease.</summary>
    public bool TryRequest(ulong id)
    {
        if (!IsDue)
        {
            return false;
        }
        while (_requests.TryPeek(out var oldest) && oldest.Until <= node.Now)
        {
            _requests.Dequeue();
        }
        _requests.Enqueue((id, node.Now + node.Configuration.ReadLeases!.Duration));
        _nextRequest = node.Now + (node.Options.HeartbeatInterval / 2);
        return true;
    }

    /// <summary>Takes a grant. The response to a request also covers the earlier ones.</summary>
    public void Granted(ulong id, LogIndex floor)
    {
        while (_requests.TryPeek(out var request) && request.Id <= id)
        {
            _requests.Dequeue();
            _until = Until;
            _grant = (floor, request.Until);
        }
    }

    /// <summary>Discards the lease and the open requests.</summary>
    public void Drop()
    {
        _requests.Clear();
        _until = null;
        _grant = null;
    }

    // A log that ends in the leader's term is a prefix of the leader's.
    private bool Has(LogIndex floor) => node.LastIndex >= floor && node.Log.LastTerm == node.Term;
}
