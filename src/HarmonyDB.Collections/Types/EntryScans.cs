using System.Buffers.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>An entry that a scan found.</summary>
/// <param name="Position">Where the scan is, relative to its prefix.</param>
/// <param name="Key">The encoded key.</param>
/// <param name="Value">The encoded value.</param>
internal readonly record struct ScannedEntry(
    ReadOnlyMemory<byte> Position, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>Scans the entries of dictionaries and sets, in the order of their keys or of an index.</summary>
internal static class EntryScans
{
    private const int DefaultPageItems = 100;
    private const int MaxLookupBytes = 1 << 20;

    /// <summary>Starts a scan, by an index if one is given.</summary>
    public static async ValueTask<ScanStep<ScannedEntry>> OpenScanAsync<T>(
        this StoredCollection stored, Transaction tx, IndexDefinition? index, Bounds<T> bounds, CancellationToken token)
    {
        Descriptor? descriptor = await stored.OpenAsync(tx, null, token).ConfigureAwait(false);
        byte[] prefix = index is null ? stored.Keys.Entries : stored.ReadyIndex(descriptor, index);

        // An index entry is deleted only together with a change of its entry, which is guarded.
        ScanGuards guards = index is null ? ScanGuards.RangeAndKeys : ScanGuards.Range;
        var cursor = new RangeCursor(tx, bounds.Under(prefix), bounds.Descending, guards, bounds.Limit);
        var lookup = new EntryLookup(stored, tx, cursor);
        return async () =>
        {
            while (await cursor.NextAsync(token).ConfigureAwait(false) is { } next)
            {
                ReadOnlyMemory<byte> position = next.Key[prefix.Length..];
                if (index is null)
                {
                    return (true, new ScannedEntry(position, position, next.Value));
                }

                if (await lookup.GetAsync(next, token).ConfigureAwait(false) is { } entry)
                {
                    return (true, new ScannedEntry(position, next.Value, entry.Value));
                }
            }

            return default;
        };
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
        ScanStep<ScannedEntry> next = await stored.OpenScanAsync(tx, index, bounds, token).ConfigureAwait(false);
        List<TItem> items = [];
        ReadOnlyMemory<byte> last = default;
        while (await next().ConfigureAwait(false) is (true, var entry))
        {
            if (items.Count == limit)
            {
                return new Page<TItem>(items, Base64Url.EncodeToString(last.Span));
            }

            items.Add(decode(entry));
            last = entry.Position;
        }

        return new Page<TItem>(items, null);
    }

    /// <summary>Fetches the entries of an index page several at a time, and guards only those that are used.</summary>
    private sealed class EntryLookup(StoredCollection stored, Transaction tx, RangeCursor cursor)
    {
        private readonly Dictionary<byte[], KeyValue?> _fetched = new(ByteOrder.Instance);
        private int _batch = 16;

        public async ValueTask<KeyValue?> GetAsync(KeyValue indexEntry, CancellationToken token)
        {
            byte[] key = stored.Keys.Entry(indexEntry.Value.Span);
            if (tx.Writes.Find(key) is { } write)
            {
                return write.View(key);
            }

            if (!_fetched.ContainsKey(key))
            {
                IEnumerable<KeyValue> following =
                    cursor.Page.SkipWhile(other => !ReferenceEquals(other, indexEntry)).Skip(1).Take(_batch - 1);
                byte[][] keys = [key, .. following.Select(other => stored.Keys.Entry(other.Value.Span))];
                KeyValue?[] found = await tx.Reader.GetAsync(keys, token).ConfigureAwait(false);
                _fetched.Clear();
                for (int i = 0; i < keys.Length; i++)
                {
                    _fetched[keys[i]] = found[i];
                }

                int largest = found.Max(entry => entry?.Value.Length ?? 0) + 1;
                _batch = Math.Clamp(MaxLookupBytes / largest, 1, RangeCursor.MaxPageKeys);
            }

            tx.Reads.Add(key, _fetched[key]);
            return _fetched[key];
        }
    }
}
