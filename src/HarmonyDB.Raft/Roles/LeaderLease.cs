namespace HarmonyDB.Raft.Roles;

/// <summary>
/// A leader's proof of leadership: which heartbeat rounds a quorum has confirmed, when a quorum was last heard from
/// (Raft dissertation, section 6.2), and the resulting lease (section 6.4.1).
/// </summary>
internal sealed class LeaderLease(RaftNode node, List<Progress> peers)
{
    private const int MaxUnconfirmedRounds = 4096;

    private readonly Queue<(ulong Round, TimeSpan SentAt)> _unconfirmed = new();
    private TimeSpan? _leaseFrom;
    private bool _leaseForfeited;
    private (TimeSpan HeardAt, TimeSpan Until) _extension = (TimeSpan.MinValue, TimeSpan.MinValue);

    /// <summary>
    /// The number of the last round of heartbeats; rounds count up from 1 and are never repeated (R18).
    /// </summary>
    public ulong Round { get; private set; }

    /// <summary>The last round that a quorum has confirmed, this member included.</summary>
    public ulong ConfirmedRound =>
        Quorum.Reached(node.Configuration, this, static (authority, member) => authority.ConfirmedBy(member));

    /// <summary>The last moment by which a quorum had been heard from, this member included.</summary>
    public TimeSpan QuorumHeardAt =>
        TimeSpan.FromTicks(
            (long)Quorum.Reached(node.Configuration, this, static (authority, member) => authority.HeardFrom(member)));

    /// <summary>
    /// When a leader that hears from no quorum must step down. By then each of its followers will have campaigned.
    /// </summary>
    public TimeSpan LostAt
    {
        get
        {
            var heardAt = QuorumHeardAt;
            var lostAt = heardAt + node.Options.ElectionTimeoutMaximum;
            return _extension.HeardAt == heardAt && _extension.Until > lostAt ? _extension.Until : lostAt;
        }
    }

    /// <summary>Whether a quorum was heard so recently that it certainly still follows.</summary>
    public bool IsRecentlyConfirmed => node.Now - QuorumHeardAt < node.Options.ElectionTimeoutMinimum;

    /// <summary>
    /// Whether no other leader can exist now. A quorum that responded to a heartbeat withholds its votes for the
    /// minimum election timeout from the time of sending, and that period has not passed even with the maximum clock
    /// drift.
    /// </summary>
    public bool HasLease => LeaseUntil is { } until && node.Now < until;

    /// <summary>When the last confirmed round began. Any later leader is elected after that.</summary>
    public TimeSpan? ConfirmedAt => _leaseFrom;

    /// <summary>When the lease ends unless it is extended; null when there is none.</summary>
    public TimeSpan? LeaseUntil =>
        _leaseFrom is { } from && !_leaseForfeited ? from + node.Options.LeaseDuration : null;

    /// <summary>
    /// Whether no quorum was heard for too long. After a late tick, timely responses may still be queued, so the
    /// deadline is extended once by two heartbeat intervals.
    /// </summary>
    public bool IsLost(bool isLate)
    {
        var heardAt = QuorumHeardAt;
        if (isLate && node.Now >= LostAt && _extension.HeardAt != heardAt)
        {
            _extension = (heardAt, node.Now + (2 * node.Options.HeartbeatInterval));
        }
        return node.Now >= LostAt;
    }

    /// <summary>Starts a round of heartbeats.</summary>
    public void StartRound()
    {
        Round++;
        if (node.Options.LeaseReads || node.Configuration.ReadLeases is not null)
        {
            _unconfirmed.Enqueue((Round, node.Now));
        }
        // Without check-quorum, a leader that is cut off starts rounds forever.
        if (_unconfirmed.Count > MaxUnconfirmedRounds)
        {
            _unconfirmed.Dequeue();
        }
    }

    /// <summary>
    /// Extends the lease to what the last confirmed round allows, counted from when that round was sent.
    /// </summary>
    public void Confirmed()
    {
        var confirmed = ConfirmedRound;
        while (_unconfirmed.TryPeek(out var round) && round.Round <= confirmed)
        {
            _leaseFrom = round.SentAt;
            _unconfirmed.Dequeue();
        }
    }

    /// <summary>
    /// Gives up the lease when a member is asked to campaign, since votes are then no longer withheld. This is
    /// permanent for the term: the request may arrive long after the transfer has timed out here.
    /// </summary>
    public void ForfeitLease() => _leaseForfeited = true;

    /// <summary>
    /// The configuration has changed. Earlier rounds no longer extend the lease, since the members that confirm them
    /// need not be a quorum of the new configuration.
    /// </summary>
    public void Reconfigured()
    {
        _unconfirmed.Clear();
        _leaseFrom = null;
    }

    private ulong ConfirmedBy(MemberId member)
    {
        var confirmed = member == node.Id ? Round : 0;
        foreach (var peer in peers)
        {
            confirmed = peer.Member == member ? peer.ConfirmedRound : confirmed;
        }
        return confirmed;
    }

    private ulong HeardFrom(MemberId member)
    {
        var heard = member == node.Id ? node.Now : TimeSpan.Zero;
        foreach (var peer in peers)
        {
            heard = peer.Member == member ? peer.HeardAt : heard;
        }
        return (ulong)Math.Max(0, heard.Ticks);
    }
}
