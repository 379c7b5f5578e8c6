using System.IO.Hashing;
using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>Counts the keys of a range at a revision, exactly.</summary>
/// <remarks>
/// A count at a past revision has to undo the later events, or walk the keys. It never changes, though. An instance
/// remembers recent ones, and counts only the keys that a client has paged past since. It is safe for use from any
/// thread, because its entries are immutable.
/// </remarks>
internal sealed class RangeCounter
{
    private const int MaxEntries = 256;
    private const int MaxBoundsBytes = 4096;

    private readonly Entry?[] _entries = new Entry?[MaxEntries];

    /// <summary>Counts without remembering.</summary>
    public static long Count(KeyspaceView view, RangeBounds range, long revision)
    {
        view = view with { OmitsValues = true };
        if (range.IsSingleKey)
        {
            return view.TryGet(range.Start, revision, out _) ? 1 : 0;
        }

        if (range.IsEmpty)
        {
            return 0;
        }

        var latest = view.Latest.CountRange(range.Start, range.End);
        if (revision == view.State.Revision)
        {
            return latest;
        }

        // Undo the later events, unless there are more of them than keys to look at.
        return TryCountAddedSince(view, range, revision, maxEvents: latest, out var added)
            ? latest - added
            : CountByScan(view, range, revision);
    }

    /// <summary>
    /// Counts the range of a request whose limit cut its result short, so that more pages may follow.
    /// </summary>
    public long CountPaged(KeyspaceView view, RangeRequest request, long revision)
    {
        var range = RangeBounds.Of(request.Key.Span, request.RangeEnd.Span);
        if (request.Key.Length + request.RangeEnd.Length > MaxBoundsBytes)
        {
            return Count(view, range, revision);
        }

        // From page to page one bound stays, and the other moves towards it.
        var fixedBound = request.SortOrder == RangeSortOrder.Descend ? request.Key : request.RangeEnd;
        ref var slot = ref _entries[XxHash3.HashToUInt64(fixedBound.Span, revision) % MaxEntries];
        var count = slot is { } earlier && earlier.Revision == revision && earlier.TrySubtract(range, out var passed)
            ? earlier.Count - Count(view, passed, revision)
            : Count(view, range, revision);
        slot = new Entry(request.Key.ToArray(), request.RangeEnd.ToArray(), revision, count);
        return count;
    }

    private static bool TryCountAddedSince(
        KeyspaceView view, RangeBounds range, long revision, long maxEvents, out long added)
    {
        added = 0;
        if (view.State.Revision - revision > maxEvents)
        {
            return false;
        }

        using var events = new EventCursor(view, new HistoryKey(revision + 1, 0));
        for (var seen = 0L; events.Next(); seen++)
        {
            if (seen == maxEvents)
            {
                return false;
            }

            using var scope = new JoinScope();
            var change = events.Head;
            if (!range.Contains(change.Key))
            {
                continue;
            }

            if (change.IsDelete)
            {
                added--;
            }
            else if (!change.HasPrevious)
            {
                added++;
            }
        }

        return true;
    }

    private static long CountByScan(KeyspaceView view, RangeBounds range, long revision)
    {
        var count = 0L;
        using var scan = new KeyScan(view, range, revision);
        using var scope = new JoinScope();
        for (; scan.Next(); scope.Clear())
        {
            count++;
        }

        return count;
    }

    private sealed record Entry(byte[] Key, byte[] RangeEnd, long Revision, long Count)
    {
        /// <summary>Finds what is left of this range without <paramref name="part"/>, its head or its tail.</summary>
        public bool TrySubtract(RangeBounds part, out RangeBounds rest)
        {
            var whole = RangeBounds.Of(Key, RangeEnd);
            if (part.End.SequenceEqual(whole.End))
            {
                rest = RangeBounds.Between(Key, part.Start);
                return whole.Contains(part.Start);
            }

            rest = RangeBounds.Of(part.End, RangeEnd);
            return part.Start.SequenceEqual(Key) && !part.IsUnbounded && whole.Contains(part.End);
        }
    }
}
