namespace HarmonyDB.Keyspace;

/// <summary>
/// The keys that a pair of key and range end means, by etcd's rules. Valid as long as the memory it was made from.
/// </summary>
internal readonly ref struct RangeBounds
{
    private RangeBounds(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isSingleKey, bool isUnbounded)
    {
        Start = start;
        End = end;
        IsSingleKey = isSingleKey;
        IsUnbounded = isUnbounded;
    }

    /// <summary>The single key, or the first key that can be in the range.</summary>
    public ReadOnlySpan<byte> Start { get; }

    /// <summary>The first key after the range; without meaning for a single key and an unbounded range.</summary>
    public ReadOnlySpan<byte> End { get; }

    /// <summary>Whether it is <see cref="Start"/> alone.</summary>
    public bool IsSingleKey { get; }

    /// <summary>Whether it reaches to the last key.</summary>
    public bool IsUnbounded { get; }

    /// <summary>Whether no key can be in it: its end is not after its start.</summary>
    public bool IsEmpty => !IsSingleKey && !IsUnbounded && End.SequenceCompareTo(Start) <= 0;

    /// <summary>Reads the pair.</summary>
    /// <param name="key">The key, or the first key of the range.</param>
    /// <param name="rangeEnd">
    /// Empty: the single key. One zero byte: to the last key. Else the exclusive end; none are meant if it is not after
    /// the key.
    /// </param>
    public static RangeBounds Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        var unbounded = rangeEnd.Length == 1 && rangeEnd[0] == 0;
        return new RangeBounds(key, unbounded ? default : rangeEnd, isSingleKey: rangeEnd.IsEmpty, unbounded);
    }

    /// <summary>The keys from <paramref name="start"/> to before <paramref name="end"/>, taken literally.</summary>
    public static RangeBounds Between(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(start, end, isSingleKey: false, isUnbounded: false);

    /// <summary>Whether a key is in the range.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => key.SequenceCompareTo(Start) >= 0 && IsBeforeEnd(key);

    /// <summary>Whether a key, at or after <see cref="Start"/>, is in the range.</summary>
    public bool IsBeforeEnd(ReadOnlySpan<byte> key) =>
        IsUnbounded || (IsSingleKey ? key.SequenceEqual(Start) : key.SequenceCompareTo(End) < 0);
}
