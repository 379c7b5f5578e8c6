using System.Buffers.Binary;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;

namespace HarmonyDB.DataFolder;

/// <summary>
/// What a store file holds in parts, each in one piece: keys, split values and uploads, also those in free pages.
/// </summary>
/// <remarks>
/// A free page names no tree, so a record is recognized by its shape. A wrong guess only yields needless bytes.
/// It keeps about 100 bytes for each page of fragments and each chunk, and one upload at a time.
/// </remarks>
internal sealed class SplitStoreContent
{
    // Old copies of pages multiply the ways to join a value.
    private const int MaxJoins = 256;

    private readonly LeafReader _leaves;
    private readonly UploadParts _uploads = new();

    // The pages that have fragments, by the fragments' offsets divided by the page size.
    private readonly Dictionary<long, List<long>> _fragmentPages = [];

    private SplitStoreContent(LeafReader leaves) => _leaves = leaves;

    /// <summary>Reads a store file or a backup twice. Any other file yields nothing.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(IDiskFile file, CancellationToken token) =>
        LeafReader.Of(file) is { } leaves ? new SplitStoreContent(leaves).Read(token) : [];

    private static bool IsFragment(LeafRecord record) => record is { Key: [0, 0, _, _, _, _, _, _], Inline: not null };

    private static long OffsetOf(LeafRecord fragment) => BinaryPrimitives.ReadInt64BigEndian(fragment.Key);

    // The keys of chunks and of snapshots are a journal and two numbers, each after its length.
    private static (long First, long Second)? NumbersOf(byte[] key)
    {
        int first = key is [<= StreamLayout.MaxJournalBytes, ..] ? After(0) : key.Length;
        int second = IsNumber(first) ? After(first) : key.Length;
        return IsNumber(second) && After(second) == key.Length ? (Number(first), Number(second)) : null;

        int After(int at) => at + 1 + key[at];
        bool IsNumber(int at) => at < key.Length && key[at] <= sizeof(long);
        long Number(int at) => key[(at + 1)..After(at)].Aggregate(0L, (number, part) => (number << 8) | part);
    }

    private IEnumerable<ReadOnlyMemory<byte>> Read(CancellationToken token)
    {
        for (long page = 0; page < _leaves.PageCount; page++)
        {
            token.ThrowIfCancellationRequested();
            Index(page);
        }

        for (long page = 0; page < _leaves.PageCount; page++)
        {
            token.ThrowIfCancellationRequested();
            List<LeafRecord> records = _leaves.Read(page);

            // The page with their stubs may have been overwritten.
            yield return records.Where(IsFragment).SelectMany(_leaves.ValueOf).ToArray();
            foreach (ReadOnlyMemory<byte> content in records.SelectMany(ContentOf))
            {
                yield return content;
            }
        }

        foreach (ReadOnlyMemory<byte> withoutEnd in _uploads.Rest())
        {
            yield return withoutEnd;
        }
    }

    private void Index(long page)
    {
        List<LeafRecord> records = _leaves.Read(page);
        foreach (long block in records.Where(IsFragment).Select(f => OffsetOf(f) / _leaves.PageBytes).Distinct())
        {
            _fragmentPages.TryAdd(block, []);
            _fragmentPages[block].Add(page);
        }

        foreach (LeafRecord record in records.Where(record => record.Inline is null))
        {
            if (NumbersOf(record.Key) is (long upload, long index))
            {
                var chunk = new UploadParts.Chunk(record.Length, () => _leaves.ValueOf(record));
                _uploads.Add(StreamKey.JournalOf(record.Key), upload, index, chunk);
            }
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> ContentOf(LeafRecord record)
    {
        yield return record.Key;
        List<byte[]> joined = ValueStub.IsStub(record.Inline) ? Join(record) : [];
        foreach (byte[] value in joined)
        {
            yield return value;
        }

        if (NumbersOf(record.Key) is not null)
        {
            yield return SnapshotOf(record.Key, joined.FirstOrDefault() ?? _leaves.ValueOf(record));
        }
    }

    private ReadOnlyMemory<byte> SnapshotOf(byte[] key, ReadOnlySpan<byte> value)
    {
        // Entries of the index and of tags have such keys too, but their values are one varint at most.
        if (value.IndexOfAnyInRange((byte)0, (byte)0x7F) == value.Length - 1)
        {
            return default;
        }

        try
        {
            var snapshot = SnapshotRecord.Read(ref value);
            return _uploads.Take(StreamKey.JournalOf(key), snapshot.Upload, snapshot.Bytes - value.Length, value);
        }
        catch (KeyspaceCorruptException)
        {
            return default;
        }
    }

    // The value if all its fragments are there. Otherwise all that its beginning may be.
    private List<byte[]> Join(LeafRecord record)
    {
        try
        {
            var stub = ValueStub.Read(record.Inline);
            List<byte[]> values = [.. Continue([], stub.Start, stub.End).Take(MaxJoins)];
            return values.Find(value => ValueStub.ChecksumOf(value) == stub.Checksum) is { } whole ? [whole] : values;
        }
        catch (KeyspaceCorruptException)
        {
            return [];
        }
    }

    // Each packed tree counts its own offsets, so several pages may continue a value.
    private IEnumerable<byte[]> Continue(byte[] head, long from, long end)
    {
        long next = new PackingRule(_leaves.PageBytes).Place(from).Offset;
        List<long> pages = next < end ? _fragmentPages.GetValueOrDefault(next / _leaves.PageBytes, []) : [];
        return pages
            .Select(page => _leaves.Read(page).FindAll(f => IsFragment(f) && OffsetOf(f) >= next && OffsetOf(f) < end))
            .Where(fragments => fragments.Count > 0 && OffsetOf(fragments[0]) == next)
            .Select(fragments => (Bytes: fragments.SelectMany(_leaves.ValueOf).ToArray(), Last: fragments[^1]))
            .DistinctBy(part => ValueStub.ChecksumOf(part.Bytes))
            .SelectMany(part => Continue(
                [.. head, .. part.Bytes], OffsetOf(part.Last) + PackingRule.FragmentOverhead + part.Last.Length, end))
            .DefaultIfEmpty(head);
    }
}
