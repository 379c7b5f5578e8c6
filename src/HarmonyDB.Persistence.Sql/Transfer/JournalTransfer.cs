using System.Diagnostics;
using HarmonyDB.Client;
using LinqToDB;
using LinqToDB.Async;
using static HarmonyDB.Persistence.Sql.MoveOutput;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Moves the events and sequence numbers of one journal. An event's position is its ordering.</summary>
internal sealed class JournalTransfer : Transfer
{
    /// <summary>The name after <c>--skip</c> with which a run purges the ids that the tables no longer have.</summary>
    public const string ErasedIds = "erased-ids";

    private const int WritesAtOnce = 256;

    // How long an insert into a running journal may take, from getting its ordering to its commit.
    private static readonly TimeSpan CommitTime = TimeSpan.FromSeconds(5);

    private readonly JournalTables _tables;
    private readonly MoveContext _context;
    private readonly JournalReader _reader;
    private readonly JournalExport _export;
    private readonly Dictionary<string, long> _lastNewNumbers = [];
    private readonly List<string> _erased = [];
    private Dictionary<string, StreamInfo> _stored = [];
    private DeletedEvents? _deleted;
    private JournalFigures _figures;
    private long _position;
    private long _countedThrough;
    private long _surveyedAt;
    private long _newEvents;
    private long _newestTimestamp;

    public JournalTransfer(JournalTables tables, string journalName, MoveContext context)
        : base(tables, tables.Open(mapping => JournalExport.MapOffsets(mapping, tables, journalName)))
    {
        _tables = tables;
        _context = context;
        _reader = new JournalReader(tables, Connection, context.Serializers, context.Token)
        {
            ChecksTags = !context.IsBack,
        };
        _export = new JournalExport(tables, Connection, context);
    }

    /// <summary>The numbers of the tables' ids, as of the survey.</summary>
    public Dictionary<string, IdNumbers> Numbers { get; private set; } = [];

    /// <inheritdoc/>
    public override IReadOnlyCollection<string> Ids => Numbers.Keys;

    /// <summary>Whether the orderings may have a gap that is too large for the plugin, as of the survey.</summary>
    public bool HasLargeGap => _figures.LastOrdering > _figures.Events + JournalExport.MaxCheckedGap;

    private CancellationToken Token => _context.Token;

    /// <inheritdoc/>
    public override async Task SurveyAsync()
    {
        Numbers = await _reader.NumbersAsync().ConfigureAwait(false);
        _surveyedAt = Stopwatch.GetTimestamp();
        _figures = JournalFigures.Sum(Numbers.Values.Select(id => id.Figures));
    }

    /// <inheritdoc/>
    public override Task CheckIdsAsync(IEnumerable<string> others) =>
        _reader.Spellings.RequireNoOtherAsync(others.Except(Numbers.Keys));

    /// <summary>Says what the application will find different from before.</summary>
    /// <param name="snapshotOf">The number of an id's newest snapshot.</param>
    public async Task NoteChangesAsync(Func<string, long> snapshotOf)
    {
        var notes = new JournalNotes(_tables, new JournalQueries(Connection), _reader, _context);
        await notes.NameFilteredAsync(_countedThrough > 0 ? _lastNewNumbers.Keys : null, snapshotOf)
            .ConfigureAwait(false);
        if (!_context.IsBack)
        {
            notes.NameEmptied(Numbers.Values);
            await notes.NameIgnoredMetadataAsync(Numbers).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> HasChangedAsync() =>
        await _reader.FiguresAsync().ConfigureAwait(false) != _figures;

    /// <inheritdoc/>
    public override async Task<bool> HasRowsAsync()
    {
        var queries = new JournalQueries(Connection);
        return await queries.Rows.AnyAsync(Token).ConfigureAwait(false)
            || (_tables.HasTagTable && await queries.TagRows.AnyAsync(Token).ConfigureAwait(false))
            || (_tables.HasMetadata && await queries.MetadataRows.AnyAsync(Token).ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public override async Task<string> CheckAsync(PluginStore? store)
    {
        if (!_context.IsLastRun && SqlDatabase.Is(Connection, ProviderName.SQLite)
            && _tables.Shape?[_tables.Columns.Ordering] is { IsAutoIncrement: not true })
        {
            throw new MoveException(
                $"{_tables.Name} has no AUTOINCREMENT, so new events can get the orderings of deleted ones, and a "
                + "later run could not continue this one. Stop the application, and move in one run with --last-run. "
                + "Before that, --dry-run --last-run checks the tables.");
        }

        if (await _reader.IgnoresCaseAsync(Numbers.Keys).ConfigureAwait(false))
        {
            _context.Output.Line(
                $"Note: {_tables.Name} ignores the case of persistence ids, and HarmonyDB does not. The application "
                + "must spell each id and tag as it is stored.");
        }

        _position = store is null ? 0 : await CheckTargetAsync(store).ConfigureAwait(false);
        long bytes = 0;
        await foreach (List<SqlEvent> page in NewEventsAsync(_position).ConfigureAwait(false))
        {
            foreach (SqlEvent next in page)
            {
                CheckOrder(next, _lastNewNumbers.GetValueOrDefault(next.Id));
                _lastNewNumbers[next.Id] = next.SequenceNumber;
                bytes += next.Payload.Bytes.Length;
                _newestTimestamp = Math.Max(_newestTimestamp, next.Timestamp);
            }

            _newEvents += page.Count;
            _context.Output.Progress("Checking", _newEvents, _figures.Events);
        }

        string events = Count(_newEvents, _position > 0 ? "new event" : "event");
        return $"{events}, {Size(bytes)}, {Count(Numbers.Count, "persistence id")}";
    }

    /// <inheritdoc/>
    public override async Task<Comparison> MoveInAsync(PluginStore store)
    {
        _countedThrough =
            _context.IsLastRun ? await MoveMark.ComparedThroughAsync(store, Token).ConfigureAwait(false) : 0;
        await Parallel.ForEachAsync(
            _erased, StoreCalls.InParallel(WritesAtOnce, Token), (id, token) => new(store.PurgeAsync(id, token)))
            .ConfigureAwait(false);
        await WaitForCommitsAsync().ConfigureAwait(false);
        var importer = new EventImporter(store, (await store.StatisticsAsync(Token).ConfigureAwait(false)).Position);
        bool compress = store.Serializer.Compresses;
        long copied = 0;
        await foreach (List<SqlEvent> page in NewEventsAsync(importer.Position).ConfigureAwait(false))
        {
            IEnumerable<StoredEvent> events = page.Select(e =>
                new StoredEvent(e.Id, e.Ordering, e.SequenceNumber, e.Timestamp, e.Tags, e.Payload.Encode(compress)));
            await importer.StoreAsync(events, Token).ConfigureAwait(false);
            copied += page.Count;
            _context.Output.Progress("Copying", copied, _newEvents);
        }

        await importer.ReserveOffsetsAsync(Token).ConfigureAwait(false);
        await CopyNumbersAsync(store).ConfigureAwait(false);
        if (_deleted is { Exist: true } && !await HasChangedAsync().ConfigureAwait(false))
        {
            await _deleted.SkipAsync().ConfigureAwait(false);
        }

        return await CompareAsync(store, keepsOffsets: true).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task<Comparison> CompareAsync(PluginStore store) => CompareAsync(store, _context.IsAfterSwitch);

    /// <inheritdoc/>
    protected override Task PrepareBackAsync(PluginStore store) => _export.CreateOffsetsAsync();

    /// <inheritdoc/>
    protected override Task FillAsync(PluginStore store) => _export.FillAsync(store);

    private Task<Comparison> CompareAsync(PluginStore store, bool keepsOffsets) =>
        new JournalComparison(_reader, store, _context, _figures, _tables.Plugin)
        {
            KeepsOffsets = keepsOffsets,
            CountedThrough = _countedThrough,
        }.RunAsync(Numbers);

    private IAsyncEnumerable<List<SqlEvent>> NewEventsAsync(long position) =>
        _reader.PagesAsync(position > 0 ? position : long.MinValue, _figures.LastOrdering, Token);

    private void CheckOrder(SqlEvent next, long lastNumber)
    {
        if (next.Ordering is < 1 or > EventImporter.MaxPosition)
        {
            throw new MoveException(
                $"In {_tables.Name}, {next} has the ordering {next.Ordering}. Give it one from 1 to 2^62.");
        }

        if (next.SequenceNumber <= lastNumber)
        {
            throw new MoveException(
                $"In {_tables.Name}, {next} (ordering {next.Ordering}) comes after number {lastNumber}. Remove rows "
                + "that exist twice, and give the events of an id orderings in the order of their numbers.");
        }

        if (next.SequenceNumber <= _stored.GetValueOrDefault(next.Id)?.HighestSequenceNumber)
        {
            throw TargetIsUsed($"another {next}");
        }
    }

    // Whatever else has written to the target would be lost. Returns the target's position.
    private async Task<long> CheckTargetAsync(PluginStore store)
    {
        // The application's own events lie beyond the reserved positions.
        long position = (await store.StatisticsAsync(Token).ConfigureAwait(false)).Position;
        bool hasOnlyCopies = position - _figures.LastOrdering < EventImporter.MinReservedPositions / 2;

        // An application that still runs has moved on since the survey, but an earlier run cannot have.
        _stored = await store.StreamsAsync(Token).ConfigureAwait(false);
        foreach (StreamInfo stream in _stored.Values)
        {
            if (hasOnlyCopies && stream.HighestSequenceNumber > 0 && !Numbers.ContainsKey(stream.Name))
            {
                _erased.Add(stream.Name);
                continue;
            }

            IdNumbers own = Numbers.GetValueOrDefault(stream.Name) ?? IdNumbers.None(stream.Name);
            if (stream.HighestSequenceNumber > own.Highest)
            {
                throw TargetIsUsed($"event {stream.HighestSequenceNumber} of '{stream.Name}'");
            }

            if (stream.DeletedThrough > own.DeletedThrough)
            {
                throw TargetIsUsed($"a delete of '{stream.Name}' through event {stream.DeletedThrough}");
            }
        }

        if (await store.PagesAsync(new EventQuery { Last = 1 }, Token).FirstOrDefaultAsync(Token).ConfigureAwait(false)
            is [var last] && await HasOtherEventAsync(last).ConfigureAwait(false))
        {
            throw TargetIsUsed($"event {last.SequenceNumber} of '{last.Stream}'");
        }

        if (_erased is [var unknown, ..] && !await IsEarlierCopyAsync(store, position).ConfigureAwait(false))
        {
            throw TargetIsUsed($"'{unknown}'");
        }

        if (_erased is [var erased, ..] && !_context.Skipped.Contains(ErasedIds))
        {
            throw new MoveException(
                $"HarmonyDB has '{erased}', which was erased from {_tables.Name} since an earlier run. To purge such "
                + $"ids ({_erased.Count}) here too, add --skip {ErasedIds}");
        }

        _deleted = new DeletedEvents(_reader, store, _context);
        await _deleted.FindAsync(Numbers.Values.Where(id => _stored.ContainsKey(id.Id))).ConfigureAwait(false);
        return position;
    }

    private MoveException TargetIsUsed(string what) => new(
        $"HarmonyDB has {what}, which is not from {_tables.Name}. If the application already uses HarmonyDB, the "
        + "move is over. If that id was erased in SQL, run 'harmony journal purge' for it, and this again. Otherwise "
        + $"move into a new --data-dir, or into another journal with --journal {_tables.Plugin.Identifier}=NAME");

    // A purge needs proof that the target came from these tables: it has their oldest event, at that ordering.
    private async Task<bool> IsEarlierCopyAsync(PluginStore store, long position)
    {
        if (await _reader.PagesAsync(long.MinValue, position, Token).FirstOrDefaultAsync(Token).ConfigureAwait(false)
            is not [var oldest, ..])
        {
            return false;
        }

        StoredEvent? copy = await store.FirstAsync(oldest.Id, oldest.Ordering - 1, Token).ConfigureAwait(false);
        return copy?.Position == oldest.Ordering && JournalComparison.DifferenceOf(oldest, copy, _context) is null;
    }

    // Whether the tables have another event under the same number. The application may delete it at any moment.
    private async Task<bool> HasOtherEventAsync(StoredEvent stored)
    {
        List<SqlEvent>? same = await _reader.PagesAsync(stored.Position - 1, stored.Position, Token)
            .FirstOrDefaultAsync(Token).ConfigureAwait(false);
        if (same is [var original])
        {
            return JournalComparison.DifferenceOf(original, stored, _context) is not null;
        }

        return await new JournalQueries(Connection).Rows.AnyAsync(
            row => row.PersistenceId == stored.Stream && row.SequenceNumber == stored.SequenceNumber && !row.Deleted,
            Token).ConfigureAwait(false);
    }

    // A row with a lower ordering may still commit, and could not be stored behind the later ones.
    private Task WaitForCommitsAsync()
    {
        TimeSpan sinceSurvey = Stopwatch.GetElapsedTime(_surveyedAt);
        TimeSpan sinceWrite = TimeSpan.FromTicks(DateTime.UtcNow.Ticks - Math.Max(0, _newestTimestamp));
        TimeSpan rest = CommitTime - (sinceSurvey > sinceWrite ? sinceSurvey : sinceWrite);
        bool hasGaps = _figures.Rows < _figures.LastOrdering && _newEvents < _figures.LastOrdering - _position;
        return hasGaps && rest > TimeSpan.Zero ? Task.Delay(rest, Token) : Task.CompletedTask;
    }

    private async Task CopyNumbersAsync(PluginStore store)
    {
        Dictionary<string, StreamInfo> streams = await store.StreamsAsync(Token).ConfigureAwait(false);
        long done = 0;
        await Parallel.ForEachAsync(Numbers.Values, StoreCalls.InParallel(WritesAtOnce, Token), async (own, token) =>
        {
            StreamInfo stored = streams.GetValueOrDefault(own.Id) ?? new(own.Id, 0, 0);
            _context.Output.Progress("Copying deletes", Interlocked.Increment(ref done), Numbers.Count);

            // Its newer events are left to the next run.
            if (own.LastLive > stored.HighestSequenceNumber)
            {
                return;
            }

            if (own.Highest > stored.HighestSequenceNumber)
            {
                await store.RaiseAsync(own.Id, own.Highest, token).ConfigureAwait(false);
            }

            if (own.DeletedThrough > stored.DeletedThrough)
            {
                await store.CallAsync(
                        StoreCalls.Operation, own.Id, s => s.DeleteAsync(own.Id, own.DeletedThrough, token), token)
                    .ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
    }
}
