using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Json;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>
/// Writes a journal as JSON Lines: its rules, its events up to a position, its streams with their snapshots, and its
/// repairs.
/// </summary>
internal sealed class JournalExporter(IEventStreams streams, JournalStatistics start, Stream output)
{
    private const int StreamsPerCheck = 512;
    private const int LastEventsAtOnce = 32;
    private const int FlushBytes = 64 << 10;

    private readonly ArrayBufferWriter<byte> _lines = new();
    private long _events;
    private long _streams;
    private long _snapshots;

    /// <summary>The streams to write. Default: all.</summary>
    public SelectedStreams Selected { get; init; } = new(streams, []);

    /// <summary>Whether those got events during the export. They are not in it.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>Whether the journal was repaired during the export, which may lack that.</summary>
    public bool WasRepaired { get; private set; }

    /// <summary>Writes everything.</summary>
    /// <returns>The last record, which has the totals.</returns>
    public async Task<JournalRecord> RunAsync(Action<TransferProgress> report, CancellationToken cancellationToken)
    {
        // Without repairs it has the format of earlier releases. That must omit an event that is skipped meanwhile.
        List<RepairRecord> repairs = await RepairsAsync(0, cancellationToken).ToListAsync(cancellationToken);
        List<JournalRuleStatus> rules =
        [
            .. (await streams.Own().ListRulesAsync(cancellationToken))
                .Where(rule => RuleLayout.IsEnforced(rule.State) && Selected.ContainsAny(rule.StreamPrefix)),
        ];
        int format = (repairs is [] ? JournalRecord.PlainFormat : JournalRecord.RepairedFormat)
            + (rules is [] ? 0 : JournalRecord.FormatOfRules);
        Write(new() { Type = RecordType.Journal, Format = format, Position = start.Position });
        rules.ForEach(rule => Write(new() { Type = RecordType.Rule, Rule = ExportedRule.Of(rule) }));

        // Projections whose checkpoints are copied too still need the held events. An import deletes them again.
        EventQuery events = new() { Through = start.Position, IncludeSkipped = repairs is not [], IncludeHeld = true };
        await foreach (IReadOnlyList<StoredEvent> page in Selected.ReadAsync(events, cancellationToken))
        {
            foreach (StoredEvent e in page)
            {
                Write(e.Data, JournalRecord.Of(e));
            }

            _events += page.Count;
            report(new TransferProgress(_events, _events));
        }

        await foreach ((StreamInfo stream, StreamSnapshot? snapshot) in await LoadAsync(cancellationToken))
        {
            if (snapshot is null)
            {
                WriteStream(stream);
            }
            else
            {
                WriteSnapshot(stream, snapshot);
            }

            report(new TransferProgress(_events + _streams + _snapshots, _events + _streams + _snapshots));
        }

        // A rewrite's record names only its first stream. Without it, the rewrite would run again on the copy.
        foreach (RepairRecord repair in repairs.Where(r => r.Rewrite.Length > 0 || Selected.Contains(r.Stream)))
        {
            RepairRecord shown = Selected.Contains(repair.Stream) ? repair : repair with { Stream = "" };
            Write(new() { Type = RecordType.Repair, Repair = ExportedRepair.Of(shown) });
        }

        WasRepaired =
            await RepairsAsync(repairs.LastOrDefault()?.Number ?? 0, cancellationToken).AnyAsync(cancellationToken);
        var end =
            new JournalRecord { Type = RecordType.End, Events = _events, Streams = _streams, Snapshots = _snapshots };
        Write(end);
        output.Write(_lines.WrittenSpan);
        return end;
    }

    private IAsyncEnumerable<RepairRecord> RepairsAsync(long after, CancellationToken cancellationToken) =>
        streams.Own().ListRepairsAsync(after, cancellationToken);

    private async Task<IAsyncEnumerable<(StreamInfo, StreamSnapshot?)>> LoadAsync(CancellationToken cancellationToken)
    {
        IAsyncEnumerable<StreamInfo> listed = ListAsync(cancellationToken);
        return (await streams.StatisticsAsync(cancellationToken)).Snapshots > 0
            ? new SnapshotLoader(streams).LoadAsync(listed, cancellationToken)
            : listed.Select(stream => (stream, (StreamSnapshot?)null));
    }

    private async IAsyncEnumerable<StreamInfo> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (StreamInfo[] chunk in Selected.ListAsync(cancellationToken).Chunk(StreamsPerCheck))
        {
            bool hasMoved = (await streams.StatisticsAsync(cancellationToken)).Position != start.Position;
            HasChanged |= hasMoved && Selected.IsAll;
            foreach (StreamInfo[] some in chunk.Chunk(LastEventsAtOnce))
            {
                foreach (StreamInfo stream in hasMoved
                    ? await Task.WhenAll(some.Select(stream => WithoutLateEventsAsync(stream, cancellationToken)))
                    : some)
                {
                    yield return stream;
                }
            }
        }
    }

    // The highest number must not cover events that came too late for the export: it would hide their loss.
    private async Task<StreamInfo> WithoutLateEventsAsync(StreamInfo stream, CancellationToken cancellationToken)
    {
        if (!await streams.ReadAsync(new() { Stream = stream.Name, Last = 1, IncludeSkipped = true }, cancellationToken)
            .AnyAsync(page => page[^1].Position > start.Position, cancellationToken))
        {
            return stream;
        }

        HasChanged = true;
        return stream with { HighestSequenceNumber = stream.DeletedThrough };
    }

    private void WriteStream(StreamInfo stream)
    {
        _streams++;
        Write(new()
        {
            Type = RecordType.Stream,
            Stream = stream.Name,
            HighestSequenceNumber = stream.HighestSequenceNumber,
            DeletedThrough = stream.DeletedThrough,
        });
    }

    private void WriteSnapshot(StreamInfo stream, StreamSnapshot snapshot)
    {
        _snapshots++;
        Write(snapshot.Data, new()
        {
            Type = RecordType.Snapshot,
            Stream = stream.Name,
            SequenceNumber = snapshot.SequenceNumber,
            Timestamp = snapshot.Timestamp,
        });
    }

    private void Write(ReadOnlyMemory<byte> content, JournalRecord record)
    {
        content = EventContent.Plain(content);
        record = record with { Size = content.Length > JournalRecord.MaxDataBytes ? content.Length : null };
        do
        {
            int length = Math.Min(content.Length, JournalRecord.MaxDataBytes);
            Write(record with { Data = content[..length] });
            content = content[length..];
            record = new JournalRecord { Type = RecordType.Data };
        }
        while (!content.IsEmpty);
    }

    private void Write(JournalRecord record)
    {
        using (var json = new Utf8JsonWriter(_lines))
        {
            JsonSerializer.Serialize(json, record, JournalJson.Default.JournalRecord);
        }

        _lines.Write("\n"u8);
        if (_lines.WrittenCount >= FlushBytes)
        {
            output.Write(_lines.WrittenSpan);
            _lines.ResetWrittenCount();
        }
    }
}
