using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>What a scan adds to the guards of its transaction.</summary>
internal enum ScanGuards
{
    /// <summary>The range that was covered, and each key that was returned.</summary>
    RangeAndKeys,

    /// <summary>Only the range: another guarded key changes whenever one of these is deleted.</summary>
    Range,

    /// <summary>Nothing: the caller guards what it depends on.</summary>
    None,
}

/// <summary>
/// Reads a range page by page, merged with the transaction's earlier writes. It guards only what its caller has
/// consumed. Later writes do not show, or a caller that moves keys ahead would meet them again.
/// </summary>
internal sealed class RangeCursor
{
    /// <summary>The keys of a page can be looked up in one request.</summary>
    public const int MaxPageKeys = 128;

    public const int FirstPageKeys = 16;
    public const int MaxPageBytes = 1 << 20;

    private readonly Transaction _transaction;
    private readonly KeyRange _range;
    private readonly bool _descending;
    private readonly ScanGuards _guards;
    private KeyRange _unconsumed;
    private KeyRange _unread;
    private int _pageKeys;
    private int _next;

    public RangeCursor(
        Transaction transaction,
        KeyRange range,
        bool descending = false,
        ScanGuards guards = ScanGuards.RangeAndKeys,
        int? expectedKeys = null)
    {
        _transaction = transaction;
        Writes = transaction.Writes.Freeze();
        _range = range;
        _unconsumed = range;
        _unread = range;
        _descending = descending;
        _guards = transaction.Mode == TransactionMode.Guarded ? guards : ScanGuards.None;
        _pageKeys = Math.Clamp(expectedKeys ?? FirstPageKeys, 1, FirstPageKeys);
        if (_guards != ScanGuards.None)
        {
            transaction.Reads.Add(Covered);
        }
    }

    /// <summary>The transaction's writes when the scan began.</summary>
    public WriteBuffer Writes { get; }

    /// <summary>The stored keys that were read, and not returned yet.</summary>
    public IEnumerable<KeyValue> Following => Page.Skip(_next);

    private IReadOnlyList<KeyValue> Page { get; set; } = [];

    /// <summary>Returns the next key; null at the end.</summary>
    public async ValueTask<KeyValue?> NextAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_next == Page.Count && !_unread.IsEmpty)
            {
                await ReadPageAsync(cancellationToken).ConfigureAwait(false);
            }

            KeyValue? stored = _next < Page.Count ? Page[_next] : null;
            byte[]? written = Writes.FirstIn(_unconsumed, _descending);
            if (written is not null && (stored is null || !Precedes(stored.Key.Span, written)))
            {
                _next += stored is not null && stored.Key.Span.SequenceEqual(written) ? 1 : 0;
                _unconsumed = _unconsumed.Past(written, _descending);
                if (Writes.Find(written)!.View(written) is { } own)
                {
                    return own;
                }

                continue;
            }

            if (stored is null)
            {
                _unconsumed = Exhausted();
                return null;
            }

            _next++;
            _unconsumed = _unconsumed.Past(stored.Key.Span, _descending);
            if (_guards == ScanGuards.RangeAndKeys)
            {
                _transaction.Reads.Add(stored.Key.ToArray(), stored);
            }

            return stored;
        }
    }

    private async ValueTask ReadPageAsync(CancellationToken cancellationToken)
    {
        var request = new RangeRequest(_unread.Start, _unread.End)
        {
            Limit = _pageKeys,
            WithoutCount = true,
            SortOrder = _descending ? RangeSortOrder.Descend : RangeSortOrder.None,
        };
        RangeResult result = await _transaction.Reader.RangeAsync(request, cancellationToken).ConfigureAwait(false);
        Page = result.KeyValues;
        _next = 0;
        _unread = result.More ? _unread.Past(Page[^1].Key.Span, _descending) : Exhausted();
        if (result.More)
        {
            int largest = Page.Max(keyValue => keyValue.Key.Length + keyValue.Value.Length);
            _pageKeys = Math.Clamp(Math.Min(4 * _pageKeys, MaxPageBytes / largest), 1, MaxPageKeys);
        }
    }

    private bool Precedes(ReadOnlySpan<byte> key, ReadOnlySpan<byte> other) =>
        _descending ? key.SequenceCompareTo(other) > 0 : key.SequenceCompareTo(other) < 0;

    private KeyRange Exhausted() => _descending ? new(_range.Start, _range.Start) : new(_range.End, _range.End);

    private KeyRange Covered() => _descending ? new(_unconsumed.End, _range.End) : new(_range.Start, _unconsumed.Start);
}
