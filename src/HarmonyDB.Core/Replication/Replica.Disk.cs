using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

// The host's disk events other than appends and applied entries: free space, checkpoints, truncations, and outgoing and
// incoming snapshots.
internal sealed partial class Replica
{
    /// <summary>Event: the host found the disk full for the log or the store, or has space again.</summary>
    public void SpaceChanged(DiskPart part, bool isFull)
    {
        bool wasFull = _space.IsFull;
        _space.Changed(part, isFull, _now);
        _evictions.MeasureDiskIfNeeded(_node);
        if (_space.IsFull && !wasFull && _node is not null)
        {
            _retention.DiskFilled(_node, _now);
        }

        Pump();
    }

    /// <summary>Event: the host has confirmed damage of the store, or the damage is gone.</summary>
    public void StoreDamageChanged(StoreDamage? damage)
    {
        _repair.Changed(damage);
        FollowStoreHealth();
        Pump();
    }

    /// <summary>
    /// Event: the log segment that ends at this entry is corrupt. The event is repeated until the segment is deleted.
    /// </summary>
    public void LogDamaged(LogIndex through) => _retention.LogDamaged(through, _node, _now);

    /// <summary>Event: the host has measured its space.</summary>
    public void DiskMeasured(DiskMeasure disk) => _evictions.Disk = disk;

    /// <summary>
    /// Event: the store has checkpointed. It can still fall back to the previous checkpoint, so the log must reach back
    /// to that one (R46, R48). Older entries are kept only for followers.
    /// </summary>
    /// <param name="olderDurable">The applied index of the older of the two checkpoints.</param>
    /// <param name="isLogReleased">Whether the log retains less now, so that a truncation is worth repeating.</param>
    public void StoreCheckpointed(LogIndex olderDurable, bool isLogReleased = false) =>
        _retention.StoreCheckpointed(olderDurable, isLogReleased, _node, _now);

    private StoreHealth? HealthOf(MemberId member) => member == _node?.Id ? _repair.Health : _stores.HealthOf(member);

    private void FollowStoreHealth()
    {
        _sending.IsStoreDamaged = !_repair.IsSound;
        _node?.CannotApply = _repair.Health == StoreHealth.Stalled;
    }

    private void TakeRepairRequest(SnapshotAck request, RaftNode node)
    {
        _stores.RequestedRepair(request.From);
        if (!IsHeld && !_writes.IsInstalling)
        {
            _sending.BeginRepair(request.From, request.RepairFrom, node, _now);
        }
    }

    private void RequestRepair(MemberId source, LogIndex from) => Send(
        source,
        new SnapshotAck(_identity.ClusterId, _node!.Id, source, 0, 0, SnapshotStatus.Receiving) { RepairFrom = from });

    /// <summary>Event: the log now starts at this index.</summary>
    public void LogTruncated(LogIndex firstIndex)
    {
        if (!_writes.IsInstalling && firstIndex.Previous <= _node!.Applied)
        {
            _node.CompactedTo(firstIndex.Previous);
        }

        Pump();
    }

    /// <summary>Event: the store's state at this index is pinned for a snapshot.</summary>
    public void SnapshotOpened(ulong transferId, LogIndex index, long totalBytes)
    {
        _sending.Opened(transferId, index, totalBytes, _node!, _now);
        Pump();
    }

    /// <summary>Event: the next chunk of a pinned state was read.</summary>
    public void SnapshotRead(ulong transferId, ReadOnlyMemory<byte> data, bool isEnd)
    {
        _sending.Read(transferId, data, isEnd, _node!, _now);
        Pump();
    }

    /// <summary>Event: a pinned state has a corrupt page.</summary>
    public void SnapshotReadFailed(ulong transferId)
    {
        _sending.ReadFailed(transferId, _node!, _now);
        Pump();
    }

    /// <summary>Event: this many bytes of an incoming snapshot are staged.</summary>
    public void SnapshotWritten(long bytes)
    {
        _repair.Measured(SnapshotRoom.Enough);
        _receiving.Written(bytes);
        Pump();
    }

    /// <summary>
    /// Event: the incoming snapshot is verified and staged as a store, or is unusable for the given reason.
    /// </summary>
    public void SnapshotChecked(string? problem, SnapshotRoom room = SnapshotRoom.Enough)
    {
        // The chunks that were in flight fail too, for another reason.
        if (problem is null || room != SnapshotRoom.Enough)
        {
            _evictions.SnapshotChecked(hasFailed: problem is not null, _node!);
            _repair.Measured(room);
        }

        _receiving.Checked(problem, _node!);
        Pump();
    }

    /// <summary>
    /// Event: a range of the log was read for a peer. If the cost shows that a snapshot is much smaller, the peer may
    /// get one instead.
    /// </summary>
    public void LogRangeRead(LogRead request, IReadOnlyList<Entry> entries, CatchUpCost? cost = null)
    {
        // A snapshot needs space on both sides.
        if (cost?.FavorsSnapshot(_options.SnapshotOverheadBytes) == true
            && !_space.IsFull && !_fullPeers.Contains(request.Peer))
        {
            _sending.PreferSnapshot(request, cost.Value, _node!);
        }

        _node!.EntriesRead(request, entries);
        Pump();
    }
}
