using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Decides when a member gives up its files and rejoins, because its disk is full or its log has lost entries. The
/// member reports its need, and the leader permits it. Pure.
/// </summary>
internal sealed class Evictions(
    Action<ReplicaEffect> emit,
    ReplicaOptions options,
    DiskSpace space,
    StoreRepair repair,
    FullPeers fullPeers,
    PeerStores stores,
    EvictionPermits permits,
    LogRetention retention,
    Retirement retirement)
{
    // The end of the log when the last snapshot found no room. Any progress since makes that obsolete.
    private LogIndex? _snapshotLackedSpaceAt;

    /// <summary>The host's last measure of its space; null unless a disk is full, here or on a follower.</summary>
    public DiskMeasure? Disk { get; set; }

    // A damaged member gives up its store at most.
    private bool MayEvict => options.MayEvict && repair.IsSound && !repair.NeedsRoom;

    /// <summary>Asks the host for a new <see cref="Disk"/>, or forgets it.</summary>
    public void MeasureDiskIfNeeded(RaftNode? node)
    {
        if (LacksSpace(node) || fullPeers.Any)
        {
            emit(new MeasureDiskEffect());
        }
        else
        {
            Disk = null;
        }
    }

    /// <summary>An incoming snapshot was staged, or has found no room.</summary>
    public void SnapshotChecked(bool hasFailed, RaftNode node) =>
        _snapshotLackedSpaceAt = hasFailed && repair.IsSound ? node.LastIndex : null;

    /// <summary>What this member's frames say about its disk; null if it has space.</summary>
    public FullDiskReport? ReportFullDisk(RaftNode node) => LacksSpace(node) && Disk is { } disk
        ? new FullDiskReport(node.Applied, disk.RoomBytes, MayEvict ? disk.MaxSnapshotBytes : 0)
        : null;

    /// <inheritdoc cref="PeerFrame.MayEvictThrough"/>
    public LogIndex Permit(RaftMessage message, RaftNode node, TimeSpan now)
    {
        if (message is Heartbeat && (permits.HasLostEntries(message.To, now) || stores.NeedsRoom(message.To, now)))
        {
            return permits.Permit(message.To, node, now);
        }

        if (message is not Heartbeat || Disk is null || !fullPeers.NeedsEviction(message.To, Disk.StoreBytes, now))
        {
            return LogIndex.Zero;
        }

        // A log that begins at entry 1 would be sent in place of a snapshot, and fill the follower's store again.
        if (node.FirstIndex.Previous == LogIndex.Zero)
        {
            retention.Truncate(node, now, retainsBytes: false);
            return LogIndex.Zero;
        }

        return permits.Permit(message.To, node, now);
    }

    /// <summary>
    /// Follows the leader's permit. Nothing is lost: a majority holds this member's whole log without it, and it
    /// acknowledges no more.
    /// </summary>
    public void Permitted(PeerFrame frame, RaftNode node, ReplicaState state)
    {
        if (node.HasLostEntries && !options.MayEvict)
        {
            retirement.Decide(RetirementStep.RecordRefusal, state.OwnQuorum, state, $"{HistoryGuard.Loss(node)} Put "
                + "the current directory back. Or remove the member, empty the directory, and add it as a new member.");
        }
        else if (node.HasLostEntries)
        {
            retirement.Decide(RetirementStep.Quarantine, state.OwnQuorum, state, HistoryGuard.Loss(node));
        }
        else if (frame.MayEvictThrough >= node.LastIndex && node.Applied < frame.MayEvictThrough
            && frame.Message.From == node.Leader && ReportFullDisk(node) is { MaxSnapshotBytes: > 0 })
        {
            retirement.Decide(RetirementStep.Evict, state.OwnQuorum, state, _snapshotLackedSpaceAt == node.LastIndex
                ? "The disk has no space for the leader's snapshot"
                : "The disk has no space to apply the log");
        }
    }

    private bool LacksSpace(RaftNode? node) =>
        space.IsFull || (node is not null && _snapshotLackedSpaceAt == node.LastIndex);
}
