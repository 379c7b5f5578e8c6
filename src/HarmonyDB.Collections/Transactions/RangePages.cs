using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Reads the stored keys of a range in pages that grow with what the caller has taken.</summary>
/// <remarks>
/// Each request has two limits. Every database applies the first, which is guessed from the sizes so far. One that
/// supports <see cref="ReadAhead"/> goes on to the second, within a number of bytes. Not thread-safe.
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
    private const int MinAheadKeys = 256;
    private const int MaxAheadKeys = 4096;

    // Two such pages are in memory at once.
    private const int MaxAheadBytes = MaxPageBytes / 2;

    // A caller that has come this far will probably go on.
    private const int KeysBeforeOverlap = 512;

    // The memory of those two pages, with the objects for their keys.
    private const int LargePagesBytes = 4 * MaxAheadBytes;

    // A large page grows only as far as the link can carry in this time, which is well within a call's timeout.
    private static readonly TimeSpan MaxPageTime = TimeSpan.FromSeconds(1.6);

    private static readonly MemoryBudget LargePages = new(Budgets.Process.MaxBytes / 32);

    private KeyRange _unread = range;
    private int _limit = Math.Clamp(demand.MaxKeys, 1, FirstPageKeys);
    private long _aheadLimit = demand.TakesAll ? Math.Min(demand.MaxKeys, MaxPageKeys) : 0;
    private long _keysRead;
    private Task<RangeResult?>? _started;
    private TimeSpan _pageTime;

    // Its finalizer returns the room of a scan that was abandoned.
    private MemoryBudget? _room;

    /// <summary>The room for the large pages of all scans. One that finds none keeps to small pages.</summary>
    public MemoryBudget Budget { get; init; } = LargePages;

    /// <summary>Measures the pages' times. The application's clock may be a fake one.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Whether another page may have keys.</summary>
    public bool HasMore { get; private set; } = !range.IsEmpty;

    /// <summary>Reads the next page, and perhaps other keys that the transaction is about to read.</summary>
    public async ValueTask<IReadOnlyList<KeyValue>> ReadAsync(byte[][] others, CancellationToken token)
    {
        // A read that was started early and has failed is repeated, so the caller gets the failure of its own time.
        RangeResult? result = _started is null ? null : await _started.ConfigureAwait(false);
        _started = null;
        if (result is null)
        {
            long requestedAt = Clock.GetTimestamp();
            result = await transaction.ReadRangeAsync(NextRequest(), others, token).ConfigureAwait(false);
            _pageTime = Clock.GetElapsedTime(requestedAt);
        }

        HasMore = result.More;
        if (HasMore)
        {
            PlanNext(result.KeyValues, token);
        }

        if (!HasMore)
        {
            _room?.Leave(LargePagesBytes);
            _room = null;
        }

        return result.KeyValues;
    }

    private RangeRequest NextRequest()
    {
        long maxKeys = _aheadLimit > MaxPageKeys && TryTakeRoom() ? MaxAheadKeys : MaxPageKeys;
        return new(_unread.Start, _unread.End)
        {
            Limit = _limit,
            WithoutCount = true,
            SortOrder = descending ? RangeSortOrder.Descend : RangeSortOrder.None,
            Ahead = new ReadAhead([], (int)Math.Min(_aheadLimit, maxKeys), MaxAheadBytes),
        };
    }

    private async Task<RangeResult?> TimeAsync(Task<RangeResult?> read)
    {
        long requestedAt = Clock.GetTimestamp();
        RangeResult? result = await read.ConfigureAwait(false);
        _pageTime = Clock.GetElapsedTime(requestedAt);
        return result;
    }

    private bool TryTakeRoom()
    {
        if (_room is null && Budget.Bytes + LargePagesBytes <= Budget.MaxBytes)
        {
            MemoryBudget room = Budget.Part();
            _room = room.TryEnter(LargePagesBytes) is null ? room : null;
        }

        return _room is not null;
    }

    private void PlanNext(IReadOnlyList<KeyValue> page, CancellationToken token)
    {
        int largest = 0;
        long bytes = 0;
        for (int i = 0; i < page.Count; i++)
        {
            int size = page[i].Key.Length + page[i].Value.Length;
            largest = Math.Max(largest, size);
            bytes += size;
        }

        _keysRead += page.Count;
        _unread = _unread.Past(page[^1].Key.Span, descending);
        HasMore = !_unread.IsEmpty;
        _limit = Math.Clamp(Math.Min(Growth * _limit, MaxPageBytes / largest), 1, MaxPageKeys);
        long keysInTime = page.Count * MaxPageTime.Ticks / Math.Max(1, _pageTime.Ticks);
        _aheadLimit = Math.Min(keysInTime, Math.Max(MinAheadKeys, Growth * page.Count));

        // Beyond its limit, the caller has skipped keys, and nobody knows how many more it needs.
        long wanted = demand.MaxKeys - _keysRead;
        if (wanted <= 0)
        {
            _aheadLimit = Math.Min(_aheadLimit, _keysRead);
            return;
        }

        _aheadLimit = Math.Min(_aheadLimit, wanted);
        if (HasMore && bytes <= MaxAheadBytes && (demand.TakesAll || _keysRead >= KeysBeforeOverlap)
            && transaction.Mode == TransactionMode.ReadOnly && TryTakeRoom())
        {
            _started = transaction.Reader.StartRange(NextRequest(), token) is { } read ? TimeAsync(read) : null;
        }
    }
}

/// <summary>How many keys the caller of a scan wants.</summary>
/// <param name="MaxKeys">It takes no more, unless it skips some.</param>
/// <param name="TakesAll">Whether it is certain to take that many, if there are.</param>
internal readonly record struct KeyDemand(int MaxKeys, bool TakesAll)
{
    /// <summary>The whole range.</summary>
    public static KeyDemand All => new(int.MaxValue, TakesAll: true);

    /// <summary>A caller that may stop at any key, and does at a limit; null for none.</summary>
    public static KeyDemand UpTo(int? limit) => new(limit ?? int.MaxValue, TakesAll: false);
}
