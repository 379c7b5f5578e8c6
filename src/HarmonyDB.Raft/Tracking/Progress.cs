namespace HarmonyDB.Raft;

/// <summary>
/// What a leader knows of one peer's log. While probing, the leader sends one AppendEntries at a time to find where the
/// logs agree. Then it replicates: it pipelines entries within the in-flight limits. A peer that needs compacted
/// entries waits for a snapshot (Raft paper, sections 5.3 and 7; etcd's Progress).
/// </summary>
internal sealed class Progress(MemberId member, LogIndex next, TimeSpan now)
{
    private readonly OutstandingEntries _inflight = new();
    private LogIndex _sentCommit;
    private LogIndex _snapshotMinimum;
    private bool _isInstalling;
    private bool _hasLostEntries;

    /// <summary>The peer.</summary>
    public MemberId Member { get; } = member;

    /// <summary>The last index that the peer acknowledged as durable in this term.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>
    /// The index that counts towards a commit: <see cref="Match"/>, or zero once the peer has lost acknowledged entries
    /// (R41).
    /// </summary>
    public LogIndex CountedMatch => _hasLostEntries ? LogIndex.Zero : Match;

    /// <summary>The last index that the peer was allowed to commit by itself.</summary>
    public LogIndex Delegated { get; set; }

    /// <summary>The next index to send. Always beyond <see cref="Match"/> (R43).</summary>
    public LogIndex Next { get; private set; } = next;

    /// <summary>The peer's replication state.</summary>
    public ProgressState State { get; private set; }

    /// <summary>Whether entries are pipelined.</summary>
    public bool IsReplicating => State == ProgressState.Replicate;

    /// <summary>
    /// The index of the configuration that removed this peer; zero while it is a member. It is sent entries until it
    /// has learned of its removal (R5).
    /// </summary>
    public LogIndex RemovedAt { get; set; }

    /// <summary>
    /// When to stop sending to a removed peer. After that it learns of its removal when it requests votes.
    /// </summary>
    public TimeSpan RemovalDeadline { get; set; } = TimeSpan.MaxValue;

    /// <summary>Whether a probe is unanswered.</summary>
    public bool IsProbeSent { get; private set; }

    /// <summary>The highest heartbeat round that the peer has confirmed.</summary>
    public ulong ConfirmedRound { get; private set; }

    /// <summary>Whether it was among the first to confirm the last round that a quorum confirmed.</summary>
    public bool IsInFastestQuorum { get; set; }

    /// <summary>When a message of this term last came from the peer; at first, when the term began.</summary>
    public TimeSpan HeardAt { get; private set; } = now;

    /// <summary>The entries being read back for this peer.</summary>
    public LogRead? PendingRead { get; set; }

    /// <summary>Entries that were read back for this peer and not sent yet.</summary>
    public IReadOnlyList<Entry> ReadBack { get; set; } = [];

    /// <summary>How many AppendEntries with entries are unacknowledged.</summary>
    public int InflightAppends => _inflight.Count;

    /// <summary>How many bytes of entries are unacknowledged.</summary>
    public long InflightBytes => _inflight.Bytes;

    /// <summary>How many bytes of entries may be sent now; zero when none.</summary>
    public long Allowance(RaftOptions options)
    {
        if (State != ProgressState.Replicate)
        {
            return State == ProgressState.Snapshot || IsProbeSent ? 0 : options.MaximumAppendBytes;
        }
        var full = _inflight.Count >= options.MaximumInflightAppends;
        return full ? 0 : Math.Clamp(options.MaximumInflightBytes - InflightBytes, 0, options.MaximumAppendBytes);
    }

    /// <summary>
    /// Whether these entries fit the in-flight limits. A single entry that exceeds a limit waits until nothing is in
    /// flight.
    /// </summary>
    public bool CanSend(IReadOnlyList<Entry> entries, RaftOptions options) =>
        _inflight.Count == 0 || InflightBytes + Entry.SizeOf(entries) <= options.MaximumInflightBytes;

    /// <summary>Whether the peer is known to hold this entry and was sent a commit index that covers it.</summary>
    public bool Knows(LogIndex index) => Match >= index && _sentCommit >= index;

    /// <summary>Whether a message without entries would advance the peer's commit index.</summary>
    public bool CanLearn(LogIndex commit) => IsReplicating && LogIndex.Min(commit, Next.Previous) > _sentCommit;

    /// <summary>
    /// Records the commit index sent to the peer. If the message is lost, the next heartbeat repeats it.
    /// </summary>
    public void CommitSent(LogIndex commit) => _sentCommit = LogIndex.Max(_sentCommit, commit);

    /// <summary>Records a sent AppendEntries.</summary>
    public void Sent(IReadOnlyList<Entry> entries, LogIndex commit)
    {
        var last = entries.Count > 0 ? entries[^1].Index : Next.Previous;
        CommitSent(LogIndex.Min(commit, last));
        if (!IsReplicating)
        {
            // A peer that waits for a snapshot is sent nothing new, but a message prepared earlier may still be sent.
            IsProbeSent |= State == ProgressState.Probe;
            return;
        }
        if (entries.Count > 0)
        {
            Next = last.Next;
            _inflight.Add(last, Entry.SizeOf(entries));
        }
        CheckOrder();
    }

    /// <summary>The peer holds everything up to here. Late and duplicate responses change nothing (R40).</summary>
    /// <param name="match">The last index that the peer acknowledges as durable.</param>
    /// <param name="firstIndex">The first index of the leader's log.</param>
    /// <returns>Whether <see cref="Match"/> moved.</returns>
    public bool Accepted(LogIndex match, LogIndex firstIndex)
    {
        var moved = match > Match;
        _hasLostEntries &= match < Match;
        Match = LogIndex.Max(Match, match);
        Next = LogIndex.Max(Next, Match.Next);
        // A peer that waits for a snapshot resumes once it has what was requested and the log can continue, however it
        // got there. A peer that is installing one may still respond to earlier messages.
        var isBehind = State == ProgressState.Snapshot
            ? match < _snapshotMinimum || match.Next < firstIndex
            : _isInstalling && match.Next < Next;
        if (!IsReplicating && match >= Match && !isBehind)
        {
            State = ProgressState.Replicate;
            IsProbeSent = false;
            _isInstalling = false;
            Next = Match.Next;
        }
        _inflight.CompleteTo(Match);
        CheckOrder();
        return moved;
    }

    /// <summary>The peer rejected the entries after <paramref name="refused"/>.</summary>
    /// <param name="refused">The index at which the logs differ.</param>
    /// <param name="possibleMatch">The highest index at which they may still agree.</param>
    /// <returns>Whether the rejection is current. A stale one says nothing about later messages (R40).</returns>
    public bool Refused(LogIndex refused, LogIndex possibleMatch)
    {
        // While a snapshot is in transit or being installed, a rejection refers to an earlier message.
        if (State == ProgressState.Snapshot || _isInstalling)
        {
            return false;
        }
        if (IsReplicating)
        {
            if (refused <= Match)
            {
                return false;
            }
            // A pipelined message was lost or reordered. Everything up to Match is certain.
            Probe(Match.Next);
            return true;
        }
        if (Next.Previous != refused)
        {
            return false;
        }
        var next = LogIndex.Max(LogIndex.Min(refused, possibleMatch.Next), Match.Next);
        if (next >= Next)
        {
            // The peer rejects entries that it acknowledged, so its disk lost data (R41). Retrying at once would loop
            // forever.
            return false;
        }
        Probe(next);
        return true;
    }

    /// <summary>
    /// The peer rejects entries that it acknowledged in this term. It counts towards no commit until it acknowledges
    /// them again, which happens soon if the rejection was only late.
    /// </summary>
    public void Lost() => _hasLostEntries = true;

    /// <summary>A message of this term came from the peer.</summary>
    public void Heard(TimeSpan now) => HeardAt = now;

    /// <summary>The peer needs a snapshot that reaches at least this index.</summary>
    public void AwaitSnapshot(LogIndex minimum)
    {
        _snapshotMinimum = minimum;
        Probe(Next);
        State = ProgressState.Snapshot;
        PendingRead = null;
        ReadBack = [];
    }

    /// <summary>
    /// The peer's host has the whole snapshot up to this index. Probe the peer if it does not respond itself.
    /// </summary>
    public void SnapshotSent(LogIndex index)
    {
        if (State == ProgressState.Snapshot)
        {
            Probe(LogIndex.Max(Match, index).Next);
            // The response to the installation is expected. If it is lost, the next heartbeat response triggers a
            // probe.
            IsProbeSent = true;
            _isInstalling = true;
        }
    }

    /// <summary>The peer did not get the snapshot. It gets entries or another when it next responds.</summary>
    public void SnapshotFailed()
    {
        if (State == ProgressState.Snapshot)
        {
            // Not from Match, which is zero under a new leader: the log may still reach back to where the peer is.
            Probe(Next);
            IsProbeSent = true;
        }
    }

    /// <summary>The peer responded to a heartbeat, so it is alive and an unanswered probe may be repeated.</summary>
    public void Confirmed(ulong round)
    {
        ConfirmedRound = Math.Max(ConfirmedRound, round);
        IsProbeSent = false;
        _isInstalling = false;
    }

    private void Probe(LogIndex next)
    {
        State = ProgressState.Probe;
        IsProbeSent = false;
        _isInstalling = false;
        Next = next;
        _sentCommit = LogIndex.Min(_sentCommit, Match);
        _inflight.Clear();
        CheckOrder();
    }

    private void CheckOrder() => Invariant.Check(Next > Match, $"Next {Next} of {Member} is not beyond match {Match}.");
}
