using Google.Protobuf;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Writes the streams' records and their index. From cluster version 3 on it defers both, and merges them into their
/// trees in key order and in slices. When it merges, and how far, depends on the log alone.
/// </summary>
internal sealed class StreamIndexWriter(StreamTrees trees, DeferredIndex index, ReadBudget reads)
{
    // An event weighs one, and one more for each of these. So a start reads a bounded number of bytes.
    private const int BytesPerWeight = 256;

    // The weight at which a span is merged. All journals share the maximum, which bounds the memory.
    private const int MinSpanWeight = 16;
    private const int MaxSpanWeight = 128 << 10;

    // A merge ends before the next span is half full.
    private const int MergedPerWeight = 2;

    // The journals that the current log entry has used.
    private readonly List<OpenJournal> _journals = [];

    /// <summary>A stream as of its newest event; the default if it does not exist.</summary>
    public StreamRecord Find(ByteString journal, JournalRecord counters, ReadOnlySpan<byte> name)
    {
        StreamRecord stored = StreamRecord.Find(
            trees[StreamTree.Names],
            trees[StreamTree.Streams],
            new StreamKey(journal.Span),
            name);
        return Open(journal, counters).View.Of(stored.Number).Advance(stored);
    }

    /// <summary>Stores the record of a stream that has a number.</summary>
    public void Write(in StreamKey journal, StreamRecord stream, ReadOnlySpan<byte> name)
    {
        StreamKey key = journal.With(stream.Number);
        trees.Put(StreamTree.Streams, key.Span, stream.Numbers(stackalloc long[StreamRecord.MaxNumbers]), name);
    }

    /// <summary>Indexes the journal's newest event.</summary>
    /// <param name="journal">The journal.</param>
    /// <param name="counters">Its record.</param>
    /// <param name="stream">The number of the event's stream.</param>
    /// <param name="entry">The event's numbers.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="mayDefer">Whether the cluster version lets a journal begin to defer.</param>
    public void Add(ByteString journal, JournalRecord counters, long stream, IndexEntry entry, int bytes, bool mayDefer)
    {
        OpenJournal open = Open(journal, counters);
        if (counters.Deferral is null && mayDefer)
        {
            counters.Deferral = new Deferral { IndexedThrough = entry.Position - 1 };
            OpenSpan(open, entry.Position - 1);
        }

        if (counters.Deferral is not { } deferral)
        {
            Put(new StreamKey(journal.Span), stream, entry);
            return;
        }

        int weight = 1 + (bytes / BytesPerWeight);
        open.View.Open!.Add(stream, entry);
        deferral.OpenWeight += weight;
        open.MergeBudget += MergedPerWeight * (long)weight;
    }

    /// <summary>
    /// Stores the deferred entries of events that are about to be deleted, so that the sweeper finds them.
    /// A merge skips deleted events: a member that restarts after the sweep does not know them.
    /// </summary>
    public void WriteDeleted(ByteString journal, JournalRecord counters, StreamRecord stream, long through)
    {
        var key = new StreamKey(journal.Span);
        DeferredEntries entries = Open(journal, counters).View.Of(stream.Number);
        for (int i = entries.CountThrough(stream.DeletedThrough), end = entries.CountThrough(through); i < end; i++)
        {
            Put(key, stream.Number, entries[i]);
        }
    }

    /// <summary>Ends a log entry: merges in proportion to what the entry has added to each journal.</summary>
    public void EndEntry()
    {
        foreach (OpenJournal open in _journals)
        {
            while (open.MergeBudget > 0 && TryStartMerge(open))
            {
                MergeSlice(open);
            }
        }

        _journals.Clear();
    }

    private OpenJournal Open(ByteString journal, JournalRecord counters)
    {
        foreach (OpenJournal known in _journals)
        {
            if (known.Counters == counters)
            {
                return known;
            }
        }

        DeferredView view = counters.Deferral is { } deferral ? index.View(journal, deferral) : default;
        _journals.Add(new OpenJournal(journal, counters) { View = view });
        return _journals[^1];
    }

    private void OpenSpan(OpenJournal open, long after)
    {
        Deferral deferral = open.Counters.Deferral!;
        deferral.MergingThrough = after;
        deferral.OpenWeight = 0;
        index.Open(open.Name, after);
        open.View = index.View(open.Name, deferral);
    }

    // A span grows with its journal, so a small journal holds little memory.
    private bool TryStartMerge(OpenJournal open)
    {
        Deferral deferral = open.Counters.Deferral!;
        long limit = Math.Min(open.Counters.Events / 2, MaxSpanWeight / trees[StreamTree.Journals].Count);
        if (!deferral.IsMerging && deferral.OpenWeight >= Math.Max(limit, MinSpanWeight))
        {
            OpenSpan(open, open.Counters.Position);
        }

        return deferral.IsMerging;
    }

    private void MergeSlice(OpenJournal open)
    {
        (Deferral deferral, DeferredSpan span) = (open.Counters.Deferral!, open.View.Merging!);
        var journal = new StreamKey(open.Name.Span);
        ReadOnlySpan<long> streams = span.Streams;
        int found = streams.BinarySearch(deferral.MergedStream);
        foreach (long number in streams[(found < 0 ? ~found : found)..])
        {
            StreamRecord stored = StreamRecord.Find(
                trees[StreamTree.Streams], journal, number, out ReadOnlySpan<byte> name);
            var entries = new DeferredEntries(span.Of(number, long.MaxValue), []);
            long merged = number == deferral.MergedStream ? deferral.MergedSequence : 0;
            int next = entries.CountThrough(Math.Max(merged, stored.DeletedThrough));
            if (stored.Number == 0 || next == entries.Count)
            {
                reads.Count(name.Length);
                continue;
            }

            if (entries.Advance(stored) is var stream && stream != stored)
            {
                Write(journal, stream, name);
            }

            for (; next < entries.Count; next++)
            {
                Put(journal, number, entries[next]);
                deferral.MergedStream = number;
                deferral.MergedSequence = entries[next].Sequence;
                if (--open.MergeBudget == 0)
                {
                    return;
                }
            }
        }

        index.Merged(open.Name, deferral.IndexedThrough);
        deferral.IndexedThrough = deferral.MergingThrough;
        deferral.MergedStream = 0;
        deferral.MergedSequence = 0;
        open.View = index.View(open.Name, deferral);
    }

    private void Put(in StreamKey journal, long stream, IndexEntry entry) =>
        trees.Put(StreamTree.Index, journal.With(stream).With(entry.Sequence).Span, [entry.Position]);

    private sealed record OpenJournal(ByteString Name, JournalRecord Counters)
    {
        public DeferredView View { get; set; }

        /// <summary>How many index entries the log entry may still merge.</summary>
        public long MergeBudget { get; set; }
    }
}
