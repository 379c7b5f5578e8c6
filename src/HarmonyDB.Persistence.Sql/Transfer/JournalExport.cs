using Akka.Persistence.Sql.Journal.Types;
using HarmonyDB.Client;
using LinqToDB;
using LinqToDB.Async;
using LinqToDB.Data;
using LinqToDB.Mapping;

namespace HarmonyDB.Persistence.Sql;

/// <summary>
/// Fills the empty tables of a journal. The database gives the events new orderings: HarmonyDB's positions can jump by
/// 2^40, and the SQL read journal checks each number of a gap.
/// </summary>
internal sealed class JournalExport(JournalTables tables, DataConnection connection, MoveContext context)
{
    private readonly JournalQueries _queries = new(connection);
    private readonly Dictionary<string, long> _lastNumbers = [];
    private long _lastOrdering = long.MinValue;
    private long _lostManifests;
    private string? _splitTag;

    /// <summary>The table that translates a journal's saved offsets.</summary>
    public static string OffsetsOf(string journalName) =>
        journalName is "" ? "harmony_offsets" : $"harmony_offsets_{journalName}";

    public static void MapOffsets(FluentMappingBuilder mapping, JournalTables tables, string journalName) =>
        (tables.Name with { Name = OffsetsOf(journalName) }).Map<OffsetRow>(mapping)
            .Property(row => row.Position).HasColumnName("harmony_offset").IsPrimaryKey()
            .Property(row => row.Ordering).HasColumnName("ordering");

    /// <summary>Inserts rows in their order. Parameters keep every character of a text.</summary>
    public static Task InsertAsync<T>(ITable<T> table, IEnumerable<T> rows, CancellationToken token)
        where T : notnull => table.BulkCopyAsync(
            new BulkCopyOptions { BulkCopyType = BulkCopyType.MultipleRows, UseParameters = true }, rows, token);

    public Task CreateOffsetsAsync() => connection.CreateTableAsync<OffsetRow>(
        tableOptions: TableOptions.CreateIfNotExists, token: context.Token);

    public async Task FillAsync(PluginStore store)
    {
        CancellationToken token = context.Token;
        long total = (await store.StatisticsAsync(token).ConfigureAwait(false)).Events;
        long done = 0;
        await connection.GetTable<OffsetRow>().DeleteAsync(token).ConfigureAwait(false);
        await foreach (IReadOnlyList<StoredEvent> page in store.PagesAsync(new(), token).ConfigureAwait(false))
        {
            await InsertEventsAsync(page, token).ConfigureAwait(false);
            done += page.Count;
            context.Output.Progress("Copying", done, total);
        }

        // Where the newest event was deleted, skipped or rejected, a row that is marked as deleted keeps its number.
        IEnumerable<JournalRow> marks =
            from stream in (await store.StreamsAsync(token).ConfigureAwait(false)).Values
            where stream.HighestSequenceNumber > _lastNumbers.GetValueOrDefault(stream.Name)
            select new JournalRow
            {
                Deleted = true,
                PersistenceId = stream.Name,
                SequenceNumber = stream.HighestSequenceNumber,
                Identifier = 0,
                WriterUuid = "",
            };
        await InsertAsync(_queries.Rows, marks, token).ConfigureAwait(false);
        if (_lostManifests > 0)
        {
            context.Output.Line(
                $"Not copied: {MoveOutput.Count(_lostManifests, "manifest")} of event adapters, which have no column "
                + "in SQL.");
        }

        if (_splitTag is not null)
        {
            context.Output.Line($"Note: the plugin's queries report a tag with ';', such as '{_splitTag}', as two.");
        }
    }

    private async Task InsertEventsAsync(IReadOnlyList<StoredEvent> events, CancellationToken token)
    {
        await InsertAsync(_queries.Rows, events.Select(RowOf), token).ConfigureAwait(false);

        // The comparison shows whether the database has numbered them in this order.
        long after = _lastOrdering;
        List<long> orderings = await _queries.Rows.Where(row => row.Ordering > after).OrderBy(row => row.Ordering)
            .Select(row => row.Ordering).ToListAsync(token).ConfigureAwait(false);
        if (orderings.Count != events.Count)
        {
            throw new MoveException($"Something else writes to {tables.Name}. Stop it, and empty the tables.");
        }

        _lastOrdering = orderings[^1];
        IEnumerable<OffsetRow> offsets = events.Zip(
            orderings, (stored, ordering) => new OffsetRow { Position = stored.Position, Ordering = ordering });
        await InsertAsync(connection.GetTable<OffsetRow>(), offsets, token).ConfigureAwait(false);
        if (tables.HasTagTable)
        {
            IEnumerable<JournalTagRow> tags =
                from pair in events.Zip(orderings)
                from tag in pair.First.Tags.Distinct()
                select new JournalTagRow
                {
                    OrderingId = pair.Second,
                    TagValue = tag,
                    PersistenceId = pair.First.Stream,
                    SequenceNumber = pair.First.SequenceNumber,
                };
            await InsertAsync(_queries.TagRows, tags, token).ConfigureAwait(false);
        }
    }

    private JournalRow RowOf(StoredEvent stored)
    {
        var payload = StoredPayload.Decode(stored.Data);
        _lastNumbers[stored.Stream] = stored.SequenceNumber;
        _splitTag ??= stored.Tags.FirstOrDefault(tag => tag.Contains(';', StringComparison.Ordinal));
        if (payload.Manifest is not "" && payload.Manifest != payload.SerializerManifest)
        {
            _lostManifests++;
        }

        return new JournalRow
        {
            PersistenceId = stored.Stream,
            SequenceNumber = stored.SequenceNumber,
            Timestamp = stored.Timestamp,
            Message = payload.Bytes.ToArray(),
            Identifier = payload.SerializerId,
            Manifest = payload.SerializerManifest,
            WriterUuid = payload.WriterGuid,
            Tags = tables.HasTagColumn ? Join(stored.Tags) : "",
        };
    }

    private string Join(IReadOnlyList<string> tags)
    {
        string separator = tables.Settings.PluginConfig.TagSeparator;
        if (tags.FirstOrDefault(tag => tag.Contains(separator, StringComparison.Ordinal)) is { } split)
        {
            throw new MoveException(
                $"The tag '{split}' contains the tag-separator. Choose another in {tables.Plugin.Path}.");
        }

        return tags is [] ? "" : separator + string.Join(separator, tags) + separator;
    }

    private sealed class OffsetRow
    {
        public long Position { get; set; }

        public long Ordering { get; set; }
    }
}
