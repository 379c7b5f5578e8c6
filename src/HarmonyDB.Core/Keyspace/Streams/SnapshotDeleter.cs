using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Keyspace;

/// <summary>Deletes snapshots of a stream, and keeps an operator's delete from costing the stream its state.</summary>
internal sealed class SnapshotDeleter(
    StreamTrees trees, StreamIndexWriter index, StreamSweeper sweeper, ReadBudget reads)
{
    private const int MaxDeletedAtOnce = 256;

    /// <summary>Deletes matching snapshots, oldest first. The same command continues an unfinished delete.</summary>
    public Outcome Delete(in StreamKey journal, JournalRecord counters, long stream, SnapshotFilter filter)
    {
        StreamKey prefix = journal.With(stream);
        long from = Math.Max(0, filter.MinSequence);
        for (int deleted = 0; deleted < MaxDeletedAtOnce;)
        {
            if (from < 0
                || !trees.TryFirst(StreamTree.Snapshots, prefix, from, out long sequence, out ReadOnlySpan<byte> stored)
                || sequence > filter.MaxSequence)
            {
                return Outcome.Done;
            }

            reads.Count(stored.Length);
            var snapshot = SnapshotRecord.Read(ref stored);
            if (snapshot.Timestamp >= filter.MinTimestamp && snapshot.Timestamp <= filter.MaxTimestamp)
            {
                sweeper.DeleteSnapshot(journal, counters, stream, sequence, snapshot);
                deleted++;
            }

            // Negative after the highest number that there can be.
            from = unchecked(sequence + 1);
        }

        return Outcome.Unfinished;
    }

    /// <summary>
    /// Deletes a range of snapshots, unless it has the newest one and the remaining events cannot replace that.
    /// </summary>
    public Outcome Drop(in StreamKey journal, JournalRecord counters, StreamRecord stream, StreamCommand command)
    {
        SequenceRange range = command.DropSnapshots;
        long newest = NewestThrough(journal, stream, long.MaxValue) ?? -1;
        bool dropsNewest = newest >= range.First && newest <= range.Last;
        if (LosesState(journal, stream, range.First, range.Last))
        {
            return Outcome.EarlierEventsDeleted;
        }

        var filter = new SnapshotFilter
        {
            MinSequence = range.First,
            MaxSequence = range.Last,
            MinTimestamp = long.MinValue,
            MaxTimestamp = long.MaxValue,
        };
        Outcome outcome = Delete(journal, counters, stream.Number, filter);
        if (dropsNewest)
        {
            stream = stream with
            {
                SnapshotDrops = stream.SnapshotDrops + 1,
                DroppedSnapshot = Math.Max(stream.DroppedSnapshot, newest),
            };
            index.Write(journal, stream, command.Stream.Span);
        }

        return outcome;
    }

    /// <summary>
    /// Whether a writer deletes events or older snapshots because it counts on a dropped snapshot. One that has
    /// recovered since the drop knows that the snapshot is gone.
    /// </summary>
    public bool ReliesOnDropped(in StreamKey journal, StreamRecord stream, StreamCommand delete)
    {
        if (delete.Expected is not { HasSnapshotDrops: true } writer || writer.SnapshotDrops == stream.SnapshotDrops)
        {
            return false;
        }

        if (delete.DeleteSnapshots is { } filter)
        {
            return filter.MaxSequence < stream.DroppedSnapshot
                && LosesState(journal, stream, filter.MinSequence, filter.MaxSequence);
        }

        long through = Math.Min(delete.DeleteThrough, stream.Highest);
        return through > stream.DeletedThrough && through <= stream.DroppedSnapshot
            && through > (NewestThrough(journal, stream, long.MaxValue) ?? 0);
    }

    // Whether a recovery would end with another state without a range of snapshots.
    private bool LosesState(in StreamKey journal, StreamRecord stream, long lowest, long highest)
    {
        if (NewestThrough(journal, stream, long.MaxValue) is not { } newest || newest < lowest || newest > highest)
        {
            return false;
        }

        // A stream without any event may have them in another journal.
        long remaining = NewestThrough(journal, stream, Math.Max(0, lowest) - 1) ?? 0;
        return stream.Highest == 0 || stream.DeletedThrough > remaining;
    }

    private long? NewestThrough(in StreamKey journal, StreamRecord stream, long through)
    {
        StreamKey prefix = journal.With(stream.Number);
        using Cursor cursor = trees[StreamTree.Snapshots].OpenCursor();
        return through >= 0 && cursor.SeekFloor(prefix.With(through).Span)
            && prefix.TryReadNext(cursor.Key, out long sequence)
                ? sequence
                : null;
    }
}
