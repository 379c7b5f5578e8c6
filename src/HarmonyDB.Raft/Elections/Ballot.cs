using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft;

/// <summary>
/// Decides whether a member grants its vote: once per term (Raft paper, section 5.2), only to a log at least as
/// complete (section 5.4.1), and not while it hears from a leader (Raft dissertation, section 4.2.3). It outlives roles
/// and terms: a heartbeat response promises not to vote for <see cref="RaftOptions.ElectionTimeoutMinimum"/>, and
/// leader leases rely on that promise whatever happens next.
/// </summary>
internal sealed class Ballot
{
    private readonly RaftNode _node;
    private TimeSpan _withheldUntil;

    // The last committed entry that this member is known to have lost.
    private (Term Term, LogIndex Index) _lost;

    /// <summary>
    /// Starts without a leader. With leases on, it withholds its vote at first, since it may have promised that before
    /// a restart.
    /// </summary>
    public Ballot(RaftNode node)
    {
        _node = node;
        _withheldUntil = node.Options.LeaseReads ? node.Now + node.Options.ElectionTimeoutMinimum : node.Now;
    }

    /// <summary>
    /// Whether a leader was heard so recently that this member votes for no candidate, not even itself.
    /// </summary>
    public bool IsWithheld => _node.Options.CheckQuorum && _node.Now < _withheldUntil;

    /// <summary>Whether this member has a leader, and has heard it within the minimum election timeout.</summary>
    public bool HearsLeader => !_node.Leader.IsNone && _node.Now < _withheldUntil;

    /// <summary>The last term in which this member found that it has lost acknowledged entries.</summary>
    public Term? LostIn { get; private set; }

    /// <summary>
    /// Whether this member may campaign. It may not while a committed configuration is unapplied, since it may not know
    /// how to reach its peers (R14, etcd's hasUnappliedConfChanges), or while its disk is stalled, since it could not
    /// save its vote (R38).
    /// </summary>
    public bool CanCampaign => _node.MayBeNeededToWin && !_node.HasUnappliedConfiguration && !_node.IsDiskStalled
        && CoversLoss(_node.Log.LastIndex, _node.Log.LastTerm);

    /// <summary>This member has lost a committed entry. It votes as if its log still held it (R41).</summary>
    public void Lost(LogIndex index, Term term)
    {
        LostIn = _node.Term;
        _lost = (term, index);
    }

    /// <summary>
    /// Records a message from the leader. The clock was set after the message arrived, so this promise starts no
    /// earlier than the lease that relies on it, which starts at the send.
    /// </summary>
    public void LeaderHeard() => _withheldUntil = _node.Now + _node.Options.ElectionTimeoutMinimum;

    /// <summary>
    /// Responds to a pre-vote request. Term and vote do not change. Every request gets a response, which carries the
    /// current term.
    /// </summary>
    /// <param name="message">The request.</param>
    /// <param name="isPreceded">
    /// Whether this member leads with a quorum, or has priority as a candidate in the same election.
    /// </param>
    /// <returns>Whether it would be granted.</returns>
    public bool Answer(RequestPreVote message, bool isPreceded)
    {
        // This member has not voted in any future term. It may have in the current one.
        var free = message.CandidateTerm > _node.Term
            || (message.CandidateTerm == _node.Term && IsFreeFor(message.From));
        var granted = free && !isPreceded && !IsWithheld && IsElectable(message.LastLogIndex, message.LastLogTerm);
        _node.Outbox.Send(new RequestPreVoteResponse(_node.Id, message.From, _node.Term, message.CandidateTerm, granted)
        {
            MayBeOldCopy = _node.MayReuseTerm,
        });
        return granted;
    }

    /// <summary>
    /// Responds to a candidate of the current term. The response is sent after the vote is durable (R26).
    /// </summary>
    /// <returns>Whether the vote was granted.</returns>
    public bool Answer(RequestVote message)
    {
        var withheld = IsWithheld && !message.IsLeadershipTransfer;
        var granted = IsFreeFor(message.From) && !withheld && IsElectable(message.LastLogIndex, message.LastLogTerm);
        if (granted)
        {
            _node.CastVote(message.From);
        }
        _node.Outbox.SendAfterFlush(new RequestVoteResponse(_node.Id, message.From, _node.Term, granted));
        return granted;
    }

    private bool IsFreeFor(MemberId candidate) => _node.Vote == candidate || (_node.Vote.IsNone && _node.Leader.IsNone);

    // The candidate need not be in this member's configuration, which may be out of date (R6). A member without any
    // configuration must not vote, unless it has its log and has lost only the state machine.
    private bool IsElectable(LogIndex lastLogIndex, Term lastLogTerm) =>
        (!_node.Configuration.IsEmpty || _node.CannotApply) && CoversLoss(lastLogIndex, lastLogTerm)
        && _node.Log.IsUpToDate(lastLogIndex, lastLogTerm);

    private bool CoversLoss(LogIndex lastLogIndex, Term lastLogTerm) =>
        lastLogTerm >= _lost.Term && lastLogIndex >= _lost.Index;
}
