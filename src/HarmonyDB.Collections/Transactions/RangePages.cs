using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Reads the stored keys of a range in pages that grow with what the caller has taken.</summary>
/// <remarks>
/// Each request has two limits. Every database applies the first, which is guessed from the sizes so far. One that
/// supports <see cref="ReadAhead"/> goes on to the second, within a number of bytes. <see cref="PartSizer"/> may lower
/// both. Not thread-safe.
/// </remarks>
/// <param name="transaction">The transaction.</param>
/// <param name="range">The keys.</param>
/// <param name="descending">Whether it begins at the end.</param>
/// <param name="demand">How many keys the caller wants.</param>
internal sealed class RangePages(Transaction transaction, KeyRange range, bool descending, KeyDemand demand)
{
    /// <summary>The keys of a page can be looked up in one request.</summary>
    public const int MaxPageKeys = 128;

    public const int FirstPageKeys = 16;
    public const int MaxPageBytes = 1 << 20;

    private const int Growth = 4;
    private const int MaxAheadKeys = 4096;

    // A caller that has come this far will probably go on.
    private const int KeysBeforeOverlap = 512;

    private KeyRange _unread = range;
    private int _limit = Math.Clamp(demand.MaxKeys, 1, FirstPageKeys);
    private long _aheadLimit = Math.Min(demand.FirstKeys, MaxPageKeys);
    private int _largest;
    private long _keysRead;
    private long _bytesRead;
    private Task<RangeResult?>? _started;
    private IReadOnlyList<KeyValue?> _ahead = [];
    private int _firstTarget;

    // The budget that is held for the caller's page, and for the page that is being fetched.
    private long _keptBytes;

    /// <summary>Whether another page may have keys.</summary>
    public bool HasMore { get; private set; } = !range.IsEmpty;

    /// <summary>What the keys lead to; null if the caller follows none.</summary>
    public KeyLink? Link { get; init; }

    private int WantedBytes => demand.TakesAll
        ? PartSizer.MaxRangeBytes
        : PartSizer.WantedAfter(_bytesRead, _keysRead, PartSizer.MaxRangeBytes);

    /// <summary>Reads the next page, and perhaps other keys that the transaction is about to read.</summary>
    public async ValueTask<IReadOnlyList<KeyValue>> ReadAsync(byte[][] others, CancellationToken token)
    {
        // A read that was started early and has failed is repeated, so the caller gets the failure of its own time.
        RangeResult? early = _started is null ? null : await _started.ConfigureAwait(false);
        _started = null;
        RangeResult result;
        (result, _firstTarget) = early is null
            ? await transaction.ReadRangeAsync(NextRequest(), others, token).ConfigureAwait(false)
            : (early, 0);
        _ahead = result.Ahead;
        long bytes = Measure(result.KeyValues);
        HasMore = result.More;
        if (HasMore)
        {
            PlanNext(result.KeyValues);
        }

        if (HasMore && bytes <= PartSizer.MaxRangeBytes && MayOverlap())
        {
            _started = transaction.Reader.StartRange(NextRequest(), token);
        }

        Keep(bytes + (_started is null ? 0 : WantedBytes));
        return result.KeyValues;
    }

    /// <summary>Finds what a key of the last page leads to, if the database has read that ahead.</summary>
    public bool TryGetTarget(int position, out KeyValue? target)
    {
        bool isRead = _firstTarget + position < _ahead.Count;
        target = isRead ? _ahead[_firstTarget + position] : null;
        return isRead;
    }

    private RangeRequest NextRequest() => new(_unread.Start, _unread.End)
    {
        Limit = _limit,
        WithoutCount = true,
        SortOrder = descending ? RangeSortOrder.Descend : RangeSortOrder.None,
        Ahead = new ReadAhead([], (int)_aheadLimit, WantedBytes)
        {
            EntryBytes = _largest,
            Form = transaction.PageForm,
            Link = Link,
        },
    };

    private long Measure(IReadOnlyList<KeyValue> page)
    {
        long bytes = (long)page.Count * ReadAhead.KeyOverheadBytes;
        _largest = 1;
        for (int i = 0; i < page.Count; i++)
        {
            int size = page[i].Key.Length + page[i].Value.Length;
            _largest = Math.Max(_largest, size);
            bytes += size;
        }

        for (int i = _firstTarget; i < _ahead.Count; i++)
        {
            bytes += ReadAhead.KeyOverheadBytes + (_ahead[i] is { } found ? found.Key.Length + found.Value.Length : 0);
        }

        _keysRead += page.Count;
        _bytesRead += bytes;
        return bytes;
    }

    private void PlanNext(IReadOnlyList<KeyValue> page)
    {
        _unread = _unread.Past(page[^1].Key.Span, descending);
        HasMore = !_unread.IsEmpty;
        _limit = Math.Clamp(Math.Min(Growth * _limit, MaxPageBytes / _largest), 1, MaxPageKeys);

        // Beyond its limit, the caller has skipped keys, and nobody knows how many more it needs.
        long wanted = demand.MaxKeys - _keysRead;
        _aheadLimit = Math.Min(MaxAheadKeys, wanted > 0 ? wanted : _keysRead);
        if (demand.TakesAll && wanted > 0)
        {
            _limit = (int)Math.Min(_limit, wanted);
        }
    }

    private bool MayOverlap()
    {
        MemoryBudget memory = transaction.Reader.Memory;
        return transaction.Mode == TransactionMode.ReadOnly && demand.MaxKeys > _keysRead
            && (demand.TakesAll || _keysRead >= KeysBeforeOverlap) && memory.Bytes < memory.MaxBytes / 2;
    }

    private void Keep(long bytes)
    {
        transaction.Keep(bytes - _keptBytes);
        _keptBytes = bytes;
    }
}

/// <summary>How many keys the caller of a scan wants.</summary>
/// <param name="MaxKeys">It takes no more, unless it skips some.</param>
/// <param name="TakesAll">Whether it is certain to take that many, if there are.</param>
internal readonly record struct KeyDemand(int MaxKeys, bool TakesAll)
{
    /// <summary>How many it will probably take at least; 0 if that is unknown.</summary>
    public int FirstKeys { get; init; } = TakesAll || MaxKeys < int.MaxValue ? MaxKeys : 0;

    /// <summary>The whole range.</summary>
    public static KeyDemand All => new(int.MaxValue, TakesAll: true);

    /// <summary>A caller that may stop at any key, and does at a limit; null for none.</summary>
    public static KeyDemand UpTo(int? limit) => new(limit ?? int.MaxValue, TakesAll: false);
}
