using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>Answers reads by etcd's rules, in a snapshot or in the midst of a transaction. The answers are copies.</summary>
/// <remarks>
/// As in etcd the count is that of the range at the revision, whatever limit and filters; filters come before the sort, the sort before the limit. What is sorted
/// is only numbers and keys; values are copied once it is known which are wanted, unless they are what is sorted by.
/// </remarks>
internal static class RangeReader
{
    /// <summary>Answers a read.</summary>
    /// <param name="view">What is read.</param>
    /// <param name="request">What to read; with an empty key only a range has keys.</param>
    /// <param name="origin">The header of the answer; its revision is replaced by the view's.</param>
    /// <exception cref="CompactedRevisionException">It asks for a revision that is compacted.</exception>
    /// <exception cref="FutureRevisionException">It asks for a revision that is still to come.</exception>
    /// <exception cref="TooManyRequestsException">The request has a share of a budget, and the answer finds no room in it.</exception>
    public static RangeResult Range(KeyspaceView view, RangeRequest request, ResponseHeader origin)
    {
        var header = origin with { Revision = view.State.Revision };
        var revision = RevisionOf(view.State, request.Revision);
        var range = RangeBounds.Of(request.Key.Span, request.RangeEnd.Span);
        if (request.CountOnly)
        {
            return new RangeResult(header, [], More: false, Count(view, range, revision));
        }

        if (range.IsSingleKey && !HasFilter(request))
        {
            return view.TryGet(request.Key.Span, revision, out var record)
                ? new RangeResult(header, [Copy(request.Key.Span, record, request)], More: false, Count: 1)
                : new RangeResult(header, [], More: false, Count: 0);
        }

        var isSorted = request.SortTarget != RangeSortTarget.Key || request.SortOrder == RangeSortOrder.Descend;
        return isSorted ? Sorted(view, range, revision, request, header) : InKeyOrder(view, range, revision, request, header);
    }

    /// <summary>Reads the first keys of a range at a revision, without counting the rest.</summary>
    /// <param name="view">What is read.</param>
    /// <param name="request">Which revision, how many keys and bytes at most, and whether values are wanted.</param>
    /// <param name="start">The first key.</param>
    /// <param name="origin">The header of the answer; its revision is replaced by that which was read.</param>
    /// <inheritdoc cref="Range" path="/exception"/>
    public static ScanPage Page(KeyspaceView view, ScanRequest request, ReadOnlySpan<byte> start, ResponseHeader origin)
    {
        var revision = RevisionOf(view.State, request.Revision);
        var found = new List<KeyValue>();
        var (bytes, more) = (0L, false);
        var scan = new KeyScan(view, RangeBounds.Of(start, request.RangeEnd.Span), revision);
        while (!more && scan.Next())
        {
            bytes += scan.Key.Length + (request.KeysOnly ? 0 : scan.Record.Value.Length);
            more = found.Count > 0 && (bytes > request.PageBytesMaximum || found.Count == request.PageKeysMaximum);
            if (!more)
            {
                found.Add(Copy(scan.Key, scan.Record, request.KeysOnly));
            }
        }

        scan.Dispose();
        return new ScanPage(origin with { Revision = revision }, found, more);
    }

    /// <summary>The revision that a request is to be answered at.</summary>
    /// <param name="state">What can be read.</param>
    /// <param name="asked">What was asked for; 0 for the newest.</param>
    /// <exception cref="CompactedRevisionException">It is compacted.</exception>
    /// <exception cref="FutureRevisionException">It is still to come.</exception>
    public static long RevisionOf(KeyspaceState state, long asked)
    {
        if (asked > state.Revision)
        {
            throw new FutureRevisionException(asked, state.Revision);
        }

        if (asked > 0 && asked < state.OldestRevision)
        {
            throw new CompactedRevisionException(asked, state.OldestRevision);
        }

        return asked > 0 ? asked : state.Revision;
    }

    private static long Count(KeyspaceView view, RangeBounds range, long revision)
    {
        if (range.IsSingleKey)
        {
            return view.TryGet(range.Start, revision, out _) ? 1 : 0;
        }

        if (revision == view.State.Revision)
        {
            return range.IsEmpty ? 0 : view.Latest.CountRange(range.Start, range.End);
        }

        var count = 0L;
        var scan = new KeyScan(view, range, revision);
        while (scan.Next())
        {
            count++;
        }

        scan.Dispose();
        return count;
    }

    private static RangeResult InKeyOrder(KeyspaceView view, RangeBounds range, long revision, RangeRequest request, ResponseHeader header)
    {
        var limit = request.Limit > 0 ? request.Limit : long.MaxValue;
        var hasFilter = HasFilter(request);
        if (request.Share is { } share)
        {
            Take(share, view, range, revision, request, limit, withValues: !request.KeysOnly);
        }

        var found = new List<KeyValue>();
        var (count, matching) = (0L, 0L);
        var scan = new KeyScan(view, range, revision);
        while (scan.Next())
        {
            if (!hasFilter && found.Count >= limit && request.WithoutCount)
            {
                scan.Dispose();
                return new RangeResult(header, found, More: true, found.Count);
            }

            if (!hasFilter && found.Count >= limit && revision == view.State.Revision)
            {
                // Nothing but the count would come of walking on.
                count += view.Latest.CountRange(scan.Key, range.End);
                matching = count;
                break;
            }

            count++;
            if (!hasFilter || Matches(request, scan.Record))
            {
                matching++;
                if (found.Count < limit)
                {
                    found.Add(Copy(scan.Key, scan.Record, request.KeysOnly));
                }
            }
        }

        scan.Dispose();
        return new RangeResult(header, found, More: matching > found.Count, count);
    }

    private static RangeResult Sorted(KeyspaceView view, RangeBounds range, long revision, RangeRequest request, ResponseHeader header)
    {
        // As in etcd: without an order and without filters only the first keys up to the limit, and one more, are sorted.
        var isAll = request.Limit is <= 0 or long.MaxValue || request.SortOrder != RangeSortOrder.None || HasFilter(request);
        if (request.Share is { } share)
        {
            Take(share, view, range, revision, request, isAll ? long.MaxValue : request.Limit + 1, withValues: request.SortTarget == RangeSortTarget.Value);
        }

        // The worst of them comes out first, so that no more are held than are wanted.
        var limit = request.Limit > 0 ? request.Limit : long.MaxValue;
        var order = Order(request);
        var best = new PriorityQueue<Candidate, Candidate>(Comparer<Candidate>.Create((a, b) => order.Compare(b, a)));
        var (count, matching) = (0L, 0L);
        var scan = new KeyScan(view, range, revision);
        while (scan.Next())
        {
            count++;
            var record = scan.Record;
            if (Matches(request, record) && (isAll || matching <= limit))
            {
                matching++;
                var candidate = new Candidate(
                    scan.Key.ToArray(), count, record.ModifiedAt, record.CreateRevision, record.Version,
                    request.SortTarget == RangeSortTarget.Value ? record.Value.ToArray() : null);
                if (best.Count < limit)
                {
                    best.Enqueue(candidate, candidate);
                }
                else
                {
                    best.EnqueueDequeue(candidate, candidate);
                }
            }
        }

        scan.Dispose();
        var found = new List<KeyValue>();
        foreach (var candidate in best.UnorderedItems.Select(item => item.Element).Order(order))
        {
            if (!view.TryGet(candidate.Key, revision, out var record))
            {
                throw new KeyspaceCorruptException("A key that was just read is not there.");
            }

            found.Add(Copy(candidate.Key, record, request));
        }

        return new RangeResult(header, found, More: matching > found.Count, count);
    }

    private static Comparer<Candidate> Order(RangeRequest request)
    {
        var compare = Comparison(request.SortTarget);
        var isDescending = request.SortOrder == RangeSortOrder.Descend;

        // What is equal stays in key order, either way.
        return Comparer<Candidate>.Create((a, b) =>
            (isDescending ? compare(b, a) : compare(a, b)) is var difference and not 0 ? difference : a.Position.CompareTo(b.Position));
    }

    private static Comparison<Candidate> Comparison(RangeSortTarget target) => target switch
    {
        RangeSortTarget.Version => (a, b) => a.Version.CompareTo(b.Version),
        RangeSortTarget.Create => (a, b) => a.CreateRevision.CompareTo(b.CreateRevision),
        RangeSortTarget.Mod => (a, b) => a.ModifiedAt.Revision.CompareTo(b.ModifiedAt.Revision),
        RangeSortTarget.Value => (a, b) => a.Value.AsSpan().SequenceCompareTo(b.Value),
        _ => (a, b) => a.Key.AsSpan().SequenceCompareTo(b.Key),
    };

    private static bool HasFilter(RangeRequest request) =>
        request.MinModRevision != 0 || request.MaxModRevision != 0 || request.MinCreateRevision != 0 || request.MaxCreateRevision != 0;

    private static bool Matches(RangeRequest request, KeyRecord record) =>
        (request.MinModRevision == 0 || record.ModRevision >= request.MinModRevision)
        && (request.MaxModRevision == 0 || record.ModRevision <= request.MaxModRevision)
        && (request.MinCreateRevision == 0 || record.CreateRevision >= request.MinCreateRevision)
        && (request.MaxCreateRevision == 0 || record.CreateRevision <= request.MaxCreateRevision);

    private static KeyValue Copy(ReadOnlySpan<byte> key, KeyRecord record, RangeRequest request)
    {
        request.Share?.Take(1, key.Length + (request.KeysOnly ? 0 : record.Value.Length));
        return Copy(key, record, request.KeysOnly);
    }

    // All of it before the first copy: a read that is refused halfway would have held back others that there was room for, and left its half as garbage (S1).
    private static void Take(AnswerShare share, KeyspaceView view, RangeBounds range, long revision, RangeRequest request, long limit, bool withValues)
    {
        var (keys, bytes, largest) = (0L, 0L, 0L);
        var scan = new KeyScan(view, range, revision);
        while (keys < limit && scan.Next())
        {
            if (Matches(request, scan.Record))
            {
                keys++;
                var size = scan.Key.Length + (withValues ? scan.Record.Value.Length : 0);
                bytes += size;
                largest = Math.Max(largest, size);
            }
        }

        scan.Dispose();

        // What is sorted is more than what is held. Which keys those will be is not known yet, only that none is larger than the largest.
        var held = request.Limit > 0 ? Math.Min(keys, request.Limit) : keys;
        share.Take(held, held < keys ? Math.Min(bytes, held * largest) : bytes);
    }

    private static KeyValue Copy(ReadOnlySpan<byte> key, KeyRecord record, bool keyOnly) => new(
        key.ToArray(), keyOnly ? default : record.Value.ToArray(), record.CreateRevision, record.ModRevision, record.Version, record.Lease);

    // A class, so that sorting moves references.
    private sealed record Candidate(byte[] Key, long Position, HistoryKey ModifiedAt, long CreateRevision, long Version, byte[]? Value);
}
