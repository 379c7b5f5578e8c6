using HarmonyDB.Configuration;
using HarmonyDB.Replication;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Decides when the store makes a checkpoint, when a snapshot may replace it, and what it does on a full disk. Pure:
/// StorageActor and the simulator both run this class.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class CheckpointPolicy(StoreSettings settings, ICheckpointHost host)
{
    /// <summary>How often work that found no space is retried, and the longest tick on a nearly full disk.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private const int CheckpointsPerLimit = 32;
    private const long CheckpointBytesMinimum = 1 << 20;

    private SwapStoreEffect? _waitingSwap;
    private long _bytesSinceCheckpoint;

    /// <summary>Whether a checkpoint is being written.</summary>
    public CheckpointState Checkpoint { get; private set; }

    /// <summary>Whether the store lacks disk space.</summary>
    public SpaceState Space { get; private set; }

    /// <summary>Event: the store is open.</summary>
    public void Start() => RestartTimer();

    /// <summary>Event: the checkpoint interval has passed.</summary>
    public void Tick()
    {
        RestartTimer();
        host.DeleteObsoleteFiles();
        ReleaseOlderCheckpointIfIdle();
        StartCheckpointIfBehind();
    }

    /// <summary>Event: committed entries may be waiting.</summary>
    public void Apply()
    {
        ApplyAttempt attempt = host.ApplyWaiting();
        switch (attempt.Outcome)
        {
            case ApplyOutcome.NothingToApply:
                EndStall();
                break;
            case ApplyOutcome.Applied:
                EndStall();
                CountApplied(attempt);
                break;
            case ApplyOutcome.PageDamaged:
                host.RetryAfter(RetryInterval);
                break;
            case ApplyOutcome.DiskFull:
                HandleFullDisk();
                Space = SpaceState.ApplyStalled;

                // The store's search for space has made all applied entries durable. So no later checkpoint will come
                // and let the replica truncate the log.
                host.ReportCheckpoint();
                break;
        }
    }

    /// <summary>Event: a received snapshot is ready to replace the store.</summary>
    public void Swap(SwapStoreEffect swap)
    {
        _waitingSwap = swap;
        SwapIfIdle();
    }

    /// <summary>Event: it is time to repeat what has failed. Applying gets the space before a checkpoint.</summary>
    public void Retry()
    {
        SwapIfIdle();
        Apply();
        StartCheckpointIfBehind();
        if (Checkpoint == CheckpointState.Idle)
        {
            ReportSpaceIfRecovered();
        }
    }

    /// <summary>Event: the running checkpoint is durable.</summary>
    public void CheckpointSucceeded()
    {
        Checkpoint = CheckpointState.Idle;
        ReportSpaceIfRecovered();
        host.ReportCheckpoint();
        SwapIfIdle();
    }

    /// <summary>Event: the running checkpoint did not fit on the disk.</summary>
    public void CheckpointFoundDiskFull()
    {
        Checkpoint = CheckpointState.Idle;
        HandleFullDisk();
        SwapIfIdle();
    }

    private void CountApplied(ApplyAttempt attempt)
    {
        // A migration is made durable at once. From then on, an older release rejects the data directory.
        _bytesSinceCheckpoint += attempt.HasMigrated ? settings.CheckpointBytes : attempt.Bytes;
        if (_bytesSinceCheckpoint >= BytesBetweenCheckpoints())
        {
            StartCheckpointIfBehind();
        }
    }

    // Pages and log segments are freed only two checkpoints later. The writes until then must fit.
    private long BytesBetweenCheckpoints()
    {
        if (!host.IsReserveHeld)
        {
            return Math.Min(settings.CheckpointBytes, CheckpointBytesMinimum);
        }

        long limitBytes = settings.QuotaBytes > 0 ? Math.Min(settings.QuotaBytes, host.VolumeBytes) : host.VolumeBytes;
        return Math.Min(settings.CheckpointBytes, Math.Max(CheckpointBytesMinimum, limitBytes / CheckpointsPerLimit));
    }

    private void StartCheckpointIfBehind()
    {
        if (Checkpoint == CheckpointState.Running || host.DurableIndex == host.AppliedIndex)
        {
            return;
        }

        Checkpoint = CheckpointState.Running;
        _bytesSinceCheckpoint = 0;
        RestartTimer();
        host.StartCheckpoint();
    }

    // The interval starts at the last checkpoint, whatever caused it. Two in quick succession would write mostly the
    // same pages.
    private void RestartTimer()
    {
        bool isShortened = !host.IsReserveHeld && settings.CheckpointInterval > RetryInterval;
        host.TickAfter(isShortened ? RetryInterval : settings.CheckpointInterval);
    }

    // The older checkpoint keeps the log from being truncated, and only another checkpoint would replace it. But a full
    // disk may admit no write, and so cause no checkpoint, until the log is truncated.
    private void ReleaseOlderCheckpointIfIdle()
    {
        bool isIdle = Checkpoint == CheckpointState.Idle && host.DurableIndex == host.AppliedIndex;
        if (host.IsReserveHeld || !isIdle || host.OlderDurableIndex == host.DurableIndex)
        {
            return;
        }

        // Some file systems need space even to overwrite. Then the next tick tries again.
        if (host.TryReleaseOlderCheckpoint())
        {
            host.ReportCheckpoint();
        }
    }

    // A running checkpoint still uses the old store.
    private void SwapIfIdle()
    {
        if (_waitingSwap is null || Checkpoint == CheckpointState.Running)
        {
            return;
        }

        if (!host.TrySwapStore(_waitingSwap))
        {
            // Some file systems need space even to rename. The log already starts after the snapshot, so the swap is
            // retried, here or at the next start.
            HandleFullDisk();
            return;
        }

        _waitingSwap = null;
        ReportSpaceIfRecovered();
        host.FinishSwap();
    }

    // The reserve may be just what a checkpoint needs, after which the log can be truncated.
    private void HandleFullDisk()
    {
        if (host.TryReleaseReserve())
        {
            host.RetrySoon();
        }
        else
        {
            host.RetryAfter(RetryInterval);
        }

        if (Space == SpaceState.Available)
        {
            Space = SpaceState.Full;
            host.ReportDiskFull(true);
        }
    }

    private void EndStall()
    {
        if (Space == SpaceState.ApplyStalled)
        {
            Space = SpaceState.Full;
        }
    }

    private void ReportSpaceIfRecovered()
    {
        if (Space == SpaceState.Full && _waitingSwap is null)
        {
            Space = SpaceState.Available;
            host.ReportDiskFull(false);
        }
    }
}

/// <summary>Whether the store is writing a checkpoint.</summary>
internal enum CheckpointState
{
    /// <summary>It is not.</summary>
    Idle,

    /// <summary>It is. Applying continues, but another checkpoint and a swap must wait.</summary>
    Running,
}

/// <summary>Whether the store lacks disk space.</summary>
internal enum SpaceState
{
    /// <summary>It does not.</summary>
    Available,

    /// <summary>
    /// A write has failed, and the replica knows. This lasts until a checkpoint or a swap succeeds, or a retry finds
    /// nothing left to write.
    /// </summary>
    Full,

    /// <summary>As <see cref="Full"/>, and entries wait for space. A successful checkpoint does not end this.</summary>
    ApplyStalled,
}
