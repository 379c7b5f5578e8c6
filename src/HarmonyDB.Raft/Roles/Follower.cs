using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Grants votes, accepts entries from the term's leader, forwards reads to it, and campaigns when it falls silent.
/// </summary>
internal sealed class Follower(RaftNode node) : RoleBehavior(node)
{
    private readonly ReadIndexQueue _reads = new(node.Options.MaximumPendingReads);
    private readonly ElectionTimer _electionTimer = new(node);
    private readonly ReadLease _lease = new(node);
    private TimeSpan _forwardDeadline;
    private ulong _forwardedRound;
    private bool _campaignsWhenApplied;
    private LogIndex _delegated;

    /// <inheritdoc/>
    public override Role Role => Role.Follower;

    /// <inheritdoc/>
    public override TimeSpan Deadline =>
        _reads.HasRound && _forwardDeadline < _electionTimer.Deadline ? _forwardDeadline : _electionTimer.Deadline;

    /// <inheritdoc/>
    public override HeldLease? HeldLease => _lease.Until is { } until ? new(until, Log.LastIndex) : null;

    /// <inheritdoc/>
    public override void Enter() => _electionTimer.Restart();

    /// <inheritdoc/>
    public override void Leave() => _reads.FailAll(Node.Outbox);

    /// <inheritdoc/>
    public override void KeepLeader() => _electionTimer.Restart();

    /// <inheritdoc/>
    public override void Tick(bool isLate)
    {
        if (_electionTimer.HasElapsed(isLate))
        {
            if (!Node.Pace.AwaitsVotes && Node.TryCampaign())
            {
                return;
            }
            // A member that may not campaign keeps waiting, but stops redirecting clients to the silent leader.
            _electionTimer.Restart();
            Node.Leader = MemberId.None;
            _reads.FailAll(Node.Outbox);
        }
        if (_reads.HasRound && Node.Now >= _forwardDeadline)
        {
            ForwardReads();
        }
    }

    /// <inheritdoc/>
    public override void Step(RaftMessage message)
    {
        var configuration = Node.Configuration;
        switch (message)
        {
            case RequestVote vote when Node.Ballot.Answer(vote):
                _electionTimer.Restart(Node.Options.DrawElectionTimeout(Node.Random) + Node.Pace.Allowance);
                break;
            case TimeoutNow when message.From == Node.Leader:
                OnTimeoutNow();
                break;
            case AppendEntries append when FollowsLeader(append):
                OnAppendEntries(append);
                break;
            case Heartbeat heartbeat when FollowsLeader(heartbeat):
                OnHeartbeat(heartbeat);
                break;
            case InstallSnapshot install when FollowsLeader(install):
                OnInstallSnapshot(install);
                break;
            case ReadIndexResponse response when response.From == Node.Leader:
                OnReadIndexResponse(response);
                break;
            case ReadIndexRequest request:
                RefuseRead(request);
                break;
        }
        // The next leader may know only the new configuration, and wait for none of the old one's leases.
        if (configuration != Node.Configuration)
        {
            _lease.Drop();
        }
    }

    /// <inheritdoc/>
    public override ReadIndexStatus ReadIndex(ulong requestId, bool mayUseLease)
    {
        if (Node.Leader.IsNone)
        {
            return ReadIndexStatus.NoLeader;
        }
        if (!_reads.TryAdd(new ReadRequest(requestId, MemberId.None)))
        {
            return ReadIndexStatus.TooManyPending;
        }
        if (!_reads.HasRound)
        {
            ForwardReads();
        }
        return ReadIndexStatus.Accepted;
    }

    /// <inheritdoc/>
    public override void Applied()
    {
        if (_campaignsWhenApplied && Node.Ballot.CanCampaign)
        {
            Node.Campaign(isLeadershipTransfer: true);
        }
    }

    /// <inheritdoc/>
    public override void Persisted() => CommitDelegated(_delegated);

    // An entry of this term came from this leader, so both disks have the same log up to it (R68, R69).
    private void CommitDelegated(LogIndex delegated)
    {
        _delegated = LogIndex.Max(_delegated, delegated);
        var flushedByBoth = LogIndex.Min(_delegated, Log.DurableIndex);
        if (flushedByBoth > Log.Commit && Log.Matches(flushedByBoth, Node.Term))
        {
            Node.CommitTo(flushedByBoth);
        }
    }

    private void OnTimeoutNow()
    {
        if (!Node.Ballot.CanCampaign)
        {
            // A leader that removes itself sends this once, right after it announces the commit (R15). The request must
            // not be lost because that change is not applied yet.
            _campaignsWhenApplied = Node.HasUnappliedConfiguration;
            if (!_campaignsWhenApplied)
            {
                Node.Drop(DropReason.CannotStand);
            }
            return;
        }
        // The leader has resigned, so its successor needs no pre-vote and the followers do not withhold their votes.
        Node.Campaign(isLeadershipTransfer: true);
    }

    private bool FollowsLeader(RaftMessage message)
    {
        if (!Node.Leader.IsNone && Node.Leader != message.From)
        {
            Node.Drop(DropReason.SecondLeader);
            return false;
        }
        if (Node.HasLostEntries)
        {
            // Any response would count towards the leader's quorum. A later leader assumes nothing about this log.
            Node.Drop(DropReason.CommitBeyondLast);
            return false;
        }
        // A leader that still wants the transfer repeats it after the next response. A commit notice gets no response.
        _campaignsWhenApplied &= message is AppendEntries { IsNotice: true };
        Node.Leader = message.From;
        Node.Ballot.LeaderHeard();
        _electionTimer.Restart();
        return true;
    }

    private void OnAppendEntries(AppendEntries message)
    {
        if (message.PrevLogIndex < Log.FirstIndex.Previous)
        {
            // Compacted entries are committed, so the leader has them too. Let it continue from the commit index.
            Accept(message.From, Log.Commit);
            return;
        }
        if (!Log.Matches(message.PrevLogIndex, message.PrevLogTerm))
        {
            Refuse(message);
            return;
        }
        if (Log.UndurableBytes > Node.Options.MaximumTailBytes)
        {
            Node.Drop(DropReason.Overloaded);
            return;
        }
        var known = CountKnown(message.Entries);
        if (!ConfigurationChange.TryDecode(
            Node.Options.ConfigurationCodec, message.Entries, known, out var configurations))
        {
            Node.Drop(DropReason.UnreadableConfiguration);
            return;
        }
        var lastIndex = message.PrevLogIndex + (ulong)message.Entries.Count;
        if (known < message.Entries.Count)
        {
            var first = message.Entries[known].Index;
            if (first <= Log.Commit)
            {
                Node.Drop(DropReason.ConflictsWithCommitted);
                return;
            }
            if (first <= Log.LastIndex)
            {
                Node.TruncateFrom(first);
            }
            for (var i = known; i < message.Entries.Count; i++)
            {
                Node.Append(
                    message.Entries[i],
                    message.Entries[i].Kind == EntryKind.Configuration ? configurations!.Dequeue() : null);
            }
        }
        // Only up to the entries of this message are the logs known to agree (Raft paper, figure 2).
        Node.CommitTo(LogIndex.Min(message.LeaderCommit, lastIndex));
        CommitDelegated(message.Delegated);
        if (message.WantsReceipt)
        {
            Node.Outbox.Send(new EntriesReceived(Node.Id, message.From, Node.Term, lastIndex));
        }
        if (!message.IsNotice)
        {
            Accept(message.From, lastIndex);
        }
    }

    // A late or duplicate message may hold entries that the log already has, with newer ones after them. Truncating
    // there would lose the newer ones (R40).
    private int CountKnown(IReadOnlyList<Entry> entries)
    {
        var known = 0;
        while (known < entries.Count && Log.Matches(entries[known].Index, entries[known].Term))
        {
            known++;
        }
        return known;
    }

    private void OnInstallSnapshot(InstallSnapshot message)
    {
        var snapshot = message.Snapshot;
        if (snapshot.Index > Log.Commit)
        {
            if (Log.Matches(snapshot.Index, snapshot.Term))
            {
                // The log holds everything that the snapshot includes, and more may follow: nothing has to be replaced
                // (Raft paper, figure 13, step 6).
                Node.CommitTo(snapshot.Index);
            }
            else
            {
                Node.Install(snapshot);
            }
        }
        Accept(message.From, Log.Commit);
    }

    private void Accept(MemberId leader, LogIndex match) => Node.Outbox.SendAfterFlush(
        new AppendEntriesResponse(Node.Id, leader, Node.Term, true, match, LogIndex.Zero, Term.Zero));

    private void Refuse(AppendEntries message)
    {
        if (message.PrevLogIndex <= Log.Commit)
        {
            Node.Drop(DropReason.ConflictsWithCommitted);
            return;
        }
        var conflict = Log.HighestPossibleMatch(message.PrevLogIndex, message.PrevLogTerm);
        Log.TryTermAt(conflict, out var conflictTerm);
        Node.Outbox.SendAfterFlush(new AppendEntriesResponse(
            Node.Id, message.From, Node.Term, false, message.PrevLogIndex, conflict, conflictTerm));
    }

    private void OnHeartbeat(Heartbeat message)
    {
        var isComparable = Log.TryTermAt(message.LeaderCommit, out var term) && message.CommitTerm > Term.Zero;
        if (message.LeaderCommit > Log.LastIndex || (isComparable && term != message.CommitTerm))
        {
            // This member acknowledged these entries and no longer has them (R41). A late heartbeat cannot say that:
            // only a leader of a later term truncates them.
            Node.Drop(DropReason.CommitBeyondLast);
            Node.Ballot.Lost(message.LeaderCommit, message.CommitTerm);
            Node.BecomeFollower();
            return;
        }
        // A reverted log may end with entries that were replaced since, so the index alone proves nothing.
        if (isComparable || Log.LastTerm == Node.Term)
        {
            Node.CommitTo(message.LeaderCommit);
        }
        // A restart forgets what was committed here, but not the flushed entries. So they are committed again (R72).
        CommitDelegated(message.Delegated);
        Node.Outbox.Send(new HeartbeatResponse(Node.Id, message.From, Node.Term, message.Round)
        {
            Commit = LogIndex.Min(Log.Commit, message.Delegated),
        });
        if (_lease.IsDue)
        {
            ForwardReads();
        }
    }

    private void ForwardReads()
    {
        _forwardedRound = Node.Numbers.NextForwardedRound();
        _reads.StartRound(_forwardedRound, LogIndex.Zero);
        _forwardDeadline = Node.Now + Node.Options.HeartbeatInterval;
        Node.Outbox.Send(new ReadIndexRequest(Node.Id, Node.Leader, Node.Term, _forwardedRound)
        {
            WantsLease = _lease.TryRequest(_forwardedRound),
        });
    }

    private void OnReadIndexResponse(ReadIndexResponse message)
    {
        if (message.RequestId > _forwardedRound)
        {
            return;
        }
        // A read index has the leader's term. A later one is reached only through entries that match the leader's.
        if (!message.Rejected && message.Index <= Log.Commit && !Log.Matches(Log.Commit, Node.Term))
        {
            Node.Drop(DropReason.ConflictsWithCommitted);
            _reads.FailAll(Node.Outbox);
            return;
        }
        if (message.LeaseFloor > LogIndex.Zero)
        {
            _lease.Granted(message.RequestId, message.LeaseFloor);
        }
        if (message.IsDelegated)
        {
            CommitDelegated(message.Index);
        }
        while (_reads.TryComplete(message.RequestId, out _, out var requests))
        {
            if (message.Rejected)
            {
                ReadIndexQueue.Fail(requests, Node.Outbox);
                continue;
            }
            foreach (var request in requests)
            {
                Node.Outbox.Answer(new ReadState(request.RequestId, message.Index));
            }
        }
        if (_reads.HasWaiting && !_reads.HasRound)
        {
            ForwardReads();
        }
    }
}
