using HarmonyDB.Keyspace;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Leaves marks in a data directory for the start that follows a failure.</summary>
internal static class FailureMarks
{
    /// <summary>
    /// Durably records what the next start must know of the failure that stops the node: a refusal, a decision to
    /// rejoin, a repair, a corrupt page, or that the store has diverged.
    /// </summary>
    /// <param name="files">The directory.</param>
    /// <param name="failure">The failure that stopped the node, if any.</param>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    /// <exception cref="DiskFullException">
    /// There is no space. The next start, or the next access, finds the corruption again.
    /// </exception>
    public static void NoteFailure(this NodeFiles files, Exception? failure)
    {
        if (failure is DirectoryRefusedException refusal)
        {
            RefusalMark.Write(files.Disk, files.Directory, refusal.RefusedBy, refusal.Message);
        }
        else if (failure is RejoinException && !files.Identity.IsRemoved)
        {
            Quarantine.MarkForRejoin(files.Disk, files.Directory, failure.Message);
        }
        else if (failure is StoreRepairException repair)
        {
            PrepareRepair(files, repair.Step);
        }

        for (Exception? cause = failure; cause is not null; cause = cause.InnerException)
        {
            switch (cause)
            {
                case StateDivergedException:
                    // After a failed write-back, only pages that no checkpoint needs are wrong.
                    files.CheckWriteBack();
                    Quarantine.MarkStore(files.Disk, files.Directory);
                    return;
                case StoreDamagedException damage:
                    files.Findings.Confirm(damage);
                    return;
                case LogDamagedException:
                    // The next start needs no entry that the durable store has.
                    files.TryCheckpoint();
                    return;
            }
        }
    }

    // Reopening verifies the log. With a checkpoint and a new header, it can do without whatever has rotted there.
    private static void PrepareRepair(NodeFiles files, StoreRepairEffect step)
    {
        files.TryCheckpoint();
        try
        {
            if (files.Findings.Damage is not null)
            {
                files.LogUpkeep.DropCommitted(step.DropsLogThrough.Value);
            }

            if (step.Replacement is { } snapshot)
            {
                StagedStoreRepair.Accept(files.Disk, files.Directory, snapshot);
            }

            files.Log.SegmentBytes = (int)files.SegmentSizes.MinBytes;
            files.Log.RollSegment();
        }
        catch (Exception e) when (e is DiskFullException or LogDamagedException)
        {
            // The start decides with what there is.
        }
    }
}
