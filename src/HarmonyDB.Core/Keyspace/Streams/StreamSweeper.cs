using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Frees the space of deleted events, purged streams and dropped uploads, in steps whose size depends on the log alone.
/// A deleted event that a projection has yet to handle is held instead, and looked at again once that has passed it.
/// </summary>
internal sealed class StreamSweeper(StreamTrees trees, KeyspaceWriter keys, DeletionMarks marks, ReadBudget reads)
{
    // The unit of work is a key; hashing this many bytes takes about as long as deleting one.
    private const int BytesPerUnit = 16 << 10;

    private long _units;

    private bool HasGarbage => trees[StreamTree.Garbage].Count > 0;

    /// <summary>Notes that a stream has deleted events, or that a stream or an upload is gone.</summary>
    /// <param name="journal">The journal.</param>
    /// <param name="number">The stream or the upload.</param>
    /// <param name="from">The first sequence number that needs a look. Earlier events may be held.</param>
    public void Add(in StreamKey journal, long number, long from = 0)
    {
        StreamKey key = journal.With(number);
        if (trees.IfExists(StreamTree.Holds).IsEmpty)
        {
            from = 0;
        }
        else if (trees[StreamTree.Garbage].TryGet(key.Span, out ReadOnlySpan<byte> stored))
        {
            from = Math.Min(from, StartIn(stored));
        }

        PutGarbage(key, from);
    }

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

    /// <summary>Does about this many units of work on the garbage.</summary>
    public void Sweep(long units)
    {
        HoldWriter? holds = null;
        for (_units = units; _units > 0 && HasGarbage; _units--)
        {
            (StreamKey journal, long number, long from) = First();
            ReadOnlySpan<byte> name = StreamKey.JournalOf(journal.Span);
            holds = holds is not null && name.SequenceEqual(holds.Journal) ? holds : new HoldWriter(trees, keys, name);
            JournalRecord counters = CountersOf(name);
            Owner owner = OwnerOf(journal, number);
            long next = SweepEvents(holds, counters, owner, from);
            marks.Write(journal, owner.Stream.LastLossIn(counters), owner.IsGone);
            if (owner.IsGone)
            {
                SweepSnapshotsAndChunks(journal, counters, number);
            }

            if (_units > 0)
            {
                trees.Delete(StreamTree.Garbage, journal.With(number).Span);
            }
            else if (next != from)
            {
                PutGarbage(journal.With(number), next);
            }
        }
    }

    /// <summary>Sweeps, and spends the remaining units on held events. It returns whether more may be due.</summary>
    /// <remarks>Only the leader's steps release events, so that appends never read checkpoints for them.</remarks>
    public bool SweepAndRelease(long units)
    {
        Sweep(units);
        HoldWriter? holds = null;
        foreach (HoldRecord record in HoldRecord.Read(trees.IfExists(StreamTree.Holds), []))
        {
            if (holds is not null && record.Journal.AsSpan().SequenceEqual(holds.Journal))
            {
                continue;
            }

            holds = new HoldWriter(trees, keys, record.Journal);
            while (holds.FindPassed() is { } position)
            {
                if (_units <= 0)
                {
                    return true;
                }

                Release(holds, position);
            }
        }

        return HasGarbage;
    }

    private static long StartIn(ReadOnlySpan<byte> garbage) => garbage.IsEmpty ? 0 : (long)Varint.Read(ref garbage);

    private void PutGarbage(in StreamKey key, long from) =>
        trees.Put(StreamTree.Garbage, key.Span, from == 0 ? [] : [from]);

    private void Spend(int recordBytes)
    {
        _units -= 1 + (recordBytes / BytesPerUnit);
        reads.Count(recordBytes);
    }

    private (StreamKey Journal, long Number, long From) First()
    {
        using Cursor cursor = trees[StreamTree.Garbage].OpenCursor();
        cursor.SeekFirst();
        var journal = new StreamKey(StreamKey.JournalOf(cursor.Key));
        journal.TryReadNext(cursor.Key, out long number);
        return (journal, number, StartIn(cursor.Value));
    }

    private JournalRecord CountersOf(ReadOnlySpan<byte> journal) => trees.Journal(journal, creates: false)
        ?? throw new KeyspaceCorruptException("A journal that has garbage does not exist.");

    private Owner OwnerOf(in StreamKey journal, long number)
    {
        StreamRecord stream = StreamRecord.Find(trees[StreamTree.Streams], journal, number, out var name);
        reads.Count(name.Length);
        return new Owner(number, stream, IsInternal: stream.Number != 0 && InternalStreams.Contains(name));
    }

    // Returns the sequence number at which the next sweep must begin, in order to pass over the held events.
    private long SweepEvents(HoldWriter holds, JournalRecord counters, Owner owner, long from)
    {
        StreamKey index = new StreamKey(holds.Journal).With(owner.Number);
        long through = owner.IsGone ? long.MaxValue : owner.Stream.DeletedThrough;
        while (_units > 0
            && trees.TryFirst(StreamTree.Index, index, from, out long sequence, out ReadOnlySpan<byte> value)
            && sequence <= through)
        {
            if (!SweepOrHold(holds, counters, owner, (long)Varint.Read(ref value)))
            {
                // No number can follow the highest one.
                if (sequence == long.MaxValue)
                {
                    break;
                }

                from = sequence + 1;
            }
        }

        return from;
    }

    private void Release(HoldWriter holds, long position)
    {
        var journal = new StreamKey(holds.Journal);
        long number;
        using (new JoinScope())
        {
            ReadOnlySpan<byte> stored = EventAt(journal, position);
            number = (long)Varint.Read(ref stored);
        }

        JournalRecord counters = CountersOf(holds.Journal);
        Owner owner = OwnerOf(journal, number);
        SweepOrHold(holds, counters, owner, position);
        marks.Write(journal, owner.Stream.LastLossIn(counters), owner.IsGone);
    }

    // Returns whether the event is gone.
    private bool SweepOrHold(HoldWriter holds, JournalRecord counters, Owner owner, long position)
    {
        using var scope = new JoinScope();
        var journal = new StreamKey(holds.Journal);
        ReadOnlySpan<byte> stored = EventAt(journal, position);
        Varint.Read(ref stored);
        var found = new EventCodec(ref stored);
        (long sequence, int bytes, bool isSkipped) = (found.Sequence, found.Encoded.Length, SkipMark.IsSet(stored));
        Span<long> tags = stackalloc long[StreamLayout.MaxTags];
        int count = 0;
        for (ReadOnlySpan<byte> rest = found.Tags; !rest.IsEmpty;)
        {
            tags[count++] = StreamLayout.HashOfTag(EventCodec.ReadBytes(ref rest));
        }

        List<ProjectionReader> readers =
            owner.IsGone || isSkipped ? [] : holds.ReadersOf(position, found.Tags, owner.IsInternal);
        _units -= count + Math.Max(holds.Holders, readers.Count);
        Spend(bytes);
        holds.Update(position, owner.Number, bytes, readers);
        if (readers.Count > 0)
        {
            return false;
        }

        if (!owner.IsInternal && !isSkipped)
        {
            marks.Note(position, tags[..count]);
        }

        counters.Events--;
        counters.EventBytes -= bytes;
        trees.Delete(StreamTree.Events, journal.With(position).Span);
        trees.Delete(StreamTree.Index, journal.With(owner.Number).With(sequence).Span);
        foreach (long tag in tags[..count])
        {
            trees.Delete(StreamTree.Tags, journal.With(tag).With(position).Span);
        }

        return true;
    }

    private ReadOnlySpan<byte> EventAt(scoped in StreamKey journal, long position)
    {
        StreamKey key = journal.With(position);
        return trees[StreamTree.Events].TryGet(key.Span, out ReadOnlySpan<byte> stored)
            ? stored
            : throw new KeyspaceCorruptException($"The event at position {position} is in an index, and is missing.");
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

    /// <summary>What a number in the garbage stands for.</summary>
    /// <param name="Number">The number.</param>
    /// <param name="Stream">Its stream; the default if that was purged, or if it is an upload.</param>
    /// <param name="IsInternal">Whether the stream is one of Cluster Sharding's own.</param>
    private readonly record struct Owner(long Number, StreamRecord Stream, bool IsInternal)
    {
        public bool IsGone => Stream.Number == 0;
    }
}
