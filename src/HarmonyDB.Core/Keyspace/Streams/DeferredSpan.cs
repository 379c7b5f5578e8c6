using System.Collections.Concurrent;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>An entry of the stream index that may not be in its tree yet.</summary>
/// <param name="Sequence">The event's sequence number.</param>
/// <param name="Position">Its position in the journal.</param>
internal readonly record struct IndexEntry(long Sequence, long Position);

/// <summary>
/// The index entries of consecutive positions of one journal, by stream. One thread adds, and any thread reads.
/// </summary>
internal sealed class DeferredSpan
{
    private readonly ConcurrentDictionary<long, Run> _streams = new(concurrencyLevel: 1, capacity: 16);
    private volatile long[]? _order;

    /// <summary>The numbers of its streams in ascending order. Only for a span that gets no more entries.</summary>
    public ReadOnlySpan<long> Streams => _order ??= [.. _streams.Keys.Order()];

    /// <summary>Builds it from the events after one position, up to and including another.</summary>
    public static DeferredSpan Load(TreeView events, in StreamKey journal, long after, long through)
    {
        var span = new DeferredSpan();
        if (events.IsEmpty)
        {
            return span;
        }

        using Cursor cursor = events.OpenCursor();
        for (bool found = cursor.SeekCeiling(journal.With(after + 1).Span);
            found && journal.TryReadNext(cursor.Key, out long position) && position <= through;
            found = cursor.Next())
        {
            using var scope = new JoinScope();
            ReadOnlySpan<byte> stored = events.Whole(cursor.Value);
            long stream = (long)Varint.Read(ref stored);
            span.Add(stream, new IndexEntry((long)Varint.Read(ref stored), position));
        }

        return span;
    }

    /// <summary>Adds a stream's next entry.</summary>
    public void Add(long stream, IndexEntry entry) => _streams.GetOrAdd(stream, static _ => new Run()).Add(entry);

    /// <summary>A stream's entries up to a position, in ascending order.</summary>
    public ReadOnlySpan<IndexEntry> Of(long stream, long throughPosition)
    {
        ReadOnlySpan<IndexEntry> entries = _streams.TryGetValue(stream, out Run? run) ? run.Entries : [];
        while (entries is [.., { Position: var last }] && last > throughPosition)
        {
            entries = entries[..^1];
        }

        return entries;
    }

    // The writer sets the count last, and a reader gets it first: so the array has at least that many entries.
    private sealed class Run
    {
        private volatile IndexEntry[] _entries = new IndexEntry[1];
        private volatile int _count;

        public ReadOnlySpan<IndexEntry> Entries
        {
            get
            {
                int count = _count;
                return _entries.AsSpan(0, count);
            }
        }

        public void Add(IndexEntry entry)
        {
            IndexEntry[] entries = _entries;
            if (_count == entries.Length)
            {
                Array.Resize(ref entries, 2 * _count);
                _entries = entries;
            }

            entries[_count] = entry;
            _count++;
        }
    }
}
