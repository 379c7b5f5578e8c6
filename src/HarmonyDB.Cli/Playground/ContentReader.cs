using HarmonyDB.Cli.Import;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Playground;

/// <summary>Sums up a key prefix as a node has it, and as a source file says it should be.</summary>
internal static class ContentReader
{
    private const int PageKeys = 2000;

    /// <summary>
    /// Reads all keys of a prefix, page by page, each page linearizable. Meaningful only without concurrent writes.
    /// </summary>
    public static async Task<ContentSummary> ReadAsync(
        IHarmonyDb client, byte[] prefix, CancellationToken cancellationToken)
    {
        using var checksum = new ContentChecksum();
        var end = RangeEnd.OfPrefix(prefix);
        ReadOnlyMemory<byte> from = prefix;
        while (true)
        {
            var page = await client.RangeAsync(new RangeRequest(from, end) { Limit = PageKeys }, cancellationToken);
            foreach (var pair in page.KeyValues)
            {
                checksum.Add(pair.Key.Span, pair.Value.Span);
            }

            if (!page.More)
            {
                return new ContentSummary(checksum.Count, checksum.Finish());
            }

            from = RangeEnd.JustAfter(page.KeyValues[^1].Key.Span);
        }
    }

    /// <summary>What a node should have after the records were imported: the last one of each key.</summary>
    public static ContentSummary Expect(ImportSource source, CancellationToken cancellationToken)
    {
        var content = new SortedDictionary<byte[], byte[]>(
            Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right)));
        foreach (var record in source.Read(cancellationToken).OfType<ImportRecord>())
        {
            content[record.Key] = record.Value;
        }

        using var checksum = new ContentChecksum();
        foreach (var (key, value) in content)
        {
            checksum.Add(key, value);
        }

        return new ContentSummary(checksum.Count, checksum.Finish());
    }
}
