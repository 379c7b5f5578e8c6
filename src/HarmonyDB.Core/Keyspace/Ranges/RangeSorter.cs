using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>Sorts the keys of a range, and holds no more of them than the limit.</summary>
internal static class RangeSorter
{
    /// <summary>
    /// How many keys are sorted. As in etcd, without an order or a filter only one more than the limit.
    /// </summary>
    public static long MaxCandidates(RangeRequest request) =>
        request.MaxKeys() == long.MaxValue || request.SortOrder != RangeSortOrder.None || request.HasFilter()
            ? long.MaxValue
            : request.Limit + 1;

    /// <summary>Returns the keys of the result, in order.</summary>
    /// <param name="view">What is read.</param>
    /// <param name="request">The range, filters, order and limit.</param>
    /// <param name="revision">A revision that can be read.</param>
    /// <param name="copiesValues">Whether a sort by value copies them, or looks them up for each comparison.</param>
    /// <param name="more">Whether the limit left out a key.</param>
    public static List<byte[]> Sort(
        KeyspaceView view, RangeRequest request, long revision, bool copiesValues, out bool more)
    {
        var compare = Comparison(view with { OmitsValues = false }, request.SortTarget, revision);
        var isDescending = request.SortOrder == RangeSortOrder.Descend;

        // Ties stay in key order, in both directions.
        var order = Comparer<Candidate>.Create((a, b) =>
            (isDescending ? compare(b, a) : compare(a, b)) is var difference and not 0
                ? difference
                : a.Position.CompareTo(b.Position));

        // The worst candidate leaves the queue first.
        var best = new PriorityQueue<Candidate, Candidate>(Comparer<Candidate>.Create((a, b) => order.Compare(b, a)));
        var (candidates, maxCandidates) = (0L, MaxCandidates(request));
        using var scan = new KeyScan(view with { OmitsValues = !copiesValues }, request.Bounds(), revision);
        using var scope = new JoinScope();
        for (; candidates < maxCandidates && scan.Next(); scope.Clear())
        {
            var record = scan.Record;
            if (!request.Matches(record))
            {
                continue;
            }

            var number = request.SortTarget switch
            {
                RangeSortTarget.Version => record.Version,
                RangeSortTarget.Create => record.CreateRevision,
                _ => record.ModRevision,
            };
            var value = copiesValues ? record.Value.ToArray() : null;
            var candidate = new Candidate(scan.Key.ToArray(), ++candidates, number, value);
            if (best.Count < request.MaxKeys())
            {
                best.Enqueue(candidate, candidate);
            }
            else
            {
                best.EnqueueDequeue(candidate, candidate);
            }
        }

        more = candidates > best.Count;

        // Not LINQ's Order, which would wrap a corrupt page's exception in another one.
        var keys = new List<byte[]>(best.Count);
        while (best.TryDequeue(out var worst, out _))
        {
            keys.Add(worst.Key);
        }

        keys.Reverse();
        return keys;
    }

    /// <summary>Finds a key that <see cref="Sort"/> returned.</summary>
    public static KeyRecord Find(KeyspaceView view, byte[] key, long revision) =>
        view.TryGet(key, revision, out var record)
            ? record
            : throw new KeyspaceCorruptException("A key that was just read is not there.");

    private static Comparison<Candidate> Comparison(KeyspaceView view, RangeSortTarget target, long revision)
    {
        return target switch
        {
            RangeSortTarget.Version or RangeSortTarget.Create or RangeSortTarget.Mod =>
                (a, b) => a.Number.CompareTo(b.Number),
            RangeSortTarget.Value => ByValue,
            _ => (a, b) => a.Position.CompareTo(b.Position),
        };

        int ByValue(Candidate a, Candidate b)
        {
            using var scope = new JoinScope();
            return ValueOf(a).SequenceCompareTo(ValueOf(b));
        }

        ReadOnlySpan<byte> ValueOf(Candidate candidate) =>
            candidate.Value is { } copy ? copy : Find(view, candidate.Key, revision).Value;
    }

    // A class, so that sorting moves references.
    private sealed record Candidate(byte[] Key, long Position, long Number, byte[]? Value);
}
