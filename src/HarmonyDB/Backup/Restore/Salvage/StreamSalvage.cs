using System.Text;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Derives the names, indexes, counters and garbage of the event streams again, and finds the streams that have lost
/// something. The result has no deferred index.
/// </summary>
internal sealed class StreamSalvage(DraftStore draft, Doubts doubts, ReplayRules replay)
{
    private readonly DraftTree _journals = draft[StreamTree.Journals];
    private readonly DraftTree _names = draft[StreamTree.Names];
    private readonly DraftTree _streams = draft[StreamTree.Streams];
    private readonly DraftTree _events = draft[StreamTree.Events];
    private readonly DraftTree _index = draft[StreamTree.Index];
    private readonly DraftTree _tags = draft[StreamTree.Tags];
    private readonly DraftTree _snapshots = draft[StreamTree.Snapshots];
    private readonly DraftTree _uploads = draft[StreamTree.Uploads];
    private readonly DraftTree _chunks = draft[StreamTree.Chunks];
    private readonly DraftTree _garbage = draft[StreamTree.Garbage];

    // For each journal: its new counters, and how many of its events were neither found nor traced to a stream.
    private readonly Dictionary<ByteString, Tally> _tallies = [];

    /// <summary>The parts of a key with one or two numbers.</summary>
    public static (StreamKey Journal, long First, long Second) Parse(byte[] key)
    {
        StreamKey journal = JournalOf(key);
        journal.TryReadNext(key, out long first);
        StreamKey prefix = journal.With(first);
        return (journal, first, key.Length > prefix.Span.Length && prefix.TryReadNext(key, out long next) ? next : 0);
    }

    public void Run()
    {
        if ((_names.Holes.Any && _streams.Holes.Any) || (_journals.Holes.Any && _events.Holes.Any))
        {
            doubts.Streams.Add(RangeSet.All);
        }

        foreach ((byte[] key, _) in _journals.Records())
        {
            TallyOf(JournalOf(key));
        }

        // Each stream with deleted events becomes garbage again, so the sweeper finds out which of them are held.
        draft[StreamTree.Holds].Clear();
        RestoreRecords();
        IndexEvents();
        FindLostEvents();
        CheckSnapshotsAndUploads();
        RestoreNames();
        WriteJournals();
    }

    private static StreamKey JournalOf(byte[] key) => new(StreamKey.JournalOf(key));

    private static long NumberIn(ReadOnlySpan<byte> value) => (long)Varint.Read(ref value);

    private static byte[] Varints(params ReadOnlySpan<long> numbers)
    {
        byte[] bytes = new byte[numbers.Length * Varint.BytesMax];
        int length = 0;
        foreach (long number in numbers)
        {
            length += Varint.Write(bytes.AsSpan(length), (ulong)number);
        }

        return bytes[..length];
    }

    private void RestoreRecords()
    {
        foreach ((byte[] key, byte[] value) in _names.Records())
        {
            StreamKey journal = JournalOf(key);
            if (!_streams.Has(journal.With(NumberIn(value)).Span))
            {
                Write(journal, new StreamRecord(NumberIn(value), 0, 0), key[journal.Span.Length..]);
                doubts.Streams.Add(RangeSet.Key(key));
            }
        }
    }

    private void IndexEvents()
    {
        _tags.Clear();
        foreach ((byte[] key, byte[] value) in _events.Records())
        {
            (StreamKey journal, long position, _) = Parse(key);
            ReadOnlySpan<byte> rest = value;
            long number = (long)Varint.Read(ref rest);
            var found = new EventCodec(ref rest);
            (StreamRecord stream, byte[] name) = Owner(journal, number);
            if (stream.Number != 0 && found.Sequence > stream.Highest)
            {
                long newest = replay.TracksPositions ? position : 0;
                Write(journal, stream with { Highest = found.Sequence, Position = newest }, name);
            }
            else if (found.Sequence <= stream.DeletedThrough)
            {
                _garbage.Put(journal.With(number).Span, []);
            }

            _index.Put(journal.With(number).With(found.Sequence).Span, Varints(position));
            for (ReadOnlySpan<byte> tags = found.Tags; !tags.IsEmpty;)
            {
                _tags.Put(journal.With(StreamLayout.HashOfTag(EventCodec.ReadBytes(ref tags))).With(position).Span, []);
            }

            Tally tally = TallyOf(journal);
            tally.Untraced--;
            tally.Counters.Events++;
            tally.Counters.EventBytes += found.Encoded.Length;
            tally.Counters.Position = Math.Max(tally.Counters.Position, position);
        }
    }

    // The index names the stream of a lost event, unless it was deferred. Then only a gap in a stream shows it.
    private void FindLostEvents()
    {
        foreach ((byte[] key, byte[] value) in _index.Records())
        {
            (StreamKey journal, long number, long sequence) = Parse(key);
            bool isLost = !_events.Has(journal.With(NumberIn(value)).Span);
            if (isLost)
            {
                _index.Delete(key);
                TallyOf(journal).Untraced--;
            }

            // A projection may have needed a deleted event that was not swept yet.
            long missing = isLost ? sequence : sequence - 1;
            bool mayBeHeld = isLost && replay.HoldsDeletedEvents;
            if (_events.Holes.Overlaps(RangeSet.Prefix(journal.Span))
                && !_index.Has(journal.With(number).With(missing).Span)
                && Owner(journal, number) is ({ Number: not 0 } stream, var name)
                && (missing > stream.DeletedThrough || mayBeHeld))
            {
                doubts.Streams.Add(RangeSet.Key([.. journal.Span, .. name]));
            }
        }
    }

    private void CheckSnapshotsAndUploads()
    {
        // Chunks are garbage, unless a snapshot or an upload has all of its own.
        foreach ((byte[] key, _) in _chunks.Records())
        {
            (StreamKey journal, long number, _) = Parse(key);
            _garbage.Put(journal.With(number).Span, []);
            Use(journal, number);
        }

        foreach ((byte[] key, byte[] value) in _snapshots.Records())
        {
            (StreamKey journal, long number, _) = Parse(key);
            ReadOnlySpan<byte> tail = value;
            var snapshot = SnapshotRecord.Read(ref tail);
            (StreamRecord stream, byte[] name) = Owner(journal, number);
            if (snapshot.Upload == 0 || TryKeep(journal.With(snapshot.Upload), snapshot.Bytes - tail.Length))
            {
                TallyOf(journal).Counters.Snapshots++;
                TallyOf(journal).Counters.SnapshotBytes += snapshot.Bytes;
                continue;
            }

            _snapshots.Delete(key);
            if (stream.Number != 0)
            {
                doubts.Streams.Add(RangeSet.Key([.. journal.Span, .. name]));
            }
        }

        foreach ((byte[] key, byte[] value) in _uploads.Records())
        {
            var upload = UploadRecord.Read(value);
            if (!TryKeep(JournalOf(key).With(upload.Number), upload.Bytes))
            {
                _uploads.Delete(key);
                doubts.Uploads = true;
            }
        }

        bool TryKeep(StreamKey upload, long bytes)
        {
            bool isWhole = _chunks.Records([.. upload.Span]).Sum(chunk => (long)chunk.Value.Length) == bytes;
            if (isWhole)
            {
                _garbage.Delete(upload.Span);
            }

            return isWhole;
        }
    }

    private void RestoreNames()
    {
        _names.Clear();
        foreach ((byte[] key, _) in _streams.Records())
        {
            (StreamKey journal, long number, _) = Parse(key);
            (StreamRecord stream, byte[] name) = Owner(journal, number);
            _names.Put([.. journal.Span, .. name], Varints(number));
            JournalRecord counters = TallyOf(journal).Counters;
            counters.Streams++;
            counters.Position = Math.Max(counters.Position, stream.Position);
            if (_snapshots.Holes.Overlaps(RangeSet.Prefix(key)))
            {
                doubts.Streams.Add(RangeSet.Key([.. journal.Span, .. name]));
            }
        }
    }

    private void WriteJournals()
    {
        foreach ((byte[] key, _) in _garbage.Records())
        {
            Use(JournalOf(key), Parse(key).First);
        }

        foreach ((ByteString journal, Tally tally) in _tallies)
        {
            _journals.Put(journal.Span, Varints(tally.Counters.Numbers));
            if (tally.Untraced > 0)
            {
                doubts.UntracedEvents[ByteString.CopyFrom(StreamKey.JournalOf(journal.Span))] = tally.Untraced;
            }
        }
    }

    // The stream with a number. One without a record was purged, unless both its record and its name are lost.
    private (StreamRecord Stream, byte[] Name) Owner(StreamKey journal, long number)
    {
        Use(journal, number);
        StreamKey key = journal.With(number);
        if (!_streams.Has(key.Span) && !_garbage.Has(key.Span))
        {
            if (_names.Holes.Any && _streams.Holes.Contains(key.Span))
            {
                Write(journal, new StreamRecord(number, 0, 0), Encoding.UTF8.GetBytes($"salvaged-{number}"));
            }
            else
            {
                _garbage.Put(key.Span, []);
            }
        }

        return (StreamRecord.Find(new TreeView(_streams.Writer), journal, number, out var name), [.. name]);
    }

    private void Write(StreamKey journal, StreamRecord stream, byte[] name) => _streams.Put(
        journal.With(stream.Number).Span, [.. Varints(stream.Numbers(new long[StreamRecord.MaxNumbers])), .. name]);

    private void Use(StreamKey journal, long number)
    {
        JournalRecord counters = TallyOf(journal).Counters;
        counters.Number = Math.Max(counters.Number, number);
    }

    private Tally TallyOf(StreamKey journal)
    {
        var key = ByteString.CopyFrom(journal.Span);
        if (!_tallies.TryGetValue(key, out Tally? tally))
        {
            JournalRecord old = _journals.Get(journal.Span) is { } stored ? JournalRecord.Read(stored) : new();
            var counters = new JournalRecord
            {
                Position = old.Position,
                Number = old.Number,
                Reserved = old.Reserved,
                Deletions = old.Deletions,
                LastPurge = old.LastPurge,
            };
            _tallies[key] = tally = new Tally(counters) { Untraced = old.Events };
        }

        return tally;
    }

    private sealed record Tally(JournalRecord Counters)
    {
        public long Untraced { get; set; }
    }
}
