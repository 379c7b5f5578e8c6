using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>What a transaction has read, which its commit compares. It stops growing at the limit of guards.</summary>
internal sealed class ReadSet
{
    /// <summary>The most that fit the default limit of a request, in <see cref="CommitRequest"/>.</summary>
    public const int MaxGuards = 4096;

    private readonly Dictionary<byte[], KeyValue?> _keys = new(ByteOrder.Instance);
    private readonly List<Func<KeyRange>> _ranges = [];
    private List<TxnCompare>? _values;

    /// <summary>Whether more was read than a commit can guard.</summary>
    public bool IsOverLimit { get; set; }

    public bool HasExpectations => _values is not null;

    /// <summary>The number of guards.</summary>
    public int Count => _keys.Count + _ranges.Count + (_values?.Count ?? 0);

    public IEnumerable<byte[]> Keys => _keys.Keys;

    /// <summary>What its scans have covered so far.</summary>
    public IEnumerable<KeyRange> Ranges => _ranges.Select(covered => covered());

    /// <summary>The keys that were missing, or had a value of at most so many bytes.</summary>
    public IEnumerable<byte[]> KeysUpTo(int valueBytes) =>
        _keys.Where(read => (read.Value?.Value.Length ?? 0) <= valueBytes).Select(read => read.Key);

    public bool TryGet(byte[] key, out KeyValue? found) => _keys.TryGetValue(key, out found);

    /// <summary>Records the version of a key, or that it is missing.</summary>
    public void Add(byte[] key, KeyValue? found)
    {
        if (!_keys.ContainsKey(key) && HasCapacity())
        {
            _keys.Add(key, found);
        }
    }

    /// <summary>Records a scan, by a function that returns the range it has covered so far.</summary>
    public void Add(Func<KeyRange> covered)
    {
        if (HasCapacity())
        {
            _ranges.Add(covered);
        }
    }

    /// <summary>Records the value that an unread key must have.</summary>
    public void Expect(byte[] key, byte[] value)
    {
        if (HasCapacity())
        {
            (_values ??= []).Add(TxnCompare.Value(key, TxnCompareResult.Equal, value));
        }
    }

    /// <summary>The comparisons that hold if nothing that was read has changed since a revision.</summary>
    public List<TxnCompare> ToGuards(long revision)
    {
        var guards = new List<TxnCompare>(Count);
        guards.AddRange(_values ?? []);
        foreach ((byte[] key, KeyValue? found) in _keys)
        {
            guards.Add(TxnCompare.Unchanged(key, found?.ModRevision ?? 0));
        }

        // A range comparison sees inserts and updates. Only the guards of single keys see deletes.
        foreach (Func<KeyRange> covered in _ranges)
        {
            if (covered() is { IsEmpty: false } range)
            {
                TxnCompare older = TxnCompare.ModRevision(range.Start, TxnCompareResult.Less, revision + 1);
                guards.Add(older with { RangeEnd = range.End });
            }
        }

        return guards;
    }

    private bool HasCapacity()
    {
        IsOverLimit |= Count == MaxGuards;
        return !IsOverLimit;
    }
}
