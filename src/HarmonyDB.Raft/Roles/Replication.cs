using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Replicates a leader's log: decides what each peer is sent next, and processes its responses (Raft paper, sections
/// 5.3 and 7). The peers are the members of the configuration in force and, for a while, those that it removed.
/// </summary>
internal sealed class Replication(RaftNode node, ReadGrants grants)
{
    private readonly List<Progress> _peers = [];

    /// <summary>The peers.</summary>
    public List<Progress> Peers => _peers;

    /// <summary>The status of each peer.</summary>
    public IReadOnlyList<PeerStatus> Statuses
    {
        get
        {
            var statuses = new PeerStatus[_peers.Count];
            for (var i = 0; i < statuses.Length; i++)
            {
                var peer = _peers[i];
                statuses[i] = new PeerStatus(
                    peer.Member, peer.Match, peer.Next, peer.State, peer.InflightAppends,
                    peer.InflightBytes)
                { HeardAt = peer.HeardAt };
            }
            return statuses;
        }
    }

    /// <summary>The last index that all peers are known to hold.</summary>
    public LogIndex LowestMatch
    {
        get
        {
            var lowest = Log.LastIndex;
            foreach (var peer in _peers)
            {
                lowest = LogIndex.Min(lowest, peer.Match);
            }
            return lowest;
        }
    }

    /// <summary>Whether <see cref="Send"/> has something to do.</summary>
    public bool IsDue { get; set; }

    private RaftLog Log => node.Log;

    /// <summary>The progress of a peer; null if the member is not a peer.</summary>
    public Progress? Find(MemberId member)
    {
        foreach (var peer in _peers)
        {
            if (peer.Member == member)
            {
                return peer;
            }
        }
        return null;
    }

    /// <summary>
    /// Follows the configuration in force. A removed member stays a peer until it has learned of its removal (R5).
    /// </summary>
    public void Reconfigure()
    {
        foreach (var peer in _peers)
        {
            var isMember = node.Configuration.IsMember(peer.Member);
            if (isMember)
            {
                peer.RemovedAt = LogIndex.Zero;
                peer.RemovalDeadline = TimeSpan.MaxValue;
            }
            else if (peer.RemovedAt == LogIndex.Zero)
            {
                peer.RemovedAt = node.ConfigurationIndex;
            }
        }
        foreach (var member in node.Configuration.Members)
        {
            if (member != node.Id && Find(member) is null)
            {
                _peers.Add(new Progress(member, Log.LastIndex.Next, node.Now));
            }
        }
        IsDue = true;
    }

    /// <summary>
    /// Whether a member may become a voter: it is active and not lagging (Raft dissertation, section 4.2.1). An absent
    /// voter would enlarge the quorum without contributing to it, perhaps permanently.
    /// </summary>
    public bool HasCaughtUp(MemberId member) =>
        member == node.Id
        || (Find(member) is { IsReplicating: true } peer
            && peer.RemovedAt == LogIndex.Zero
            && node.Now - peer.HeardAt < node.Options.ElectionTimeoutMaximum
            && peer.Match + (ulong)node.Options.MaximumPromotionLagEntries >= Log.LastIndex);

    /// <summary>Processes a peer's response to AppendEntries.</summary>
    /// <returns>Whether its match index advanced.</returns>
    public bool Answered(Progress peer, AppendEntriesResponse message)
    {
        if (message.MatchIndex > Log.LastIndex)
        {
            node.Drop(DropReason.MatchBeyondLast);
            return false;
        }
        if (!message.Success)
        {
            var refused = message.MatchIndex;
            if (peer.State == ProgressState.Probe && refused == peer.Match && peer.Next == peer.Match.Next
                && peer.Match > LogIndex.Zero)
            {
                node.Drop(DropReason.AssertedEntriesLost);
                peer.Lost();
            }
            var possibleMatch = Log.HighestPossibleMatch(message.ConflictIndex, message.ConflictTerm);
            IsDue |= peer.Refused(refused, possibleMatch);
            return false;
        }
        var moved = peer.Accepted(message.MatchIndex, Log.FirstIndex);
        IsDue |= peer.Match < Log.LastIndex || peer.CanLearn(Log.Commit) || peer.RemovedAt > LogIndex.Zero;
        return moved;
    }

    /// <summary>Processes a peer's heartbeat response.</summary>
    public void Confirmed(Progress peer, ulong round)
    {
        peer.Confirmed(round);
        // Delivery is at most once, so a lagging peer may have missed any message. If there is nothing new to send, an
        // empty AppendEntries after the last entry sent makes it either acknowledge all entries or reject.
        if (peer.Match < Log.LastIndex && !TrySendEntries(peer) && peer.PendingRead is null
            && peer.State != ProgressState.Snapshot)
        {
            SendAppend(peer, []);
        }
    }

    /// <summary>Entries for a peer were read back.</summary>
    public void EntriesRead(LogRead request, IReadOnlyList<Entry> entries)
    {
        if (Find(request.Peer) is not { } peer || peer.PendingRead?.Id != request.Id)
        {
            return;
        }
        peer.PendingRead = null;
        if (request.From < Log.FirstIndex)
        {
            // The log was compacted in the meantime: the peer needs a snapshot now.
            IsDue = true;
            return;
        }
        Log.CheckRead(request, entries);
        peer.ReadBack = entries;
        // Retrying at once after an empty read would spin. The next heartbeat response triggers the retry.
        IsDue |= entries.Count > 0;
    }

    /// <summary>Requests a snapshot in place of the entries that are being read back for a peer.</summary>
    public bool TryPreferSnapshot(LogRead request)
    {
        if (Find(request.Peer) is not { } peer || peer.PendingRead?.Id != request.Id
            || peer.Next > request.From || request.From > node.Applied)
        {
            return false;
        }
        RequestSnapshot(peer, node.Applied);
        return peer.State == ProgressState.Snapshot;
    }

    /// <summary>Sends what can be sent now.</summary>
    public void Send()
    {
        IsDue = false;
        foreach (var peer in _peers)
        {
            while (TrySendEntries(peer))
            {
            }
            if (peer.CanLearn(Log.Commit))
            {
                SendNotice(peer);
            }
        }
        DropRemoved();
    }

    /// <summary>Tells a peer what is committed, and what it may commit itself.</summary>
    public void SendNotice(Progress peer) => SendAppend(peer, [], isNotice: true);

    /// <summary>Marks the peers with whose responses a round has just reached a quorum.</summary>
    public void MarkFastest(ulong round)
    {
        foreach (var peer in _peers)
        {
            peer.IsInFastestQuorum = peer.ConfirmedRound >= round;
        }
    }

    /// <summary>Sends a heartbeat to each peer, or only to the fastest quorum and those that may be ahead.</summary>
    public void SendHeartbeats(ulong round, bool isForAll)
    {
        foreach (var peer in _peers)
        {
            if (isForAll || peer.IsInFastestQuorum || peer.Delegated > Log.Commit)
            {
                var commit = LogIndex.Min(Log.Commit, peer.Match);
                Log.TryTermAt(commit, out var term);
                node.Outbox.Send(new Heartbeat(node.Id, peer.Member, node.Term, commit, round)
                {
                    CommitTerm = term,
                    Delegated = OpenDelegation(peer),
                });
                peer.CommitSent(commit);
            }
        }
        DropRemoved();
    }

    private LogIndex OpenDelegation(Progress peer) => peer.Delegated > Log.Commit ? peer.Delegated : LogIndex.Zero;

    private bool TrySendEntries(Progress peer)
    {
        if (peer.State == ProgressState.Snapshot || peer.Next > Log.LastIndex)
        {
            return false;
        }
        if (peer.Next < Log.FirstIndex)
        {
            RequestSnapshot(peer, Log.FirstIndex.Previous);
            return false;
        }
        var allowance = peer.Allowance(node.Options);
        if (allowance == 0 || peer.PendingRead is not null)
        {
            return false;
        }
        var entries = peer.ReadBack;
        peer.ReadBack = [];
        if (entries.Count == 0 || entries[0].Index != peer.Next)
        {
            if (peer.Next < Log.TailFirstIndex)
            {
                peer.PendingRead = new LogRead(
                    node.Numbers.NextLogRead(), peer.Next, Log.TailFirstIndex, allowance, peer.Member);
                node.Outbox.Read(peer.PendingRead);
                return false;
            }
            entries = Log.Slice(peer.Next, Log.LastIndex.Next, allowance);
        }
        if (!peer.CanSend(entries, node.Options))
        {
            // Keep the entries until they fit the in-flight limit. Reading them again would not help.
            peer.ReadBack = peer.Next < Log.TailFirstIndex ? entries : [];
            return false;
        }
        SendAppend(peer, entries);
        return true;
    }

    private void SendAppend(Progress peer, IReadOnlyList<Entry> entries, bool isNotice = false)
    {
        // Without the term of the entry before nothing can be compared, and term zero would match anything (R42).
        if (Log.TryTermAt(peer.Next.Previous, out var previousTerm))
        {
            node.Outbox.Send(new AppendEntries(
                node.Id, peer.Member, node.Term, peer.Next.Previous, previousTerm, entries,
                Log.Commit)
            {
                IsNotice = isNotice,
                Delegated = OpenDelegation(peer),
                WantsReceipt = entries.Count > 0 && grants.Find(peer.Member)?.Holds(node.Now) == true,
            });
            peer.Sent(entries, Log.Commit);
        }
    }

    // A removed member needs no snapshot; it learns of its removal when it requests votes. A peer with an unanswered
    // probe gets none until it responds.
    private void RequestSnapshot(Progress peer, LogIndex minimum)
    {
        if (peer.RemovedAt == LogIndex.Zero && !peer.IsProbeSent)
        {
            peer.AwaitSnapshot(minimum);
            node.Outbox.Request(new SnapshotRequest(peer.Member, minimum, node.Term));
        }
    }

    private void DropRemoved()
    {
        for (var i = _peers.Count - 1; i >= 0; i--)
        {
            var peer = _peers[i];
            if (peer.RemovedAt == LogIndex.Zero || Log.Commit < peer.RemovedAt)
            {
                continue;
            }
            if (peer.RemovalDeadline == TimeSpan.MaxValue)
            {
                peer.RemovalDeadline = node.Now + node.Options.ElectionTimeoutMaximum;
            }
            if (peer.Knows(peer.RemovedAt) || node.Now >= peer.RemovalDeadline)
            {
                _peers.RemoveAt(i);
            }
        }
    }
}
