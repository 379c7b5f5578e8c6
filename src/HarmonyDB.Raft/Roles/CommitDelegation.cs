namespace HarmonyDB.Raft.Roles;

/// <summary>
/// Lets a follower commit what it and the leader have both flushed, and knows what may therefore be committed without
/// the leader's knowledge. DESIGN.md explains delegated commits.
/// </summary>
internal sealed class CommitDelegation(RaftNode node, Replication replication, ReadGrants grants)
{
    // In the order of their indexes, and bounded as the uncommitted or undurable entries are.
    private readonly Queue<(MemberId Follower, LogIndex Index)> _unflushed = new();
    private LogIndex _delegated;
    private LogIndex _atLastHeartbeat;
    private LogIndex _expected;

    /// <summary>The last entry that any member may have committed.</summary>
    public LogIndex HighestCommit => LogIndex.Max(node.Commit, _delegated);

    /// <summary>Whether a follower may be ahead of the leader.</summary>
    public bool IsOpen => _delegated > node.Commit;

    /// <summary>Delegates the last entry of the log once the leader has flushed it.</summary>
    public void Request(MemberId follower) => _unflushed.Enqueue((follower, node.LastIndex));

    /// <summary>Notifies the followers whose entries the leader has flushed since the last call (R66).</summary>
    public void Persisted()
    {
        while (_unflushed.TryPeek(out var next) && next.Index <= node.Log.DurableIndex)
        {
            if (next.Index > node.Commit && !HoldersHave(next.Index, next.Follower))
            {
                // The next receipt repeats the call.
                return;
            }
            _unflushed.Dequeue();
            if (replication.Find(next.Follower) is { IsReplicating: true } peer && TryDelegate(peer, next.Index))
            {
                replication.SendNotice(peer);
            }
        }
    }

    /// <summary>Records that a follower is told to commit up to an entry that the leader has flushed.</summary>
    public bool TryDelegate(Progress peer, LogIndex index)
    {
        var isSettled = node.ConfigurationIndex <= node.Commit && node.Log.Matches(node.Commit, node.Term);
        var isQuorum = Quorum.IsPair(node.Configuration, node.Id, peer.Member);
        if (index <= node.Commit || !isSettled || !isQuorum || !AllVotersKeepUp())
        {
            return false;
        }
        if (!HoldersHave(index, peer.Member))
        {
            return false;
        }
        peer.Delegated = index;
        _delegated = index;
        return true;
    }

    /// <summary>A periodic heartbeat is due. By now every voter should have what was committed at the last.</summary>
    public void HeartbeatDue()
    {
        _expected = _atLastHeartbeat;
        _atLastHeartbeat = HighestCommit;
    }

    /// <summary>Whether every follower that may be ahead has reported its commit index in this round (R70).</summary>
    public bool IsReportedIn(ulong round)
    {
        foreach (var peer in replication.Peers)
        {
            if (peer.Delegated > node.Commit && peer.ConfirmedRound < round)
            {
                return false;
            }
        }
        return true;
    }

    /// <summary>Whether a peer has flushed what was committed a heartbeat ago.</summary>
    public bool KeepsUp(Progress peer) => peer.IsReplicating && peer.CountedMatch >= _expected;

    private bool HoldersHave(LogIndex index, MemberId committer) => grants.Limit(index, committer) == index;

    // Reads must not wait for a stalled disk (R75). That includes the third voter's: if the follower fails, reads wait
    // until that voter has the entry.
    private bool AllVotersKeepUp()
    {
        foreach (var peer in replication.Peers)
        {
            if (node.Configuration.IsVoter(peer.Member) && !KeepsUp(peer))
            {
                return false;
            }
        }
        return true;
    }
}
