using HarmonyDB.Client;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Node;

/// <summary>
/// Rejects a delete that a full disk has no room for. A delete adds history before a compaction frees its space, and
/// one that cannot be applied would block that compaction.
/// </summary>
internal static class DeleteAdmission
{
    // Kept for the compaction, beside one log segment.
    private const long CompactionBytes = 1 << 20;

    // Even where that much is not left, a delete may take this fraction of the rest.
    private const int SmallDeleteDivisor = 64;

    /// <exception cref="DiskSpaceException">The command deletes more than fits.</exception>
    public static void Check(LocalNode node, Command command)
    {
        if (!node.View.IsDiskFull || CommandSpace.AddsData(command) || node.Incarnation.OpenFiles is not { } files)
        {
            return;
        }

        bool fits = node.Read(read =>
        {
            StoreSpace space = files.MeasureSpace();
            long room = space.CapacityBytes - space.UsedBytes + files.Reserve.HeldBytes;
            room = Math.Max(room / SmallDeleteDivisor, room - node.Settings.LogSegmentBytes - CompactionBytes);
            room -= command.LeaseRevoke is { } revoke ? HistorySize.OfRevoke(read, revoke.Id, room) : 0;
            foreach (DeleteRangeCommand delete in CommandSpace.Deletes(command))
            {
                room -= HistorySize.OfDelete(read, RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span), room);
            }

            return room >= 0;
        });
        if (!fits)
        {
            throw new DiskSpaceException(
                "The disk is full, and has no room for the history of this delete. Nothing was written. "
                + "Compact first, or delete fewer keys at a time and compact in between.");
        }
    }
}
