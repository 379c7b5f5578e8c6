using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Frees the space of deleted events, purged streams and dropped uploads, in steps whose size depends on the log alone.
/// </summary>
internal sealed class StreamSweeper(StreamTrees trees, DeletionMarks marks, ReadBudget reads)
{
    // The unit of work is a key; hashing this many bytes takes about as long as deleting one.
    private const int BytesPerUnit = 16 << 10;

    private long _units;

    /// <summary>Whether there is space to free.</summary>
    public bool HasWork => trees[StreamTree.Garbage].Count > 0;

    /// <summary>Notes that a stream has deleted events, or that a stream or an upload is gone.</summary>
    public void Add(in StreamKey journal, long number) => trees.Put(StreamTree.Garbage, journal.With(number).Span, []);

    /// <summary>Deletes a snapshot that exists. Its chunks become garbage.</summary>
    public void DeleteSnapshot(
        in StreamKey journal, JournalRecord counters, long stream, long sequence, SnapshotRecord snapshot)
    {
        trees.Delete(StreamTree.Snapshots, journal.With(stream).With(sequence).Span);
        counters.Snapshots--;
        counters.SnapshotBytes -= snapshot.Bytes;
        if (snapshot.Upload != 0)
        {
            Add(journal, snapshot.Upload);
        }
    }

    /// <summary>Does about this many units of work.</summary>
    public void Sweep(long units)
    {
        for (_units = units; _units > 0 && HasWork; _units--)
        {
            (StreamKey journal, JournalRecord counters, long number) = First();
            StreamRecord stream = StreamRecord.Find(
                trees[StreamTree.Streams], journal, number, out ReadOnlySpan<byte> name);
            reads.Count(name.Length);
            bool isGone = stream.Number == 0;
            bool isMarked = isGone || !InternalStreams.Contains(name);
            SweepEvents(journal, counters, number, isGone ? long.MaxValue : stream.DeletedThrough, isMarked);
            marks.Write(journal, stream.LastLossIn(counters));
            if (isGone)
            {
                SweepSnapshotsAndChunks(journal, counters, number);
            }

            if (_units > 0)
            {
                trees.Delete(StreamTree.Garbage, journal.With(number).Span);
            }
        }
    }

    private void Spend(int recordBytes)
    {
        _units -= 1 + (recordBytes / BytesPerUnit);
        reads.Count(recordBytes);
    }

    private (StreamKey Journal, JournalRecord Counters, long Number) First()
    {
        byte[] key;
        using (Cursor cursor = trees[StreamTree.Garbage].OpenCursor())
        {
            cursor.SeekFirst();
            key = cursor.Key.ToArray();
        }

        var journal = new StreamKey(StreamKey.JournalOf(key));
        journal.TryReadNext(key, out long number);
        JournalRecord counters = trees.Journal(StreamKey.JournalOf(key), creates: false)
            ?? throw new KeyspaceCorruptException("A journal that has garbage does not exist.");
        return (journal, counters, number);
    }

    private void SweepEvents(in StreamKey journal, JournalRecord counters, long stream, long through, bool isMarked)
    {
        StreamKey index = journal.With(stream);
        Span<long> tags = stackalloc long[StreamLayout.MaxTags];
        while (_units > 0
            && trees.TryFirst(StreamTree.Index, index, 0, out long sequence, out ReadOnlySpan<byte> value)
            && sequence <= through)
        {
            using var scope = new JoinScope();
            long position = (long)Varint.Read(ref value);
            StreamKey key = journal.With(position);
            if (!trees[StreamTree.Events].TryGet(key.Span, out ReadOnlySpan<byte> stored))
            {
                throw new KeyspaceCorruptException($"The event at position {position} is in an index, and is missing.");
            }

            Varint.Read(ref stored);
            var found = new EventCodec(ref stored);
            int count = 0;
            for (ReadOnlySpan<byte> rest = found.Tags; !rest.IsEmpty;)
            {
                tags[count++] = StreamLayout.HashOfTag(EventCodec.ReadBytes(ref rest));
            }

            if (isMarked && !SkipMark.IsSet(stored))
            {
                marks.Note(position, tags[..count]);
            }

            counters.Events--;
            counters.EventBytes -= found.Encoded.Length;
            _units -= count;
            Spend(found.Encoded.Length);
            trees.Delete(StreamTree.Events, key.Span);
            trees.Delete(StreamTree.Index, index.With(sequence).Span);
            foreach (long tag in tags[..count])
            {
                trees.Delete(StreamTree.Tags, journal.With(tag).With(position).Span);
            }
        }
    }

    // Streams and uploads take their numbers from one counter, so only one of the trees has this one.
    private void SweepSnapshotsAndChunks(in StreamKey journal, JournalRecord counters, long number)
    {
        StreamKey prefix = journal.With(number);
        while (_units > 0
            && trees.TryFirst(StreamTree.Snapshots, prefix, 0, out long sequence, out ReadOnlySpan<byte> value))
        {
            Spend(value.Length);
            DeleteSnapshot(journal, counters, number, sequence, SnapshotRecord.Read(ref value));
        }

        while (_units > 0 && trees.TryFirst(StreamTree.Chunks, prefix, 0, out long index, out ReadOnlySpan<byte> chunk))
        {
            Spend(chunk.Length);
            trees.Delete(StreamTree.Chunks, prefix.With(index).Span);
        }
    }
}
