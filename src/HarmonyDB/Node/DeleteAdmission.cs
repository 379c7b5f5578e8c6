using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>
/// Finds the deletes that a full disk has no space for. A delete adds history before a compaction frees its space, and
/// one that cannot be applied would block that compaction.
/// </summary>
internal static class DeleteAdmission
{
    // Kept for the compaction, beside one log segment.
    private const long CompactionBytes = 1 << 20;

    // Even where that much is not left, a delete may take this fraction of the rest.
    private const int SmallDeleteDivisor = 64;

    /// <summary>Whether the leader and a majority have room for the deletes of a <see cref="CommandBatch"/>.</summary>
    /// <remarks>Never blocks: the disk is read on the thread pool.</remarks>
    public static Task<bool> FitsAsync(LocalNode node, ReadOnlyMemory<byte> batch)
    {
        ReplicaView view = node.View;
        if (view is { IsDiskFull: false, QuorumRoomBytes: null } || node.Incarnation.OpenFiles is not { } files)
        {
            return Task.FromResult(true);
        }

        // The replica rejects a batch that adds data.
        IReadOnlyList<Command> commands = CommandBatch.Parser.ParseFrom(batch.Span).Commands;
        if (commands.Any(CommandSpace.AddsData)
            || !commands.Any(command => command.LeaseRevoke is not null || CommandSpace.Deletes(command).Any()))
        {
            return Task.FromResult(true);
        }

        return Task.Run(() => HasRoom(node, view, files, commands));
    }

    private static bool HasRoom(LocalNode node, ReplicaView view, NodeFiles files, IReadOnlyList<Command> commands)
    {
        try
        {
            return node.Read(read =>
            {
                StoreSpace space = files.MeasureSpace();
                long room = space.CapacityBytes - space.UsedBytes + files.Reserve.HeldBytes;
                room = Math.Min(room, view.QuorumRoomBytes ?? room);

                // Another member's segments may have grown further than this one's.
                long segment = view.QuorumRoomBytes is null ? files.Reserve.ShareBytes : files.SegmentSizes.MaxBytes;
                room = Math.Max(room / SmallDeleteDivisor, room - segment - CompactionBytes);
                foreach (Command command in commands)
                {
                    room -= command.LeaseRevoke is { } revoke ? HistorySize.OfRevoke(read, revoke.Id, room) : 0;
                    foreach (DeleteRangeCommand delete in CommandSpace.Deletes(command))
                    {
                        room -= HistorySize.OfDelete(read, RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span), room);
                    }
                }

                return room >= 0;
            });
        }
        catch (HarmonyException)
        {
            // The store cannot be read now, so the size is unknown.
            return false;
        }
    }
}
