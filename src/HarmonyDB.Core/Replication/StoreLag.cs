using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>Decides whether a member's store is so far behind that reads are faster on another member. Pure.</summary>
/// <remarks>
/// It measures one committed entry at a time, from when this member learns of the commit until it has applied the
/// entry. So an election or a slow network does not count as lag, but a long log, a snapshot or a slow disk does.
/// </remarks>
/// <param name="limit">How long a committed entry may stay unapplied.</param>
internal sealed class StoreLag(TimeSpan limit)
{
    private LogIndex _committed;
    private LogIndex _timed;
    private TimeSpan _timedSince;

    /// <summary>Whether an entry has exceeded the limit, and no later one has met it.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>
    /// Records the commit index that a message reports. Heartbeats are ignored, since their commit index is limited to
    /// the entries that this member already has.
    /// </summary>
    public void Heard(IPeerMessage message) => _committed = LogIndex.Max(_committed, message switch
    {
        PeerFrame { Message: AppendEntries append } => append.LeaderCommit,
        PeerFrame { Message: ReadIndexResponse { IsDelegated: false } response } => response.Index,
        SnapshotChunk chunk => chunk.Snapshot.Index,
        _ => LogIndex.Zero,
    });

    /// <summary>Follows the member's progress. Call it after every event.</summary>
    public void Observe(Role role, LogIndex commit, LogIndex applied, TimeSpan now)
    {
        // No other member has more than a leader.
        _committed = role == Role.Leader ? applied : LogIndex.Max(_committed, commit);
        if (applied >= _committed)
        {
            _timed = applied;
            _timedSince = now;
            IsBehind = false;
        }
        else if (applied >= _timed)
        {
            IsBehind &= now - _timedSince >= limit;
            _timed = _committed;
            _timedSince = now;
        }
        else
        {
            IsBehind |= now - _timedSince >= limit;
        }
    }
}
