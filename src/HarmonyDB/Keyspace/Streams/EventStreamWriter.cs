using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using static HarmonyDB.Messages.StreamQuery.Types;
using static HarmonyDB.Messages.StreamResult.Types;
using Action = HarmonyDB.Messages.StreamCommand.ActionOneofCase;

namespace HarmonyDB.Keyspace;

/// <summary>Applies the commands of the event streams in a store transaction. They spend no revision.</summary>
internal sealed class EventStreamWriter
{
    // Sweeping keeps up with any rate of appends, and adds little to an entry's time.
    private const int SweptPerEntry = 64;
    private const int SweptPerWrittenKey = 2;
    private const int SweptPerStep = 1024;
    private const int MaxSnapshotsDeletedAtOnce = 256;

    private readonly StreamTrees _trees;
    private readonly StreamSweeper _sweeper;
    private readonly UploadWriter _uploads;
    private long _sweepUnits;

    /// <summary>Creates it for a transaction, which stays its owner's.</summary>
    public EventStreamWriter(WriteTransaction transaction)
    {
        _trees = new StreamTrees(transaction);
        _sweeper = new StreamSweeper(_trees);
        _uploads = new UploadWriter(_trees, _sweeper);
    }

    /// <summary>What the entries that have ended add to the state hash, modulo 2^64.</summary>
    public ulong HashDifference => _trees.HashDifference;

    /// <summary>The topics (<see cref="StreamLayout.Topic"/>) that have something new.</summary>
    public HashSet<ulong> Topics { get; } = [];

    /// <summary>Applies a command that has no <see cref="StreamLayout.Problem(StreamCommand)"/>.</summary>
    public StreamResult Apply(StreamCommand command)
    {
        _sweepUnits = Math.Max(_sweepUnits, SweptPerEntry);
        if (command.ActionCase == Action.Sweep)
        {
            _sweeper.Sweep(SweptPerStep);
            return new StreamResult { Outcome = _sweeper.HasWork ? Outcome.Unfinished : Outcome.Done };
        }

        bool creates = command.ActionCase is Action.Append or Action.SaveSnapshot or Action.Stage;
        if (_trees.Journal(command.Journal.Span, creates) is not { } counters)
        {
            return new StreamResult { Outcome = creates ? Outcome.TooManyJournals : Outcome.Done };
        }

        var journal = new StreamKey(command.Journal.Span);
        StreamRecord stream = command.Stream.IsEmpty ? default : StreamRecord.Find(
            new TreeView(_trees[StreamTree.Names]), new TreeView(_trees[StreamTree.Streams]), journal, command.Stream.Span);
        Outcome outcome = command.ActionCase switch
        {
            Action.Append => Append(journal, counters, ref stream, command),
            Action.SaveSnapshot => SaveSnapshot(journal, counters, stream, command),
            Action.Stage => _uploads.Stage(journal, counters, command),
            _ => Delete(journal, counters, stream, command),
        };
        return new StreamResult { Outcome = outcome, Highest = stream.Highest, Position = counters.Position };
    }

    /// <summary>Ends a log entry. One that had stream commands frees some space.</summary>
    public void EndEntry()
    {
        _sweeper.Sweep(_sweepUnits);
        _sweepUnits = 0;
        _trees.WriteJournals();
    }

    private Outcome Append(in StreamKey journal, JournalRecord counters, ref StreamRecord stream, StreamCommand command)
    {
        if (_uploads.Take(journal, command) is not { } upload)
        {
            return Outcome.UploadLost;
        }

        if (upload != 0)
        {
            _sweeper.Add(journal, upload);
        }

        // The fence: all numbers of all writers pass here in order, so one that has missed a write repeats a number.
        if (command.Append.First <= stream.Highest)
        {
            return Outcome.Conflict;
        }

        if (command.UploadBytes + command.Data.Length > StreamLayout.MaxAppendBytes)
        {
            return Outcome.Malformed;
        }

        ReadOnlySpan<byte> run = upload == 0 ? command.Data.Span : _uploads.Join(journal, upload, command);
        if (!EventCodec.IsValidRun(run, command.Append.First, command.Append.Last))
        {
            return Outcome.Malformed;
        }

        stream = Write(journal, counters, stream with { Highest = command.Append.Last }, command);
        StreamKey index = journal.With(stream.Number);
        while (!run.IsEmpty)
        {
            var next = new EventCodec(ref run);
            long position = ++counters.Position;
            counters.Events++;
            counters.EventBytes += next.Encoded.Length;
            _trees.Put(StreamTree.Events, journal.With(position).Span, [stream.Number], next.Encoded);
            _trees.Put(StreamTree.Index, index.With(next.Sequence).Span, [position]);
            _sweepUnits += SweptPerWrittenKey;
            for (ReadOnlySpan<byte> tags = next.Tags; !tags.IsEmpty; _sweepUnits += SweptPerWrittenKey)
            {
                ReadOnlySpan<byte> tag = EventCodec.ReadBytes(ref tags);
                _trees.Put(StreamTree.Tags, journal.With(StreamLayout.HashOfTag(tag)).With(position).Span, []);
                Topics.Add(StreamLayout.Topic(Kind.EventsWithTag, command.Journal.Span, tag));
            }
        }

        Topics.Add(StreamLayout.Topic(Kind.EventsOfStream, command.Journal.Span, command.Stream.Span));
        Topics.Add(StreamLayout.Topic(Kind.AllEvents, command.Journal.Span, []));
        return Outcome.Done;
    }

    private Outcome SaveSnapshot(in StreamKey journal, JournalRecord counters, StreamRecord stream, StreamCommand command)
    {
        if (_uploads.Take(journal, command) is not { } upload)
        {
            return Outcome.UploadLost;
        }

        long number = stream.Number != 0 ? stream.Number : Write(journal, counters, stream, command).Number;
        (long sequence, long bytes) = (command.SaveSnapshot.Sequence, command.UploadBytes + command.Data.Length);
        StreamKey key = journal.With(number).With(sequence);
        if (_trees[StreamTree.Snapshots].TryGet(key.Span, out ReadOnlySpan<byte> replaced))
        {
            _sweeper.DeleteSnapshot(journal, counters, number, sequence, SnapshotRecord.Read(ref replaced));
        }

        _trees.Put(StreamTree.Snapshots, key.Span, [command.SaveSnapshot.Timestamp, bytes, upload], command.Data.Span);
        counters.Snapshots++;
        counters.SnapshotBytes += bytes;
        return Outcome.Done;
    }

    private Outcome Delete(in StreamKey journal, JournalRecord counters, StreamRecord stream, StreamCommand command)
    {
        long through = Math.Min(command.DeleteThrough, stream.Highest);
        switch (command.ActionCase)
        {
            case Action.Abandon:
                _uploads.Abandon(journal, command);
                break;
            case Action.DeleteThrough when through > stream.DeletedThrough:
                Write(journal, counters, stream with { DeletedThrough = through }, command);
                _sweeper.Add(journal, stream.Number);
                break;
            case Action.Purge when stream.Number != 0:
                _trees.Delete(StreamTree.Names, journal.With(command.Stream.Span, new byte[StreamKey.MaxNameKeyBytes]));
                _trees.Delete(StreamTree.Streams, journal.With(stream.Number).Span);
                counters.Streams--;
                _sweeper.Add(journal, stream.Number);
                break;
            case Action.DeleteSnapshots when stream.Number != 0:
                return DeleteSnapshots(journal, counters, stream.Number, command.DeleteSnapshots);
        }

        return Outcome.Done;
    }

    private Outcome DeleteSnapshots(in StreamKey journal, JournalRecord counters, long stream, SnapshotFilter filter)
    {
        StreamKey prefix = journal.With(stream);
        long from = Math.Max(0, filter.MinSequence);
        for (int deleted = 0; deleted < MaxSnapshotsDeletedAtOnce;)
        {
            if (from < 0
                || !_trees.TryFirst(StreamTree.Snapshots, prefix, from, out long sequence, out ReadOnlySpan<byte> stored)
                || sequence > filter.MaxSequence)
            {
                return Outcome.Done;
            }

            var snapshot = SnapshotRecord.Read(ref stored);
            if (snapshot.Timestamp >= filter.MinTimestamp && snapshot.Timestamp <= filter.MaxTimestamp)
            {
                _sweeper.DeleteSnapshot(journal, counters, stream, sequence, snapshot);
                deleted++;
            }

            // Negative after the highest number that there can be.
            from = unchecked(sequence + 1);
        }

        return Outcome.Unfinished;
    }

    // Stores a stream's record, and gives a new stream its number.
    private StreamRecord Write(in StreamKey journal, JournalRecord counters, StreamRecord stream, StreamCommand command)
    {
        ReadOnlySpan<byte> name = command.Stream.Span;
        if (stream.Number == 0)
        {
            stream = stream with { Number = ++counters.Number };
            counters.Streams++;
            _trees.Put(StreamTree.Names, journal.With(name, stackalloc byte[StreamKey.MaxNameKeyBytes]), [stream.Number]);
            Topics.Add(StreamLayout.Topic(Kind.Streams, command.Journal.Span, []));
        }

        _trees.Put(StreamTree.Streams, journal.With(stream.Number).Span, [stream.Highest, stream.DeletedThrough], name);
        return stream;
    }
}
