namespace HarmonyDB.Collections;

/// <summary>Searches by the selector of an outdated index: it reads all entries, and sorts the matches.</summary>
internal static class UnindexedSearch
{
    private const int MaxEntries = 100_000;
    private const int MaxMatchedBytes = 32 << 20;

    /// <summary>The matches in the order of the index, each at the position that it has there.</summary>
    public static async ValueTask<List<ScannedEntry>> SearchAsync<T>(
        this StoredCollection stored, Transaction tx, IndexDefinition index, Bounds<T> bounds, CancellationToken token)
    {
        byte[] prefix = stored.PrefixOf(index);
        KeyRange allPages = bounds.AllPages().Under(prefix);
        KeyRange rest = bounds.Under(prefix);
        var entries = new RangeCursor(tx, KeyRange.Of(stored.Keys.Entries), false, ScanGuards.Range, KeyDemand.All);
        List<ScannedEntry> matches = [];
        long bytes = 0;
        for (int count = 1; await entries.NextAsync(token).ConfigureAwait(false) is { } entry; count++)
        {
            if (count > MaxEntries || bytes > MaxMatchedBytes)
            {
                throw stored.Outdated(
                    index, $"a search reads up to {MaxEntries} entries, with {MaxMatchedBytes >> 20} MiB of matches");
            }

            byte[] key = entry.Key[stored.Keys.Entries.Length..].ToArray();
            IEnumerable<byte[]> within = stored.IndexKeys(index, key, new(entry.Value)).Where(allPages.Contains);
            byte[]? first = bounds.Descending ? within.Max(ByteOrder.Instance) : within.Min(ByteOrder.Instance);
            if (first is null || !rest.Contains(first)
                || await stored.Keys.HasExpiredAsync(tx, entry, [], token).ConfigureAwait(false))
            {
                continue;
            }

            // The guard of the range would miss its delete.
            if (tx.Mode == TransactionMode.Guarded && entry.ModRevision != 0)
            {
                tx.Reads.Add(entry.Key.ToArray(), entry);
            }

            matches.Add(new ScannedEntry(first.AsMemory(prefix.Length), key, entry.Value.ToArray()));
            bytes += first.Length + key.Length + entry.Value.Length;
        }

        int sign = bounds.Descending ? -1 : 1;
        matches.Sort((a, b) => sign * a.Position.Span.SequenceCompareTo(b.Position.Span));
        return matches;
    }
}
