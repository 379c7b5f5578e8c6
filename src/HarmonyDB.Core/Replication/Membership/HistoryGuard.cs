using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Keeps members whose committed histories differ out of each other's elections and logs, and stops this member if the
/// quorum has another history. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
/// <param name="retirement">Decides whether the stop is recorded.</param>
internal sealed class HistoryGuard(Action<ReplicaEffect> emit, Retirement retirement)
{
    private const string Cause = "A volume was cloned, or restored from a snapshot.";

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StopAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(1);

    // The members whose last frame had no report, which means that their logs match this leader's.
    private readonly HashSet<MemberId> _matching = [];

    // The members that have a quorum on another history, and when each last said so.
    private readonly Dictionary<MemberId, TimeSpan> _opposing = [];
    private (TimeSpan Since, TimeSpan At)? _opposed;
    private Term _matchingTerm;
    private TimeSpan _nextProbe;
    private TimeSpan _nextNotice;

    /// <summary>
    /// The history report to attach to an outgoing frame. Null once the peer's history is known to match, so normal
    /// operation sends none.
    /// </summary>
    public HistoryReport? Attachment(RaftMessage message, RaftNode node)
    {
        bool isMatching = message is not MemberRemoved && (node.Role == Role.Leader
            ? _matchingTerm == node.Term && _matching.Contains(message.To)
            : message.To == node.Leader && node.HasQuorum);
        return isMatching ? null : HistoryReport.Of(node);
    }

    /// <summary>A peer has sent a frame without a report.</summary>
    public void HeardMatching(RaftMessage message, RaftNode node)
    {
        if (_matchingTerm != node.Term)
        {
            _matchingTerm = node.Term;
            _matching.Clear();
        }

        if (message is HeartbeatResponse && message.Term == node.Term && node.Configuration.IsMember(message.From))
        {
            _matching.Add(message.From);
        }
    }

    /// <summary>Compares a peer's history with this member's.</summary>
    /// <param name="sender">The member id that the peer has.</param>
    /// <param name="isCopy">Whether that member is known to be at another address.</param>
    /// <param name="peer">The peer's report.</param>
    /// <param name="state">This replica, which is initialized.</param>
    /// <param name="now">The time.</param>
    /// <returns>Whether the peer's message may have any effect.</returns>
    public bool Admits(MemberId sender, bool isCopy, HistoryReport peer, ReplicaState state, TimeSpan now)
    {
        RaftNode node = state.Node!;
        var own = HistoryReport.Of(node);
        bool conflicts = own.ConflictsWith(peer);
        if (!isCopy)
        {
            _matching.Remove(sender);
            if (peer.HasQuorum && !state.HasLeader && (conflicts || peer.Disputes(own)))
            {
                Opposed(sender, own, peer, state, now);
            }
        }

        // A leader's log has all that was committed up to its term (Raft paper, section 5.4.3).
        conflicts |= node.Role == Role.Leader && peer.Term <= node.Term
            && (peer.Commit > node.LastIndex || HistoryReport.Of(node, node.LastIndex).ConflictsWith(peer));
        if (conflicts && IsDue(ref _nextNotice, NoticeInterval, now))
        {
            emit(new NoticeEffect(NoticeKind.Conflict, true, $"{Describe(sender, own, peer)} {Cause} The two ignore "
                + "each other, and the one without a quorum stops."));
        }

        return !conflicts && !own.Disputes(peer);
    }

    /// <summary>
    /// Whether to send Hello messages to the members now. Raft does not respond to a peer with another history, or
    /// after this member has lost entries. So only Hello messages let both sides find out.
    /// </summary>
    public bool IsProbeDue(RaftNode node, TimeSpan now)
    {
        if (node.HasLostEntries && IsDue(ref _nextNotice, NoticeInterval, now))
        {
            emit(new NoticeEffect(NoticeKind.Conflict, true, $"{Loss(node)} It waits until the other members have a "
                + "quorum without it, or elect a leader that has those entries."));
        }

        return IsDue(ref _nextProbe, ProbeInterval, now);
    }

    /// <summary>Describes a member that has lost entries.</summary>
    public static string Loss(RaftNode node) =>
        $"Member {node.Id} lacks log entries that it has acknowledged: its data directory is an older copy.";

    private static bool IsDue(ref TimeSpan next, TimeSpan interval, TimeSpan now)
    {
        bool isDue = now >= next;
        next = isDue ? now + interval : next;
        return isDue;
    }

    private static string Describe(MemberId sender, HistoryReport own, HistoryReport peer) =>
        $"This member's history differs from that of member {sender}: it has committed entry {own.Commit} of term "
        + $"{own.CommitTerm}, and the other entry {peer.Commit} of term {peer.CommitTerm}.";

    private void Opposed(MemberId sender, HistoryReport own, HistoryReport peer, ReplicaState state, TimeSpan now)
    {
        Raft.Configuration members = state.Node!.Configuration;
        _opposed = (now - _opposed?.At < ReportLifetime ? _opposed!.Value.Since : now, now);
        if (own.ConflictsWith(peer) && members.IsVoter(sender))
        {
            _opposing[sender] = now;
        }

        // A clone that was shrunk to one voter has a quorum too. So the peers count by this member's configuration.
        int opposing = members.Voters.Count(id => _opposing.TryGetValue(id, out var at) && now - at < ReportLifetime);
        string reason = $"{Describe(sender, own, peer)} {Cause} The other has a quorum, so this node stops. Its files "
            + "are kept, and may hold writes that the others lack. To keep the others' data, move this data directory "
            + "away, and add the node as a new member. To keep this data, stop all nodes, run harmony recover "
            + "(DataDirectoryRecovery.Recover) on this directory, and empty the others.";
        if (opposing > 0 && 2 * opposing >= members.Voters.Length)
        {
            var quorum = LiveQuorum.Of(state.Identity.ClusterId, peer);
            retirement.Decide(RetirementStep.RecordRefusal, quorum, state, reason);
        }
        else if (now - _opposed.Value.Since >= StopAfter)
        {
            _opposed = null;
            emit(new StopEffect(reason));
        }
    }
}
