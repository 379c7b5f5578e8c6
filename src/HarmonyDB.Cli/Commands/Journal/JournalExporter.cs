using System.Buffers;
using System.Text.Json;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>
/// Writes a journal as JSON Lines: its events up to a position, then its streams with their snapshots.
/// </summary>
internal sealed class JournalExporter(IEventStreams streams, JournalStatistics start, Stream output)
{
    private const int StreamsAtOnce = 32;
    private const int FlushBytes = 64 << 10;

    private readonly ArrayBufferWriter<byte> _lines = new();
    private long _events;
    private long _streams;
    private long _snapshots;

    /// <summary>Whether events were appended during the export. They are not in it.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>Writes everything.</summary>
    /// <returns>The last record, which has the totals.</returns>
    public async Task<JournalRecord> RunAsync(Action<TransferProgress> report, CancellationToken cancellationToken)
    {
        Write(new() { Type = RecordType.Journal, Format = JournalRecord.CurrentFormat, Position = start.Position });
        await foreach (IReadOnlyList<StoredEvent> page in streams.ReadAsync(
            new() { Through = start.Position }, cancellationToken))
        {
            foreach (StoredEvent e in page)
            {
                Write(e.Data, new()
                {
                    Type = RecordType.Event,
                    Stream = e.Stream,
                    Position = e.Position,
                    SequenceNumber = e.SequenceNumber,
                    Timestamp = e.Timestamp,
                    Tags = e.Tags.Count > 0 ? e.Tags : null,
                });
            }

            _events += page.Count;
            report(new TransferProgress(_events, _events));
        }

        await foreach (StreamInfo[] chunk in streams.ListAsync(follow: false, cancellationToken).Chunk(StreamsAtOnce))
        {
            JournalStatistics now = await streams.StatisticsAsync(cancellationToken);
            HasChanged |= now.Position != start.Position;
            foreach ((StreamInfo stream, List<SnapshotInfo> snapshots) in
                await Task.WhenAll(chunk.Select(stream => DescribeAsync(stream, now.Snapshots > 0, cancellationToken))))
            {
                await WriteAsync(stream, snapshots, cancellationToken);
            }

            report(new TransferProgress(_events + _streams + _snapshots, _events + _streams + _snapshots));
        }

        var end =
            new JournalRecord { Type = RecordType.End, Events = _events, Streams = _streams, Snapshots = _snapshots };
        Write(end);
        output.Write(_lines.WrittenSpan);
        return end;
    }

    private async Task<(StreamInfo, List<SnapshotInfo>)> DescribeAsync(
        StreamInfo stream, bool hasSnapshots, CancellationToken cancellationToken)
    {
        // The highest number must not cover events that came too late for the export: it would hide their loss.
        if (HasChanged && await streams.ReadAsync(new() { Stream = stream.Name, Last = 1 }, cancellationToken)
            .AnyAsync(page => page[^1].Position > start.Position, cancellationToken))
        {
            stream = stream with { HighestSequenceNumber = stream.DeletedThrough };
        }

        return (stream, hasSnapshots
            ? await streams.ListSnapshotsAsync(stream.Name, new(), cancellationToken).ToListAsync(cancellationToken)
            : []);
    }

    private async Task WriteAsync(StreamInfo stream, List<SnapshotInfo> snapshots, CancellationToken cancellationToken)
    {
        _streams++;
        Write(new()
        {
            Type = RecordType.Stream,
            Stream = stream.Name,
            HighestSequenceNumber = stream.HighestSequenceNumber,
            DeletedThrough = stream.DeletedThrough,
        });
        foreach (long number in snapshots.Select(snapshot => snapshot.SequenceNumber))
        {
            // If it was deleted meanwhile, a newer one has usually taken its place.
            StreamSnapshot? s = await LoadAsync(new() { MinSequenceNumber = number, MaxSequenceNumber = number })
                ?? (number == snapshots[0].SequenceNumber
                    ? await LoadAsync(new() { MinSequenceNumber = number })
                    : null);
            if (s is not null)
            {
                _snapshots++;
                Write(s.Data, new()
                {
                    Type = RecordType.Snapshot,
                    Stream = stream.Name,
                    SequenceNumber = s.SequenceNumber,
                    Timestamp = s.Timestamp,
                });
            }
        }

        Task<StreamSnapshot?> LoadAsync(SnapshotCriteria criteria) =>
            streams.LoadSnapshotAsync(stream.Name, criteria, cancellationToken);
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
