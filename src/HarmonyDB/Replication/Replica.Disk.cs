using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

// What the host's disk reports beside appends and applied entries: space, checkpoints, truncations, and snapshots on their way out and in.
internal sealed partial class Replica
{
    // Long enough to be started again, in election timeouts.
    private const int FollowerPatience = 10;

    private bool _keepsLogOnFullDisk;

    /// <summary>Event: the host found the disk full in one of its parts, or has space for it again.</summary>
    public void SpaceChanged(DiskPart part, bool isFull)
    {
        bool wasFull = _space.IsFull;
        _space.Changed(part, isFull, _now);
        if (_space.IsFull && !wasFull && _node is not null && !_writes.IsInstalling && _olderDurable > LogIndex.Zero)
        {
            // Without writes no checkpoint may come that would say it.
            _truncatedTo = _olderDurable.Next;
            TruncateLog(_node);
        }

        Pump();
    }

    /// <summary>
    /// Event: the store is durable up to an entry, and can still fall back to an older one: the log must reach back to that (R46, R48), and need not
    /// reach further, except for followers.
    /// </summary>
    /// <param name="olderDurable">What the older of the two durable states has applied.</param>
    public void StoreCheckpointed(LogIndex olderDurable)
    {
        _olderDurable = olderDurable;
        LogIndex needed = _node is null || _space.IsFull ? olderDurable : _sending.OldestNeeded(_node, _now);
        LogIndex keepFrom = LogIndex.Min(olderDurable, needed).Next;
        if (_node is not null && !_writes.IsInstalling && keepFrom > _truncatedTo)
        {
            _truncatedTo = keepFrom;
            TruncateLog(_node);
        }
    }

    // A follower that is down does not delay anything.
    private bool AwaitsFollowers(RaftNode node)
    {
        if (!_space.LetsFollowersCatchUp(_now) || node.Role != Role.Leader)
        {
            return false;
        }

        TimeSpan heardSince = _now - (2 * _options.RaftOptions(node.Id).ElectionTimeoutMaximum);
        return node.Peers.Any(peer => peer.State != ProgressState.Snapshot && peer.HeardAt >= heardSince
            && peer.Match > LogIndex.Zero && peer.Match < node.Commit);
    }

    private void TickSpace(RaftNode node)
    {
        bool awaitsFollowers = AwaitsFollowers(node);
        if (_keepsLogOnFullDisk && !awaitsFollowers && !_writes.IsInstalling)
        {
            TruncateLog(node);
        }

        _space.Tick(node, _now, awaitsFollowers);
    }

    // Without space a snapshot is the lesser evil: nothing is kept once the followers have had their time to catch up.
    private void TruncateLog(RaftNode node)
    {
        _keepsLogOnFullDisk = AwaitsFollowers(node);
        _effects.Add(new TruncateLogEffect(_truncatedTo, _space.IsFull ? 0 : _options.RetainLogBytes)
        {
            FollowersNeedFrom = LogIndex.Min(_truncatedTo, FollowersNeedFrom(node)),
            FollowersRetainBytes = _space.IsFull && !_keepsLogOnFullDisk ? 0 : _options.RetainLogForFollowersBytes,
        });
    }

    // Only the leader knows who has what. One that waits for a snapshot gets what came after that, which counts as the snapshot's need.
    private LogIndex FollowersNeedFrom(RaftNode node)
    {
        TimeSpan heardSince = _now - (FollowerPatience * _options.RaftOptions(node.Id).ElectionTimeoutMaximum);
        return node.Peers.Where(p => p.State != ProgressState.Snapshot && p.HeardAt >= heardSince)
            .Select(p => p.Match.Next)
            .Aggregate(new LogIndex(ulong.MaxValue), LogIndex.Min);
    }

    /// <summary>Event: the log begins here now.</summary>
    public void LogTruncated(LogIndex firstIndex)
    {
        if (!_writes.IsInstalling && firstIndex.Previous <= _node!.Applied)
        {
            _node.CompactedTo(firstIndex.Previous);
        }

        Pump();
    }

    /// <summary>Event: the store's state at this index is pinned for a snapshot.</summary>
    public void SnapshotOpened(ulong transferId, LogIndex index)
    {
        _sending.Opened(transferId, index, _node!, _now);
        Pump();
    }

    /// <summary>Event: the next part of a pinned state was read.</summary>
    public void SnapshotRead(ulong transferId, ReadOnlyMemory<byte> data, bool isEnd)
    {
        _sending.Read(transferId, data, isEnd, _node!, _now);
        Pump();
    }

    /// <summary>Event: this much of a snapshot is written aside.</summary>
    public void SnapshotWritten(long bytes)
    {
        _receiving.Written(bytes);
        Pump();
    }

    /// <summary>Event: the snapshot is checked, and lies aside as a store; or why it cannot be used.</summary>
    public void SnapshotChecked(string? problem)
    {
        _receiving.Checked(problem, _node!);
        Pump();
    }

    /// <summary>Event: a range of the log was read.</summary>
    public void LogRangeRead(LogRead request, IReadOnlyList<Entry> entries)
    {
        _node!.EntriesRead(request, entries);
        Pump();
    }
}
