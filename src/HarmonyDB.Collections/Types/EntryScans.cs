using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>An entry that a scan found.</summary>
/// <param name="Position">Where the scan is, relative to its prefix.</param>
/// <param name="Key">The encoded key.</param>
/// <param name="Value">The encoded value.</param>
internal readonly record struct ScannedEntry(
    ReadOnlyMemory<byte> Position, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The <see cref="EntryValue"/> that an index has decoded, or a score in place of the value.</summary>
    public object? Decoded { get; init; }
}

/// <summary>Scans the entries of dictionaries and sets, in the order of their keys or of an index.</summary>
internal static class EntryScans
{
    private const int DefaultPageItems = 100;

    /// <summary>Starts a scan, by an index if one is given.</summary>
    /// <remarks>
    /// It visits the entries that matched when it began, each once and with its current value. It skips those that the
    /// transaction has since removed, or changed so that they match no more.
    /// </remarks>
    public static async ValueTask<ScanStep<ScannedEntry>> OpenScanAsync<T>(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition? index,
        Bounds<T> bounds,
        CancellationToken token,
        KeyDemand? demand = null)
    {
        // A caller that asks for one value of an index usually takes all its entries.
        demand ??= index is not null && bounds is { IsOneValue: true, Limit: null }
            ? KeyDemand.UpTo(null) with { FirstKeys = RangePages.MaxPageKeys }
            : KeyDemand.UpTo(bounds.Limit);
        bounds = bounds.Resumed(stored.OrderOf(index));

        // The entries without a value are not in the index.
        bool usesIndex = index is not null && !bounds.IsNull;
        byte[] prefix = usesIndex ? stored.PrefixOf(index!) : stored.Keys.Entries;
        KeyRange range = (index is null || usesIndex ? bounds : bounds.Unbounded()).Under(prefix);

        // An index entry is deleted only together with a change of its entry, which is guarded.
        ScanGuards guards = usesIndex ? ScanGuards.Range : ScanGuards.RangeAndKeys;
        KeyLink? link = usesIndex && !IndexScan.ReadsScores(tx, index!) ? new(stored.Keys.Entries) : null;
        var cursor = new RangeCursor(tx, range, bounds.Descending, guards, demand, link);
        Descriptor? descriptor = demand.Value.MaxKeys == 0
            ? await stored.OpenAsync(tx, null, token).ConfigureAwait(false)
            : await stored.OpenWithAsync(tx, cursor, token).ConfigureAwait(false);
        if (!usesIndex)
        {
            return stored.ScanEntries(tx, cursor, index, token);
        }

        if (stored.BuiltIndex(descriptor, index!) is { } built
            && !await stored.IsCurrentAsync(tx, built, index!, token).ConfigureAwait(false))
        {
            List<ScannedEntry> matches = await stored.SearchAsync(tx, index!, bounds, token).ConfigureAwait(false);
            return stored.ScanMatches(cursor, index!, bounds, new(matches));
        }

        KeyRange allPages = bounds.IsFirstPage ? range : bounds.AllPages().Under(prefix);
        return new IndexScan(stored, tx, cursor, index!, allPages, bounds.Descending, token).NextAsync;
    }

    /// <summary>Reads one page, and looks one entry further to know whether another follows.</summary>
    public static async ValueTask<Page<TItem>> ReadPageAsync<T, TItem>(
        this StoredCollection stored,
        Transaction tx,
        IndexDefinition? index,
        Bounds<T> bounds,
        Func<ScannedEntry, TItem> decode,
        CancellationToken token)
    {
        int limit = bounds.Limit ?? DefaultPageItems;
        ArgumentOutOfRangeException.ThrowIfZero(limit, nameof(bounds.Limit));
        var demand = new KeyDemand(Math.Min(limit, int.MaxValue - 1) + 1, TakesAll: true);
        ScanStep<ScannedEntry> next =
            await stored.OpenScanAsync(tx, index, bounds, token, demand).ConfigureAwait(false);
        List<TItem> items = new(Math.Min(limit, DefaultPageItems));
        ReadOnlyMemory<byte> last = default;
        while (await next().ConfigureAwait(false) is (true, var entry))
        {
            if (items.Count == limit)
            {
                return new Page<TItem>(items, bounds.ContinuationIn(stored.OrderOf(index), last.Span));
            }

            items.Add(decode(entry));
            last = entry.Position;
        }

        return new Page<TItem>(items, null);
    }

    private static byte[] OrderOf(this StoredCollection stored, IndexDefinition? index) =>
        index is null ? stored.Keys.Entries : stored.PrefixOf(index);

    // With an index, only the entries that have no value in it.
    private static ScanStep<ScannedEntry> ScanEntries(
        this StoredCollection stored,
        Transaction tx,
        RangeCursor cursor,
        IndexDefinition? index,
        CancellationToken token)
    {
        int prefixBytes = stored.Keys.Entries.Length;
        return index is not null ? StepAsync : () =>
        {
            if (cursor.TryTakePlain() is not { } plain)
            {
                return StepAsync();
            }

            ReadOnlyMemory<byte> key = plain.Key[prefixBytes..];
            return new((true, new ScannedEntry(key, key, plain.Value)));
        };

        async ValueTask<(bool, ScannedEntry)> StepAsync()
        {
            while (await cursor.NextAsync(token).ConfigureAwait(false) is { } next)
            {
                ReadOnlyMemory<byte> key = next.Key[prefixBytes..];
                if ((next.Lease == 0 || !await HasExpiredAsync(next).ConfigureAwait(false))
                    && cursor.Current(next) is { } entry
                    && index?.ValuesOf(stored, key.Span, new(entry.Value)) is null or [])
                {
                    return (true, new ScannedEntry(key, key, entry.Value));
                }
            }

            return default;
        }

        ValueTask<bool> HasExpiredAsync(KeyValue entry) => stored.Keys.HasExpiredAsync(
            tx,
            entry,
            cursor.Following.Where(other => other.Lease != 0).Select(other => other.Key[prefixBytes..]),
            token);
    }

    private static ScanStep<ScannedEntry> ScanMatches<T>(
        this StoredCollection stored,
        RangeCursor cursor,
        IndexDefinition index,
        Bounds<T> bounds,
        Queue<ScannedEntry> matches)
    {
        KeyRange allPages = bounds.AllPages().Under(stored.PrefixOf(index));
        return () =>
        {
            while (matches.TryDequeue(out ScannedEntry match))
            {
                var found = new KeyValue(stored.Keys.Entry(match.Key.Span), match.Value, 0, 0, 0, 0);
                if (cursor.Current(found) is { } entry && (ReferenceEquals(entry, found)
                    || stored.IndexKeys(index, match.Key.Span, new(entry.Value)).Any(allPages.Contains)))
                {
                    return new((true, match with { Value = entry.Value }));
                }
            }

            return default;
        };
    }
}
