namespace HarmonyDB.Client;

/// <summary>Reads a range of any size, page by page, all of it as it was at one revision.</summary>
/// <param name="Key">The first key of the range; at least 1 byte.</param>
/// <param name="RangeEnd">
/// As in <see cref="DeleteRangeRequest"/>; <see cref="Client.RangeEnd"/> computes it for a prefix.
/// </param>
public sealed record ScanRequest(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> RangeEnd)
{
    /// <summary>
    /// The revision to read at; 0 for the newest when it begins. It must not be compacted, nor become so before the
    /// scan has ended, unless <see cref="ContinueAfterCompaction"/> is set.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>
    /// Whether a scan whose revision is compacted between two pages continues after its last key, at the current
    /// revision. Each key that exists throughout comes once, but the result is no longer the state of one revision.
    /// </summary>
    public bool ContinueAfterCompaction { get; init; }

    /// <summary>How the first page is read; the others are of its revision, and need no more proof than that.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>Leaves values out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Most keys in a page, 1 to 1,000,000. Default: 1,000.</summary>
    public int PageKeysMaximum { get; init; } = 1000;

    /// <summary>
    /// Most bytes of keys and values in a page, unless it is a single key; at least 1. Over the wire, where only keys
    /// can be counted, pages are made as long as the largest key so far allows, so that a page of larger ones than any
    /// before can be longer. Default: 1 MiB.
    /// </summary>
    public int PageBytesMaximum { get; init; } = 1 << 20;

    /// <summary>For implementations of <see cref="IHarmonyDb"/>: throws if the request is invalid.</summary>
    /// <exception cref="InvalidRequestException">The key is empty, or the revision negative.</exception>
    /// <exception cref="ArgumentOutOfRangeException">A size of a page is out of its range.</exception>
    public void ThrowIfOutOfRange()
    {
        if (Key.IsEmpty)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.EmptyKey, "The key is empty; it must have at least 1 byte.");
        }

        if (Revision < 0)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed, $"The revision is {Revision}; it must be 0, for the newest, or more.");
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(PageKeysMaximum, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PageKeysMaximum, 1_000_000);
        ArgumentOutOfRangeException.ThrowIfLessThan(PageBytesMaximum, 1);
    }
}

/// <summary>A page of a scan.</summary>
/// <param name="Header">
/// Where and when; the revision is that of the whole scan, so a watch from the next one on misses nothing. With
/// <see cref="ScanRequest.ContinueAfterCompaction"/> it is that of this page.
/// </param>
/// <param name="KeyValues">The next keys, in key order; none only if the rest of the range is empty.</param>
/// <param name="More">Whether another page follows.</param>
public sealed record ScanPage(ResponseHeader Header, IReadOnlyList<KeyValue> KeyValues, bool More);
