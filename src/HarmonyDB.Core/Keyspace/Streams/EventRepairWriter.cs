using System.Buffers;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Keyspace;

/// <summary>Checks and applies one command that skips, unskips or replaces events: all of it or nothing.</summary>
internal sealed class EventRepairWriter(
    StreamTrees trees,
    StreamIndexWriter index,
    StreamSweeper sweeper,
    ReadBudget reads,
    EventRepairRecords records,
    StreamCommand command,
    JournalRecord counters)
{
    private const int MaxDeletedSnapshots = 4096;

    private readonly StreamKey _journal = new(command.Journal.Span);
    private readonly RepairTerms _terms = command.Repair;

    // By their numbers, in the order of their first changed events.
    private readonly OrderedDictionary<long, RepairedStream> _streams = [];
    private readonly List<(long Stream, long Sequence)> _snapshots = [];
    private readonly List<RepairEntry> _earlierSteps = records.OfRewrite(command.Repair.Rewrite);
    private RepairBatch _batch = new();
    private bool _ignoresRule;

    /// <summary>Whether it may change deleted events that are still there, since a projection may need them.</summary>
    public bool TakesDeletedEvents { get; init; }

    /// <summary>The event that the command was rejected for.</summary>
    public long RejectedPosition { get; private set; }

    /// <summary>Whether it changes what an event means, so that its writer must be fenced.</summary>
    public bool NeedsFence => !_terms.KeepsMeaning && _streams.Count > 0;

    /// <summary>How many snapshots it deletes.</summary>
    public int DeletedSnapshots => _snapshots.Count;

    /// <summary>Whether it begins a rewrite, and was rejected since there is no room for the name.</summary>
    public bool HasTooManyRewrites { get; private set; }

    /// <summary>Decides the command's outcome, and changes nothing.</summary>
    /// <param name="content">An encoded <see cref="RepairBatch"/>.</param>
    public Outcome Check(ReadOnlySpan<byte> content)
    {
        if (!TryParse(content))
        {
            return Outcome.Malformed;
        }

        // An empty dry run only tests the caller's rights and the cluster version.
        HasTooManyRewrites = _terms.Rewrite.Length > 0 && _earlierSteps is []
            && !(_terms.IsDryRun && _batch.Events is []) && !records.HasRoomForRewrite();
        if (HasTooManyRewrites)
        {
            return Outcome.Malformed;
        }

        // Another call of the rewrite has got further.
        if (_batch.Events is [var first, ..] && _earlierSteps.Exists(step => step.LastPosition >= first.Position))
        {
            RejectedPosition = first.Position;
            return Outcome.EventChanged;
        }

        foreach (RepairedEvent change in _batch.Events)
        {
            RejectedPosition = change.Position;
            if (CheckEvent(change) is not Outcome.Done and var rejection)
            {
                return rejection;
            }
        }

        foreach (RepairedStream stream in _streams.Values)
        {
            RejectedPosition = stream.Position;
            if (CheckSnapshots(stream) is not Outcome.Done and var rejection)
            {
                return rejection;
            }
        }

        RejectedPosition = 0;
        return Outcome.Done;
    }

    /// <summary>After <see cref="Check"/>: the result if a rule has seen one of the events; otherwise null.</summary>
    public StreamResult? CheckRules(RuleRecords rules)
    {
        StreamResult? rejection = null;
        foreach (RepairedStream stream in _streams.Values.Where(_ => !_terms.KeepsMeaning))
        {
            rejection ??= rules.CheckRepair(command.Journal.Span, stream.Name, stream.Position);
        }

        _ignoresRule = rejection is not null && _terms.IgnoresRules;
        return _ignoresRule ? null : rejection;
    }

    /// <summary>Applies a command that has passed <see cref="Check"/>.</summary>
    /// <param name="fence">A position that no event has, above every version of the streams; 0 for no fence.</param>
    /// <param name="user">The caller, for the record.</param>
    /// <param name="changed">Gets the events that concern projections.</param>
    public void Apply(long fence, string user, List<ChangedEvent> changed)
    {
        var output = new ArrayBufferWriter<byte>();
        foreach (RepairedEvent change in _batch.Events)
        {
            output.ResetWrittenCount();
            Rewrite(change, output, changed);
        }

        foreach ((long stream, long sequence) in _snapshots)
        {
            using var scope = new JoinScope();
            StreamKey key = _journal.With(stream).With(sequence);
            trees[StreamTree.Snapshots].TryGet(key.Span, out ReadOnlySpan<byte> stored);
            sweeper.DeleteSnapshot(_journal, counters, stream, sequence, SnapshotRecord.Read(ref stored));
        }

        foreach (RepairedStream stream in _streams.Values.Where(_ => fence != 0))
        {
            index.Write(_journal, stream.Record with { Position = fence, RepairedAt = fence }, stream.Name);
        }

        // A held event may now have other tags, another size, or the mark of a skip.
        foreach (RepairedStream stream in _streams.Values.Where(s => s.Sequence <= s.Record.DeletedThrough))
        {
            sweeper.Add(_journal, stream.Record.Number, from: stream.Sequence);
        }

        RepairedStream first = _streams.Values.FirstOrDefault() ?? new([], default, 0, 0);
        var entry = new RepairEntry
        {
            Time = _terms.Time,
            Kind = _terms.Kind,
            Reason = _terms.Reason,
            Operator = _terms.Operator,
            Rewrite = _terms.Rewrite,
            RewriteThrough = _terms.RewriteThrough,
            User = user,
            StreamNumber = first.Record.Number,
            Sequence = first.Sequence,
            Position = first.Position,
            LastPosition = _batch.Events.LastOrDefault()?.Position ?? 0,
            Events = _batch.Events.Count,
            DeletedSnapshots = _snapshots.Count,
            IgnoredRules = _ignoresRule,
            KeptSnapshots = records.KeepsRewrites && _terms.Rewrite.Length == 0 && trees.TryFirst(
                StreamTree.Snapshots, _journal.With(first.Record.Number), first.Sequence, out _, out _),
        };
        records.Add(entry, _earlierSteps, _terms.Finishes);
    }

    private static List<string> DecodeTags(ReadOnlySpan<byte> encoded)
    {
        List<string> tags = [];
        while (!encoded.IsEmpty)
        {
            tags.Add(Encoding.UTF8.GetString(EventCodec.ReadBytes(ref encoded)));
        }

        return tags;
    }

    private bool TryParse(ReadOnlySpan<byte> content)
    {
        try
        {
            _batch = RepairBatch.Parser.ParseFrom(content);
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }

        long before = 0;
        foreach (RepairedEvent change in _batch.Events)
        {
            if (change.Position <= before || !EventCodec.AreValidTags(change.Tags.Span))
            {
                return false;
            }

            before = change.Position;
        }

        return _batch.Events.Count <= EventRepairRules.MaxEventsPerStep
            && (_batch.Events.Count > 0 || _terms.Rewrite.Length > 0);
    }

    private Outcome CheckEvent(RepairedEvent change)
    {
        using var scope = new JoinScope();
        StreamKey key = _journal.With(change.Position);
        if (!trees[StreamTree.Events].TryGet(key.Span, out ReadOnlySpan<byte> stored))
        {
            return Outcome.EventMissing;
        }

        reads.Count(stored.Length);
        long number = (long)Varint.Read(ref stored);
        var found = new EventCodec(ref stored);
        if (!_streams.TryGetValue(number, out RepairedStream? stream))
        {
            if (StreamRecord.Find(trees[StreamTree.Streams], _journal, number, out var name).Number == 0)
            {
                return Outcome.EventMissing;
            }

            stream = new RepairedStream(
                [.. name], index.Find(command.Journal, counters, name), found.Sequence, change.Position);
            _streams.Add(number, stream);
        }

        if (found.Sequence <= stream.Record.DeletedThrough && !TakesDeletedEvents)
        {
            return Outcome.EventMissing;
        }

        string hash = EventRepairRules.HashOf(
            change.Position, SkipMark.IsSet(stored), DecodeTags(found.Tags), found.Data);
        return hash == change.Hash ? Outcome.Done : Outcome.EventChanged;
    }

    private Outcome CheckSnapshots(RepairedStream stream)
    {
        if (_terms.KeepsMeaning || _terms.Snapshots == (int)RepairSnapshots.Keep)
        {
            return Outcome.Done;
        }

        StreamKey prefix = _journal.With(stream.Record.Number);
        using Cursor cursor = trees[StreamTree.Snapshots].OpenCursor();
        int before = _snapshots.Count;
        long remaining = 0;
        for (bool found = cursor.SeekFloor(prefix.With(long.MaxValue).Span);
            found && prefix.TryReadNext(cursor.Key, out long sequence);
            found = cursor.Previous())
        {
            if (sequence < stream.Sequence)
            {
                remaining = sequence;
                break;
            }

            if (_terms.Snapshots != (int)RepairSnapshots.Delete)
            {
                return Outcome.SnapshotsNeedChoice;
            }

            if (_snapshots.Count == MaxDeletedSnapshots)
            {
                return Outcome.TooManySnapshots;
            }

            _snapshots.Add((stream.Record.Number, sequence));
        }

        // A recovery then needs every event after the newest snapshot that remains.
        bool lacksEvents = _snapshots.Count > before && stream.Record.DeletedThrough > remaining;
        return lacksEvents ? Outcome.EarlierEventsDeleted : Outcome.Done;
    }

    private void Rewrite(RepairedEvent change, ArrayBufferWriter<byte> output, List<ChangedEvent> changed)
    {
        using var scope = new JoinScope();
        StreamKey key = _journal.With(change.Position);
        trees[StreamTree.Events].TryGet(key.Span, out ReadOnlySpan<byte> stored);
        long stream = (long)Varint.Read(ref stored);
        var old = new EventCodec(ref stored);
        var kind = (RepairKind)_terms.Kind;
        bool replaces = kind == RepairKind.Replace;
        bool setsTags = replaces && change.HasTags;
        bool changesMeaning = replaces && !_terms.KeepsMeaning && !change.Data.Span.SequenceEqual(old.Data);
        List<string>? newTags = setsTags ? DecodeTags(change.Tags.Span) : null;
        if (ChangedEvent.Of(
            change.Position, kind, SkipMark.IsSet(stored), changesMeaning, DecodeTags(old.Tags), newTags)
            is { } concerning)
        {
            changed.Add(concerning);
        }

        EventCodec.Write(output, old.Sequence);
        EventCodec.Write(output, old.Timestamp);
        EventCodec.Write(output, setsTags ? change.Tags.Span : old.Tags);
        EventCodec.Write(output, replaces ? change.Data.Span : old.Data);
        counters.EventBytes += output.WrittenCount - old.Encoded.Length;
        if (replaces ? SkipMark.IsSet(stored) : kind == RepairKind.Skip)
        {
            output.Write(SkipMark.AfterEvent);
        }

        if (setsTags)
        {
            ReplaceTags(change.Position, old.Tags.ToArray(), change.Tags.Span);
        }

        trees.Put(StreamTree.Events, key.Span, [stream], output.WrittenSpan, isRepair: true);
    }

    private void ReplaceTags(long position, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        while (!before.IsEmpty)
        {
            long tag = StreamLayout.HashOfTag(EventCodec.ReadBytes(ref before));
            trees.Delete(StreamTree.Tags, _journal.With(tag).With(position).Span);
        }

        while (!after.IsEmpty)
        {
            long tag = StreamLayout.HashOfTag(EventCodec.ReadBytes(ref after));
            trees.Put(StreamTree.Tags, _journal.With(tag).With(position).Span, []);
        }
    }

    /// <summary>A stream, with the sequence number and the position of its first changed event.</summary>
    private sealed record RepairedStream(byte[] Name, StreamRecord Record, long Sequence, long Position);
}
