using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>Decides whether a member's store is so far behind that reads are faster on another member. Pure.</summary>
/// <remarks>
/// It times one committed entry after another, from the moment at which the member knows of it until it is applied. So
/// an election or a long link does not count, while a long log, a snapshot and a slow disk do.
/// </remarks>
/// <param name="limit">How long a committed entry may stay unapplied.</param>
internal sealed class StoreLag(TimeSpan limit)
{
    private LogIndex _committed;
    private LogIndex _timed;
    private TimeSpan _timedSince;

    /// <summary>Whether an entry has exceeded the limit, and no later one has met it.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Notes what a message says is committed. A heartbeat names only entries that are here.</summary>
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
