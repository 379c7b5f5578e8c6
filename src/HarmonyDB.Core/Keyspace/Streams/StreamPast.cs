using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// What a stream was at an earlier state of its journal. Appends only add events at later positions, so that state can
/// be read unless a delete, a purge or a repair has changed it.
/// </summary>
/// <param name="index">The tree of the streams' index.</param>
/// <param name="journal">The journal's key.</param>
/// <param name="stream">The stream as it is now, with its deferred entries.</param>
/// <param name="deferred">Those entries.</param>
/// <param name="point">The earlier state.</param>
internal readonly ref struct StreamPast(
    TreeView index, StreamKey journal, StreamRecord stream, DeferredEntries deferred, ReadPoint point)
{
    private readonly TreeView _index = index;
    private readonly DeferredEntries _deferred = deferred;

    /// <summary>The number before its first later event. A number without an event may be a later one.</summary>
    public long FindHighest()
    {
        if (stream.Position <= point.Position)
        {
            return stream.Highest;
        }

        long low = stream.DeletedThrough;
        for (long high = stream.Highest; low < high;)
        {
            long middle = low + ((high - low) / 2);
            if (FirstAfter(middle)?.Position <= point.Position)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return FirstAfter(low)?.Sequence - 1 ?? stream.Highest;
    }

    /// <summary>Whether its highest number, or its events after a sequence number, may have been other ones.</summary>
    public bool IsAltered(JournalRecord counters, long after)
    {
        if (stream.RepairedAt > point.Position)
        {
            return true;
        }

        bool hasLaterDelete = counters.Deletions != point.Deletions && stream.LastDeletion > point.Deletions;
        if (hasLaterDelete && after < stream.DeletedThrough)
        {
            return true;
        }

        // A purge leaves no trace in the stream. A position from before the point shows that it had none.
        return (hasLaterDelete || counters.LastPurge > point.Deletions) && !HasEarlierPosition();
    }

    private bool HasEarlierPosition() => (stream.Position > 0 && stream.Position <= point.Position)
        || FirstAfter(stream.DeletedThrough)?.Position <= point.Position;

    private IndexEntry? FirstAfter(long sequence)
    {
        int next = _deferred.CountThrough(sequence);
        IndexEntry? first = next < _deferred.Count ? _deferred[next] : null;
        if (_index.IsEmpty || sequence == long.MaxValue)
        {
            return first;
        }

        StreamKey prefix = journal.With(stream.Number);
        using Cursor cursor = _index.OpenCursor();
        if (!cursor.SeekCeiling(prefix.With(sequence + 1).Span) || !prefix.TryReadNext(cursor.Key, out long stored)
            || first?.Sequence < stored)
        {
            return first;
        }

        ReadOnlySpan<byte> position = cursor.Value;
        return new IndexEntry(stored, (long)Varint.Read(ref position));
    }
}
