using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// What a node does while its disk is full: a leader accepts no new data and transfers leadership. Reads, heartbeats,
/// votes and commands that free space continue. It ends when the host reports space again. Pure.
/// </summary>
internal sealed class DiskSpace
{
    // A successor whose disk is also full transfers leadership in turn. The interval keeps leadership from circulating
    // rapidly.
    private static readonly TimeSpan MinTransferInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxTransferInterval = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    // No new data is accepted meanwhile, so a follower that is only slow needs much less.
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CatchUpCheckInterval = TimeSpan.FromMilliseconds(10);

    private readonly Action<ReplicaEffect> _emit;
    private TimeSpan _fullSince;
    private bool _logIsFull;
    private bool _storeIsFull;
    private TimeSpan _handOverAt;
    private TimeSpan _transferInterval = MinTransferInterval;

    /// <summary>Starts with free space.</summary>
    /// <param name="emit">Receives the effects.</param>
    public DiskSpace(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether commands that add data are rejected here.</summary>
    public bool IsFull => _logIsFull || _storeIsFull;

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public TimeSpan NextDeadline(RaftNode? node) =>
        IsFull && node is { Role: Role.Leader } && HasOtherVoters(node) ? _handOverAt : TimeSpan.MaxValue;

    /// <summary>The host found the disk full for the log or the store, or has space again.</summary>
    public void Changed(DiskPart part, bool isFull, TimeSpan now)
    {
        bool wasFull = IsFull;
        if (part == DiskPart.Log)
        {
            _logIsFull = isFull;
        }
        else
        {
            _storeIsFull = isFull;
        }

        if (IsFull == wasFull)
        {
            return;
        }

        _fullSince = now;
        _handOverAt = now;
        _transferInterval = MinTransferInterval;
        _emit(IsFull
            ? new NoticeEffect(
                NoticeKind.DiskSpace,
                true,
                $"The disk is full (found by the {part.ToString().ToLowerInvariant()}). "
                + "This node accepts no new data and "
                + "transfers leadership; reads, deletes and compaction continue. Compact and defragment, or add space.")
            : new NoticeEffect(NoticeKind.DiskSpace, false, "The disk has space again: this node accepts writes."));
    }

    /// <summary>
    /// Whether the disk became full only a moment ago. Lagging followers get this time to fetch their entries from this
    /// leader: they may have no space for a snapshot, and the next leader may have deleted those entries.
    /// </summary>
    public bool IsInCatchUpPeriod(TimeSpan now) => IsFull && now < _fullSince + CatchUpTime;

    /// <summary>Transfers leadership if that is due.</summary>
    /// <param name="node">The core.</param>
    /// <param name="now">The time.</param>
    /// <param name="awaitsFollowers">Whether a follower is still catching up.</param>
    public void Tick(RaftNode node, TimeSpan now, bool awaitsFollowers)
    {
        if (!IsFull || node.Role != Role.Leader || !HasOtherVoters(node) || now < _handOverAt
            || !node.TransferTarget.IsNone)
        {
            return;
        }

        if (awaitsFollowers)
        {
            _handOverAt = now + CatchUpCheckInterval;
        }
        else if (node.TransferLeadership().Status == TransferStatus.Started)
        {
            _handOverAt = now + _transferInterval;
            _transferInterval = _transferInterval * 2 < MaxTransferInterval
                ? _transferInterval * 2
                : MaxTransferInterval;
        }
        else
        {
            _handOverAt = now + RetryInterval;
        }
    }

    private static bool HasOtherVoters(RaftNode node) => node.Configuration.Voters.Length > 1;
}

/// <summary>The components of a node that need disk space.</summary>
internal enum DiskPart
{
    /// <summary>The log.</summary>
    Log,

    /// <summary>The store.</summary>
    Store,
}

/// <summary>A node's space, in bytes.</summary>
/// <param name="StoreBytes">The size of its state.</param>
/// <param name="RoomBytes">The bytes that its store can still grow by, including the remaining reserve.</param>
/// <param name="MaxSnapshotBytes">
/// The largest state that it could receive without its files; 0 if it keeps them.
/// </param>
internal sealed record DiskMeasure(long StoreBytes, long RoomBytes, long MaxSnapshotBytes)
{
    /// <summary>Whether its store is damaged, and deleting the committed entries of its log would free space.</summary>
    public bool CanDropLog { get; init; }
}
