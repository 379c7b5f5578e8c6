using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using static HarmonyDB.Messages.StreamQuery.Types;

namespace HarmonyDB.Keyspace;

/// <summary>Reads one page of a query from a snapshot of the store. A page is bounded in size and in work.</summary>
internal sealed class StreamPageReader
{
    // Below the size of the large object heap, unless one event is larger.
    private const int MaxPageBytes = 60 << 10;
    private const int MaxExaminedKeys = 4096;

    private readonly ReadTransaction _snapshot;
    private readonly StreamQuery _query;
    private readonly StreamKey _journal;
    private readonly TreeView _streams;
    private readonly TreeView _events;
    private readonly StreamPage _page;
    private readonly ArrayBufferWriter<byte> _data = new();
    private StreamRecord _stream;
    private long _namedStream;
    private int _bytes;

    private StreamPageReader(ReadTransaction snapshot, StreamQuery query)
    {
        (_snapshot, _query, _journal) = (snapshot, query, new StreamKey(query.Journal.Span));
        (_streams, _events) = (Tree(StreamTree.Streams), Tree(StreamTree.Events));
        _page = new StreamPage { After = Math.Max(-1, query.After), Through = query.Through, Limit = query.Limit };
    }

    /// <summary>Reads the first page of a query.</summary>
    public static StreamPage Read(ReadTransaction snapshot, StreamQuery query) =>
        new StreamPageReader(snapshot, query).Read();

    private StreamPage Read()
    {
        JournalRecord counters = Tree(StreamTree.Journals).TryGet(_journal.Span, out ReadOnlySpan<byte> stored)
            ? JournalRecord.Read(stored)
            : new JournalRecord();
        if (_query.Of is Kind.EventsOfStream or Kind.Stream or Kind.Snapshots)
        {
            _stream = StreamRecord.Find(Tree(StreamTree.Names), _streams, _journal, _query.Name.Span);
        }

        if (_query.ReportsMissed)
        {
            var system = new TreeView(_snapshot, KeyspaceLayout.SystemTree);
            NoteDeleted(DeletionMarks.Read(system, _journal, _query.Name.Span));
        }

        switch (_query.Of)
        {
            case Kind.EventsOfStream:
                _page.After = Math.Max(_page.After, _stream.DeletedThrough);
                Scan(StreamTree.Index, _journal.With(_stream.Number), _stream.Highest);
                break;
            case Kind.EventsWithTag:
                Scan(StreamTree.Tags, _journal.With(StreamLayout.HashOfTag(_query.Name.Span)), counters.Position);
                break;
            case Kind.AllEvents:
                Scan(StreamTree.Events, _journal, counters.Position);
                break;
            case Kind.Streams:
                Scan(StreamTree.Streams, _journal, counters.Number);
                break;
            case Kind.Chunks:
                Scan(StreamTree.Chunks, _journal.With(_query.Upload), long.MaxValue);
                break;
            case Kind.Snapshots:
                ScanSnapshots();
                break;
            case Kind.Stream:
                AddStream(_stream, _query.Name.Span);
                _page.Limit = 0;
                break;
            default:
                (_page.Journal, _page.Limit) = (Describe(counters), 0);
                _page.Loss = new RestoreMarks(new TreeView(_snapshot, KeyspaceLayout.SystemTree))
                    .FindLoss(_journal, counters, Math.Max(0, _query.After));
                break;
        }

        _page.Data = UnsafeByteOperations.UnsafeWrap(_data.WrittenMemory);
        return _page;
    }

    // Reads the keys under a prefix in ascending order. The numbers that follow the prefix are at most `end`.
    private void Scan(StreamTree tree, in StreamKey prefix, long end)
    {
        end = Math.Min(end, _page.Through);
        _page.Through = _query.Follows ? _page.Through : end;
        TreeView view = Tree(tree);
        if (!view.IsEmpty && _page.After < end)
        {
            using Cursor cursor = view.OpenCursor();
            _page.After = _query.HasLast ? BeforeLast(view, prefix, end) : _page.After;
            bool found = _page.After < end && cursor.SeekCeiling(prefix.With(_page.After + 1).Span);
            for (int examined = 0;
                found && prefix.TryReadNext(cursor.Key, out long number) && number <= end;
                examined++)
            {
                if (_page.Limit <= 0 || examined == MaxExaminedKeys || IsFull(cursor.Value.Length))
                {
                    return;
                }

                _page.Limit -= TryAdd(number, cursor.Value) ? 1 : 0;
                _page.After = number;
                found = cursor.Next();
            }
        }

        (_page.After, _page.IsCaughtUp) = (Math.Max(_page.After, end), true);
    }

    // The number after which the query has no more events than it asks for.
    private long BeforeLast(TreeView view, in StreamKey prefix, long end)
    {
        using Cursor cursor = view.OpenCursor();
        bool found = cursor.SeekFloor(prefix.With(end).Span);
        for (long left = _query.Last; found && prefix.TryReadNext(cursor.Key, out long number) && number > _page.After;)
        {
            if (left <= 0)
            {
                return number;
            }

            left -= TryFindEvent(number, cursor.Value, out _, out _) ? 1 : 0;
            found = cursor.Previous();
        }

        return _page.After;
    }

    private bool IsFull(int nextBytes) =>
        _data.WrittenCount + _bytes is > 0 and var bytes && bytes + nextBytes > MaxPageBytes;

    private bool TryAdd(long number, ReadOnlySpan<byte> value)
    {
        if (_query.Of == Kind.Chunks)
        {
            _data.Write(value);
        }
        else if (_query.Of == Kind.Streams)
        {
            AddStream(StreamRecord.Find(_streams, _journal, number, out ReadOnlySpan<byte> name), name);
        }
        else if (TryFindEvent(number, value, out long position, out ReadOnlySpan<byte> encoded))
        {
            ReadOnlySpan<byte> name = default;
            if (_namedStream != _stream.Number)
            {
                _namedStream = StreamRecord.Find(_streams, _journal, _stream.Number, out name).Number;
            }

            EventCodec.Write(_data, position);
            EventCodec.Write(_data, name);
            _data.Write(encoded);
        }
        else
        {
            return false;
        }

        return true;
    }

    // Follows a key of the scanned tree to its event, and makes _stream the event's. False if readers do not see it.
    private bool TryFindEvent(long number, ReadOnlySpan<byte> value, out long position, out ReadOnlySpan<byte> encoded)
    {
        position = _query.Of == Kind.EventsOfStream ? (long)Varint.Read(ref value) : number;
        StreamKey key = _journal.With(position);
        encoded = value;
        if (_query.Of != Kind.AllEvents && !_events.TryGet(key.Span, out encoded))
        {
            throw new KeyspaceCorruptException($"The event at position {position} is in an index, and is missing.");
        }

        long stream = (long)Varint.Read(ref encoded);
        _stream = stream == _stream.Number ? _stream : StreamRecord.Find(_streams, _journal, stream, out _);
        ReadOnlySpan<byte> rest = encoded;
        var found = new EventCodec(ref rest);
        bool isSelected = _query.Of != Kind.EventsWithTag || found.HasTag(_query.Name.Span);
        bool isDeleted = _stream.Number == 0 || found.Sequence <= _stream.DeletedThrough;
        if (isSelected && isDeleted && _query.ReportsMissed)
        {
            NoteDeleted(position);
        }

        return isSelected && !isDeleted;
    }

    private void NoteDeleted(long position) =>
        _page.MissedPosition = Math.Max(_page.MissedPosition, position > _query.After ? position : 0);

    private void AddStream(StreamRecord stream, ReadOnlySpan<byte> name)
    {
        _bytes += name.Length + (3 * Varint.BytesMax);
        _page.Streams.Add(new StreamState
        {
            Name = ByteString.CopyFrom(name),
            Highest = stream.Highest,
            DeletedThrough = stream.DeletedThrough,
            Position = stream.Position,
        });
    }

    private void ScanSnapshots()
    {
        TreeView view = Tree(StreamTree.Snapshots);
        if (!view.IsEmpty && !_page.IsLast)
        {
            StreamKey prefix = _journal.With(_stream.Number);
            using Cursor cursor = view.OpenCursor();
            bool found = cursor.SeekFloor(prefix.With(_page.Through).Span);
            for (int examined = 0;
                found && prefix.TryReadNext(cursor.Key, out long sequence) && sequence > _page.After;
                examined++)
            {
                if (_page.Limit <= 0 || examined == MaxExaminedKeys || IsFull(0))
                {
                    return;
                }

                AddSnapshot(sequence, cursor.Value);
                _page.Through = sequence - 1;
                found = cursor.Previous();
            }
        }

        _page.Through = _page.After;
    }

    private void AddSnapshot(long sequence, ReadOnlySpan<byte> stored)
    {
        var snapshot = SnapshotRecord.Read(ref stored);
        if (snapshot.Timestamp >= _query.MinTimestamp && snapshot.Timestamp <= _query.MaxTimestamp)
        {
            ByteString tail = _query.WithData ? ByteString.CopyFrom(stored) : ByteString.Empty;
            var id = new SnapshotId { Sequence = sequence, Timestamp = snapshot.Timestamp };
            _page.Snapshots.Add(
                new StoredSnapshot { Id = id, Bytes = snapshot.Bytes, Upload = snapshot.Upload, Tail = tail });
            _page.Limit--;
            _bytes += tail.Length + (4 * Varint.BytesMax);
        }
    }

    private JournalState Describe(JournalRecord counters)
    {
        StreamKey end = _journal.With(long.MaxValue).With(0);
        return new JournalState
        {
            Position = counters.Position,
            Streams = counters.Streams,
            Events = counters.Events,
            EventBytes = counters.EventBytes,
            Snapshots = counters.Snapshots,
            SnapshotBytes = counters.SnapshotBytes,
            Pending = Tree(StreamTree.Uploads).CountRange(_journal.Span, end.Span)
                + Tree(StreamTree.Garbage).CountRange(_journal.Span, end.Span),
            Journals = { _query.WithData ? StreamTotals.JournalNames(_snapshot) : [] },
        };
    }

    private TreeView Tree(StreamTree tree) => new(_snapshot, StreamLayout.NameOf(tree));
}
