using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>The union of the key ranges of some permissions. Immutable.</summary>
internal sealed class KeyRanges
{
    // Sorted, and neither overlapping nor adjoining. An empty end means that the range has none.
    private readonly List<(byte[] Start, byte[] End)> _ranges = [];

    /// <summary>Merges the ranges.</summary>
    public KeyRanges(IEnumerable<KeyPermission> permissions)
    {
        List<(byte[] Start, byte[] End)> all = [.. permissions.Where(IsValid).Select(RangeOf)];
        all.Sort(static (a, b) => a.Start.AsSpan().SequenceCompareTo(b.Start));
        foreach ((byte[] start, byte[] end) in all)
        {
            if (_ranges.Count == 0 || !Reaches(_ranges[^1].End, start))
            {
                _ranges.Add((start, end));
            }
            else if (end.Length == 0 || !Reaches(_ranges[^1].End, end))
            {
                _ranges[^1] = (_ranges[^1].Start, end);
            }
        }
    }

    /// <summary>Whether a permission has a key, and a range that is not empty.</summary>
    public static bool IsValid(KeyPermission permission) =>
        !permission.Key.IsEmpty && !RangeBounds.Of(permission.Key.Span, permission.RangeEnd.Span).IsEmpty;

    /// <summary>Whether a range with this end includes all keys before <paramref name="key"/>.</summary>
    public static bool Reaches(byte[] end, ReadOnlySpan<byte> key) =>
        end.Length == 0 || key.SequenceCompareTo(end) <= 0;

    /// <summary>
    /// The exclusive end of the range that contains a key: empty if it has none, null if no range does.
    /// </summary>
    public byte[]? EndOfRangeWith(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, _ranges.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (key.SequenceCompareTo(_ranges[middle].Start) >= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low > 0 && _ranges[low - 1].End is var end && (end.Length == 0 || key.SequenceCompareTo(end) < 0)
            ? end
            : null;
    }

    private static (byte[] Start, byte[] End) RangeOf(KeyPermission permission)
    {
        var bounds = RangeBounds.Of(permission.Key.Span, permission.RangeEnd.Span);
        byte[] end = bounds.IsSingleKey ? [.. bounds.Start, 0] : bounds.End.ToArray();
        return (bounds.Start.ToArray(), end);
    }
}
