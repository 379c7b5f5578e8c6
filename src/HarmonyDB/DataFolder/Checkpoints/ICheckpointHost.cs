using HarmonyDB.Replication;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The store, timers and reports that a <see cref="CheckpointPolicy"/> works with. StorageActor and the simulator
/// implement it. No member may call back into the policy.
/// </summary>
internal interface ICheckpointHost
{
    /// <summary>The last entry that the store has applied.</summary>
    ulong AppliedIndex { get; }

    /// <summary>The last entry in the newest checkpoint.</summary>
    ulong DurableIndex { get; }

    /// <summary>The last entry in the checkpoint before that. The log must keep all later entries.</summary>
    ulong OlderDurableIndex { get; }

    /// <summary>Whether all of the <see cref="SpaceReserve"/> is allocated. If not, the disk is nearly full.</summary>
    bool IsReserveHeld { get; }

    /// <summary>The space that the node has: its files, and what is free on their volume.</summary>
    long VolumeBytes { get; }

    /// <summary>Applies waiting entries in one transaction, and reports them to the replica.</summary>
    ApplyAttempt ApplyWaiting();

    /// <summary>
    /// Starts a checkpoint. The host later calls <see cref="CheckpointPolicy.CheckpointSucceeded"/> or
    /// <see cref="CheckpointPolicy.CheckpointFoundDiskFull"/>.
    /// </summary>
    void StartCheckpoint();

    /// <summary>Replaces the older checkpoint with the newest. False if the disk is full.</summary>
    bool TryReleaseOlderCheckpoint();

    /// <summary>Replaces the store with a received snapshot. False if the disk is full.</summary>
    bool TrySwapStore(SwapStoreEffect swap);

    /// <summary>Drops the waiting entries, which the snapshot includes, and reports the swap to the replica.</summary>
    void FinishSwap();

    /// <summary>Frees one share of the reserve. False if none was left.</summary>
    bool TryReleaseReserve();

    /// <summary>Deletes marks, replaced stores and quarantined files that are no longer needed.</summary>
    void DeleteObsoleteFiles();

    /// <summary>Calls <see cref="CheckpointPolicy.Tick"/> after a delay. Cancels the earlier request.</summary>
    void TickAfter(TimeSpan delay);

    /// <summary>Calls <see cref="CheckpointPolicy.Retry"/> after a delay. Cancels the earlier such request.</summary>
    void RetryAfter(TimeSpan delay);

    /// <summary>Calls <see cref="CheckpointPolicy.Retry"/> after the events that are already queued.</summary>
    void RetrySoon();

    /// <summary>Tells the replica the <see cref="OlderDurableIndex"/>, so that it can truncate the log.</summary>
    void ReportCheckpoint();

    /// <summary>Tells the replica that the store has run out of disk space, or has space again.</summary>
    void ReportDiskFull(bool isFull);
}
