using HarmonyDB.Storage.Tools;

namespace HarmonyDB.DataFolder;

/// <summary>A union of key ranges. Beyond its bound it joins neighbours, and so covers more keys.</summary>
internal sealed class RangeSet(long maxBytes = 32 << 20)
{
    private const int OverheadBytes = 128;

    // Ranges that overlap count as equal.
    private readonly SortedSet<LostRange> _ranges =
        new(Comparer<LostRange>.Create(static (a, b) => IsBefore(a, b) ? -1 : IsBefore(b, a) ? 1 : 0));

    private long _bytes;

    /// <summary>The range of all keys.</summary>
    public static LostRange All => default;

    public bool Any => _ranges.Count > 0;

    /// <summary>Disjoint, in ascending order.</summary>
    public IEnumerable<LostRange> Ranges => _ranges;

    public static LostRange Key(ReadOnlySpan<byte> key) => new([.. key], [.. key, 0]);

    public static LostRange Prefix(ReadOnlySpan<byte> prefix) =>
        new([.. prefix], prefix.LastIndexOfAnyExcept(byte.MaxValue) is >= 0 and var last
            ? [.. prefix[..last], (byte)(prefix[last] + 1)]
            : null);

    public static bool IsKey(LostRange range) =>
        range is { From: { } from, To: [.. var to, 0] } && from.AsSpan().SequenceEqual(to);

    public bool Contains(ReadOnlySpan<byte> key) => Any && Overlaps(Key(key));

    public bool Overlaps(LostRange range) => !IsBefore(range, range) && _ranges.Contains(range);

    public void Add(LostRange range)
    {
        if (IsBefore(range, range))
        {
            return;
        }

        while (_ranges.TryGetValue(range, out LostRange other))
        {
            _ranges.Remove(other);
            _bytes -= BytesOf(other);
            range = new LostRange(
                range.From.AsSpan().SequenceCompareTo(other.From) < 0 ? range.From : other.From,
                range.To is null || (other.To is not null && range.To.AsSpan().SequenceCompareTo(other.To) > 0)
                    ? range.To
                    : other.To);
        }

        _ranges.Add(range);
        _bytes += BytesOf(range);
        if (_bytes > maxBytes)
        {
            LostRange[] joined = [.. _ranges.Chunk(2).Select(pair => new LostRange(pair[0].From, pair[^1].To))];
            _ranges.Clear();
            _ranges.UnionWith(joined);
            _bytes = joined.Sum(BytesOf);
        }
    }

    public void Clear()
    {
        _ranges.Clear();
        _bytes = 0;
    }

    private static long BytesOf(LostRange range) => OverheadBytes + (range.From?.Length ?? 0) + (range.To?.Length ?? 0);

    private static bool IsBefore(LostRange a, LostRange b) =>
        a.To is not null && a.To.AsSpan().SequenceCompareTo(b.From) <= 0;
}
