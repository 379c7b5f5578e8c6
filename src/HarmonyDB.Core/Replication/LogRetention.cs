using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Decides how much of the log a member keeps: for its store, its followers and snapshots. Pure.</summary>
internal sealed class LogRetention(
    Action<ReplicaEffect> emit,
    ReplicaOptions options,
    LogIndex olderDurable,
    WriteOrder writes,
    DiskSpace space,
    StoreRepair repair,
    SnapshotSending sending,
    SnapshotReceiving receiving)
{
    // In election timeouts. Long enough for a follower to restart.
    private const int FollowerTimeoutFactor = 10;

    private LogIndex _olderDurable = olderDurable;
    private LogIndex _truncatedTo = olderDurable == LogIndex.Zero ? LogIndex.Zero : olderDurable.Next;
    private bool _keepsLogOnFullDisk;

    /// <summary>The disk has become full. Without writes no further checkpoint may trigger the truncation.</summary>
    public void DiskFilled(RaftNode node, TimeSpan now)
    {
        if (!writes.IsInstalling && _olderDurable > LogIndex.Zero)
        {
            _truncatedTo = _olderDurable.Next;
            Truncate(node, now);
        }
    }

    /// <inheritdoc cref="Replica.LogDamaged"/>
    public void LogDamaged(LogIndex through, RaftNode? node, TimeSpan now)
    {
        // While the store is damaged, the intact entries may be all that can bring a sound member up to date.
        if (node is null || writes.IsInstalling || !repair.IsSound || node.Applied < through)
        {
            return;
        }

        if (_olderDurable < through)
        {
            emit(new RewriteMetadataEffect());
        }
        else if (through < FollowersNeedFrom(node, now) && through <= sending.OldestNeeded(node, now))
        {
            emit(new TruncateLogEffect(through.Next, RetainBytes: 0) { KeepsUnarchived = true });
        }
    }

    /// <inheritdoc cref="Replica.StoreCheckpointed" path="/summary"/>
    public void StoreCheckpointed(LogIndex older, bool isLogReleased, RaftNode? node, TimeSpan now)
    {
        _olderDurable = older;
        LogIndex needed = node is null || space.IsFull
            ? older
            : LogIndex.Min(sending.OldestNeeded(node, now), receiving.OldestNeeded);
        LogIndex keepFrom = LogIndex.Min(older, needed).Next;
        if (node is not null && !writes.IsInstalling && (keepFrom > _truncatedTo || isLogReleased))
        {
            _truncatedTo = keepFrom;
            Truncate(node, now);
        }
    }

    /// <summary>Frees the log that was kept on a full disk, once the followers have had their time.</summary>
    public void Tick(RaftNode node, TimeSpan now)
    {
        bool awaitsFollowers = AwaitsFollowers(node, now);
        if (_keepsLogOnFullDisk && !awaitsFollowers && !writes.IsInstalling)
        {
            Truncate(node, now);
        }

        space.Tick(node, now, awaitsFollowers);
    }

    // A follower that is down does not delay anything.
    public bool AwaitsFollowers(RaftNode node, TimeSpan now)
    {
        if (!space.IsInCatchUpPeriod(now) || node.Role != Role.Leader)
        {
            return false;
        }

        TimeSpan heardSince = now - (2 * options.RaftOptions(node.Id).ElectionTimeoutMaximum);
        return node.Peers.Any(peer => peer.State != ProgressState.Snapshot && peer.HeardAt >= heardSince
            && peer.Match > LogIndex.Zero && peer.Match < node.Commit);
    }

    // On a full disk, sending a snapshot is the lesser cost: keep nothing once the followers have had time to catch up.
    public void Truncate(RaftNode node, TimeSpan now, bool retainsBytes = true)
    {
        _keepsLogOnFullDisk = AwaitsFollowers(node, now);
        if (repair.NeedsWholeLog(node))
        {
            return;
        }

        long retainBytes = retainsBytes && !space.IsFull ? options.RetainLogBytes : 0;
        emit(new TruncateLogEffect(_truncatedTo, retainBytes)
        {
            FollowersNeedFrom = LogIndex.Min(_truncatedTo, FollowersNeedFrom(node, now)),
            FollowersRetainBytes = space.IsFull && !_keepsLogOnFullDisk ? 0 : options.RetainLogForFollowersBytes,
            Auto = options.AutoRetention,
            IsOnlyWayToRepair = node.Configuration.Voters.Length < 3,
            KeepsUnarchived = retainsBytes && !space.IsFull,
        });
    }

    // Only the leader knows the followers' progress. A follower that waits for a snapshot needs the entries after it,
    // which is accounted for with the snapshot.
    private LogIndex FollowersNeedFrom(RaftNode node, TimeSpan now)
    {
        // A damaged member can send no snapshot, and may have to bring the only sound one up to date.
        if (!repair.IsSound && node.Configuration.Members.Length > 1)
        {
            return node.FirstIndex;
        }

        TimeSpan heardSince = now - (FollowerTimeoutFactor * options.RaftOptions(node.Id).ElectionTimeoutMaximum);
        return node.Peers.Where(p => p.State != ProgressState.Snapshot && p.HeardAt >= heardSince)
            .Select(p => p.Match.Next)
            .Aggregate(new LogIndex(ulong.MaxValue), LogIndex.Min);
    }
}
