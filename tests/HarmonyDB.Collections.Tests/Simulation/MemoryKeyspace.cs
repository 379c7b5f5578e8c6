using System.Collections.Immutable;

namespace HarmonyDB.Collections.Tests;

/// <summary>The ranges, transactions and revisions that collections use.</summary>
internal sealed class MemoryKeyspace
{
    private static readonly ImmutableSortedSet<KeyValue> Empty = ImmutableSortedSet.Create<KeyValue>(
        Comparer<KeyValue>.Create((left, right) => left.Key.Span.SequenceCompareTo(right.Key.Span)));

    private readonly List<ImmutableSortedSet<KeyValue>> _revisions = [Empty, Empty];
    private ImmutableSortedSet<KeyValue> _keys = Empty;

    public event Action<List<WatchEvent>>? Committed;

    public ResponseHeader Header => new(1, 1, _revisions.Count - 1, 1);

    /// <summary>How many keys ranges have returned.</summary>
    public long KeysRead { get; private set; }

    public static bool Covers(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, KeyValue entry) => end.IsEmpty
        ? entry.Key.Span.SequenceEqual(start.Span)
        : entry.Key.Span.SequenceCompareTo(start.Span) >= 0 && entry.Key.Span.SequenceCompareTo(end.Span) < 0;

    public IEnumerable<KeyValue> Under(byte[] prefix) => Find(_keys, prefix, KeyRange.Of(prefix).End);

    public TxnOperationResult Execute(TxnOperation request)
    {
        List<WatchEvent> changes = [];
        TxnOperationResult result = Apply(request, changes);
        if (changes.Count > 0)
        {
            _revisions.Add(_keys);
            Committed?.Invoke(changes);
        }

        return result with { Header = Header };
    }

    private static KeyValue Absent(ReadOnlyMemory<byte> key) => new(key, default, 0, 0, 0, 0);

    private static IEnumerable<KeyValue> Find(
        ImmutableSortedSet<KeyValue> keys, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        int first = keys.IndexOf(Absent(start));
        for (int i = first < 0 ? ~first : first; i < keys.Count && Covers(start, end, keys[i]); i++)
        {
            yield return keys[i];
        }
    }

    private TxnOperationResult Apply(TxnOperation operation, List<WatchEvent> changes)
    {
        long revision = _revisions.Count;
        switch (operation)
        {
            case RangeRequest range:
                return Read(range);
            case PutRequest put:
                KeyValue? old = Find(_keys, put.Key, default).SingleOrDefault();
                var entry = new KeyValue(
                    put.Key, put.Value, old?.CreateRevision ?? revision, revision, (old?.Version ?? 0) + 1, 0);
                _keys = _keys.Remove(entry).Add(entry);
                changes.Add(new(WatchEventType.Put, entry, old));
                return new PutResult(Header, old);
            case DeleteRangeRequest delete:
                KeyValue[] gone = [.. Find(_keys, delete.Key, delete.RangeEnd)];
                _keys = _keys.Except(gone);
                changes.AddRange(gone.Select(each => new WatchEvent(WatchEventType.Delete, Absent(each.Key), each)));
                return new DeleteRangeResult(Header, gone.Length, gone);
            default:
                var txn = (TxnRequest)operation;
                bool holds = txn.Compares.All(Holds);
                IReadOnlyList<TxnOperation> branch = holds ? txn.Success : txn.Failure;
                return new TxnResult(Header, holds, [.. branch.Select(inner => Apply(inner, changes))]);
        }
    }

    private RangeResult Read(RangeRequest range)
    {
        IEnumerable<KeyValue> all =
            Find(range.Revision == 0 ? _keys : _revisions[(int)range.Revision], range.Key, range.RangeEnd);
        all = range.SortOrder == RangeSortOrder.Descend ? all.Reverse() : all;
        KeyValue[] found = range.CountOnly ? [] : [.. range.Limit == 0 ? all : all.Take((int)range.Limit)];
        KeysRead += found.Length;
        return new RangeResult(Header, found, all.Skip(found.Length).Any(), range.WithoutCount ? 0 : all.Count());
    }

    // The comparisons of nested transactions too see the state before the request.
    private bool Holds(TxnCompare compare) =>
        Find(_revisions[^1], compare.Key, compare.RangeEnd).DefaultIfEmpty(Absent(compare.Key)).All(entry =>
        {
            int order = compare.Target switch
            {
                TxnCompareTarget.Mod => entry.ModRevision.CompareTo(compare.Number),
                TxnCompareTarget.Create => entry.CreateRevision.CompareTo(compare.Number),
                TxnCompareTarget.Version => entry.Version.CompareTo(compare.Number),
                TxnCompareTarget.Value => entry.Value.Span.SequenceCompareTo(compare.Bytes.Span),
                _ => throw new NotSupportedException("There are no leases."),
            };
            return compare.Result switch
            {
                TxnCompareResult.Equal => order == 0,
                TxnCompareResult.Greater => order > 0,
                TxnCompareResult.Less => order < 0,
                _ => order != 0,
            };
        });
}
