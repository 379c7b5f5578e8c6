using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Import.Journal;

/// <summary>
/// Stores an export in a journal that is empty or has a part of it. The journal's position is the only checkpoint:
/// events up to it are compared, and the others are stored. Every write is safe to repeat.
/// </summary>
internal sealed class JournalImporter(
    IOwnStreams streams, RuleImport rules, TimeProvider time, CancellationToken cancellationToken)
{
    private const int BatchBytes = 1 << 20;
    private const int BatchEvents = 2048;
    private const int WritesAtOnce = 64;

    private readonly RetryLoop _retry = new()
    {
        MaxAttempts = RetryPolicy.Default.MaxAttempts,
        Pause = (pause, token) => Task.Delay(pause, time, token),
    };

    private readonly List<StoredEvent> _batch = [];
    private readonly List<Task> _writes = [];
    private long _position;
    private long _bytes;

    /// <summary>The events that an earlier import had stored.</summary>
    public long Skipped { get; private set; }

    /// <summary>Imports the records of a <see cref="JournalFileReader"/>.</summary>
    /// <returns>The last record, which has the totals.</returns>
    /// <exception cref="CommandException">The journal has other events.</exception>
    public async Task<JournalRecord> RunAsync(IEnumerable<JournalRecord> file, Action<long> report)
    {
        using IEnumerator<JournalRecord> records = file.GetEnumerator();
        long count = 0;
        JournalRecord header = Next();
        if (header.HasRepairs)
        {
            // An empty dry run finds a missing role or an old cluster before anything is written.
            RepairStep probe = new(RepairKind.Replace, [], new("import") { IsDryRun = true }) { Rewrite = "import" };
            await RepairReport.WithRoleAdviceAsync(RetryAsync(() => streams.RepairAsync(probe, cancellationToken)));
        }

        JournalRecord record = Next();
        for (; record is { Type: RecordType.Rule, Rule: { } rule }; record = Next())
        {
            rules.Add(rule);
        }

        await RetryAsync(rules.CheckAsync);
        long end = header.Position!.Value;
        _position = (await streams.StatisticsAsync(cancellationToken)).Position;
        if (_position > end)
        {
            throw OtherEvents(_position);
        }

        await using (IAsyncEnumerator<StoredEvent> stored = streams.ReadAsync(
            new() { Through = _position, IncludeSkipped = true }, cancellationToken)
            .SelectMany(page => page).GetAsyncEnumerator(cancellationToken))
        {
            bool hasStored = await stored.MoveNextAsync();
            for (; record.Type == RecordType.Event && record.Position <= _position; record = Next(), Skipped++)
            {
                if (hasStored && IsSame(stored.Current, ToEvent(record)))
                {
                    hasStored = await stored.MoveNextAsync();
                }
                else if (record.SequenceNumber > (await streams.GetAsync(record.Stream!, cancellationToken))
                    .DeletedThrough)
                {
                    throw OtherEvents(record.Position!.Value);
                }
            }

            if (hasStored)
            {
                throw OtherEvents(stored.Current.Position);
            }
        }

        for (; record.Type == RecordType.Event; record = Next())
        {
            if (_batch.Count == BatchEvents || (_batch.Count > 0 && _bytes + record.Data!.Value.Length > BatchBytes))
            {
                await StoreBatchAsync(_batch[^1].Position);
            }

            _batch.Add(ToEvent(record));
            _bytes += record.Data!.Value.Length + record.Stream!.Length + (record.Tags?.Sum(tag => tag.Length) ?? 0);
        }

        await StoreBatchAsync(end);
        for (; record.Type is RecordType.Stream or RecordType.Snapshot; record = Next())
        {
            _writes.Add(StoreAsync(record));
            _bytes += record.Data?.Length ?? 0;
            if (_writes.Count == WritesAtOnce || _bytes >= BatchBytes)
            {
                await Task.WhenAll(_writes);
                _writes.Clear();
                _bytes = 0;
            }
        }

        await Task.WhenAll(_writes);

        // One at a time, since a record is stored only if its number is the highest so far.
        for (; record.Repair?.ToRecord() is { } repair && record.Type == RecordType.Repair; record = Next())
        {
            await _retry.IdempotentAsync(() => streams.ImportRepairAsync(repair, cancellationToken), cancellationToken);
        }

        // Last, since they would refuse the events.
        await RetryAsync(rules.StoreAsync);
        return record;

        JournalRecord Next()
        {
            report(count++);
            records.MoveNext();
            return records.Current;
        }
    }

    private static StoredEvent ToEvent(JournalRecord r) =>
        new(r.Stream!, r.Position!.Value, r.SequenceNumber!.Value, r.Timestamp ?? 0, r.Tags ?? [], r.Data!.Value)
        {
            IsSkipped = r.Skipped == true,
        };

    private static bool IsSame(StoredEvent a, StoredEvent b) =>
        (a.Stream, a.Position, a.SequenceNumber, a.Timestamp) == (b.Stream, b.Position, b.SequenceNumber, b.Timestamp)
        && a.IsSkipped == b.IsSkipped
        && a.Tags.SequenceEqual(b.Tags)
        && EventContent.Plain(a.Data).Span.SequenceEqual(EventContent.Plain(b.Data).Span);

    private static CommandException OtherEvents(long position) => new(
        ExitCode.Failed,
        $"the journal has other events than the file, at offset {position}",
        "import into an empty journal (--journal NAME) that nothing else writes to");

    private async Task StoreBatchAsync(long through)
    {
        if (through > _position)
        {
            var request = new EventImport(_position, _batch) { LastPosition = through };
            int attempts = 0;
            EventImportResult result = await RetryAsync(() =>
            {
                attempts++;
                return streams.ImportAsync(request, cancellationToken);
            });

            // An attempt whose outcome was unknown may have stored it.
            if (!result.Succeeded && !(attempts > 1 && result.Position == through))
            {
                throw result.Position != _position
                    ? OtherEvents(result.Position)
                    : new CommandException(
                        ExitCode.Failed,
                        $"an event at the offsets {_position + 1} to {through} repeats a sequence number of its id",
                        "check the file's events at these offsets, and that the journal was empty");
            }
        }

        _position = through;
        _bytes = 0;
        _batch.Clear();
    }

    private Task<bool> StoreAsync(JournalRecord record) => RetryAsync(async () =>
    {
        string name = record.Stream!;
        if (record.Type == RecordType.Snapshot)
        {
            var snapshot = new StreamSnapshot(record.SequenceNumber!.Value, record.Timestamp ?? 0, record.Data!.Value);
            await streams.SaveSnapshotAsync(name, snapshot, cancellationToken);
            return true;
        }

        // An empty append raises the highest number. It is a conflict, and changes nothing, if that is there already.
        if (record.HighestSequenceNumber is > 0 and long highest)
        {
            var request = new AppendRequest(name, []) { FirstSequenceNumber = highest, LastSequenceNumber = highest };
            await streams.AppendAsync(request, cancellationToken);
        }

        if (record.DeletedThrough is > 0 and long deleted)
        {
            await streams.DeleteAsync(name, deleted, cancellationToken);
        }

        return true;
    });

    private Task<T> RetryAsync<T>(Func<Task<T>> call) => _retry.IdempotentAsync(call, cancellationToken);
}
