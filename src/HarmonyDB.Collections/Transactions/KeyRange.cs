using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The keys from <paramref name="Start"/> to before <paramref name="End"/>.</summary>
internal readonly record struct KeyRange(byte[] Start, byte[] End)
{
    public bool IsEmpty => Start.AsSpan().SequenceCompareTo(End) >= 0;

    /// <summary>The keys that start with a prefix.</summary>
    public static KeyRange Of(byte[] prefix) => new(prefix, RangeEnd.OfPrefix(prefix).ToArray());

    public bool Contains(byte[] key) =>
        key.AsSpan().SequenceCompareTo(Start) >= 0 && key.AsSpan().SequenceCompareTo(End) < 0;

    /// <summary>The keys after one; all for null.</summary>
    public KeyRange After(ReadOnlyMemory<byte>? key) => key is { } last ? Past(last.Span, descending: false) : this;

    /// <summary>What is left of the range after a scan has passed a key.</summary>
    public KeyRange Past(ReadOnlySpan<byte> key, bool descending)
    {
        if (descending)
        {
            return this with { End = key.SequenceCompareTo(End) < 0 ? key.ToArray() : End };
        }

        return this with { Start = key.SequenceCompareTo(Start) >= 0 ? [.. key, 0] : Start };
    }
}
