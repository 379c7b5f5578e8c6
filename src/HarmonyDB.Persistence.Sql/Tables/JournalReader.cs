using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Journal.Types;
using LinqToDB.Async;
using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>An event of a SQL journal, before any event adapter.</summary>
internal readonly record struct SqlEvent(
    long Ordering, string Id, long SequenceNumber, long Timestamp, StoredPayload Payload, string[] Tags)
{
    public override string ToString() => $"event {SequenceNumber} of '{Id}'";
}

/// <summary>Reads a journal's tables on one connection, and refuses rows that would change their meaning.</summary>
internal sealed partial class JournalReader
{
    private const int FirstPageRows = 100;
    private const int MaxPageRows = 2_000;
    private const int PageBytes = 4 << 20;
    private const int RowOverheadBytes = 200;

    private readonly JournalTables _tables;
    private readonly JournalQueries _queries;
    private readonly RowSerializers _serializers;
    private readonly DataConnection _connection;
    private readonly HashSet<string> _listedIds = [];
    private readonly CancellationToken _cancellationToken;

    public JournalReader(
        JournalTables tables, DataConnection connection, RowSerializers serializers, CancellationToken token)
    {
        _tables = tables;
        _queries = new JournalQueries(connection);
        _serializers = serializers;
        _cancellationToken = token;
        _connection = connection;
        Spellings = new IdSpellings(tables.Name, _queries.Rows.Select(row => row.PersistenceId), token);
    }

    /// <summary>Matches text that begins and ends with the same separator, as the plugin writes tags.</summary>
    [GeneratedRegex(@"^(\W).+\1$", RegexOptions.Singleline)]
    public static partial Regex LooksLikeTags { get; }

    /// <summary>Whether it refuses tags that the plugin's queries return differently than they are stored.</summary>
    public bool ChecksTags { get; init; } = true;

    public IdSpellings Spellings { get; }

    public async Task<JournalFigures> FiguresAsync() =>
        JournalFigures.Sum(await OverAllRowsAsync(JournalQueries.Figures).ConfigureAwait(false));

    /// <summary>The numbers of all ids, also of those whose events are all deleted.</summary>
    public async Task<Dictionary<string, IdNumbers>> NumbersAsync()
    {
        Dictionary<string, IdNumbers> all =
            (await OverAllRowsAsync(JournalQueries.Numbers).ConfigureAwait(false)).ToDictionary(numbers => numbers.Id);
        _listedIds.UnionWith(all.Keys);
        if (!_tables.HasMetadata)
        {
            return all;
        }

        List<JournalMetaData> deleted =
            await _queries.MetadataRows.ToListAsync(_cancellationToken).ConfigureAwait(false);
        HashSet<string> deletedIds = [.. deleted.Select(row => row.PersistenceId)];
        await Spellings.RequireNoOtherAsync(deletedIds.Except(all.Keys)).ConfigureAwait(false);
        await new IdSpellings(_tables.Name, _queries.MetadataRows.Select(row => row.PersistenceId), _cancellationToken)
            .RequireDistinctAsync(deletedIds).ConfigureAwait(false);
        foreach (JournalMetaData row in deleted)
        {
            IdNumbers known = all.GetValueOrDefault(row.PersistenceId) ?? IdNumbers.None(row.PersistenceId);
            all[row.PersistenceId] = known with { Highest = Math.Max(known.Highest, row.SequenceNumber) };
        }

        return all;
    }

    /// <summary>Runs a query that groups rows by their id, or all in one.</summary>
    public async Task<List<T>> OverAllRowsAsync<T>(Func<IQueryable<JournalRow>, IQueryable<T>> query)
    {
        List<T> all = [];
        await foreach (IQueryable<JournalRow> part in _queries.PartsAsync(_cancellationToken).ConfigureAwait(false))
        {
            all.AddRange(await _connection
                .ReadAsync(() => query(part).ToListAsync(_cancellationToken), _cancellationToken)
                .ConfigureAwait(false));
        }

        return all;
    }

    /// <summary>The sequence numbers of an id's events that are not deleted.</summary>
    public Task<List<long>> LiveNumbersAsync(string id) => _connection.ReadAsync(
        () => _queries.Rows.Where(row => row.PersistenceId == id && !row.Deleted).Select(row => row.SequenceNumber)
            .ToListAsync(_cancellationToken),
        _cancellationToken);

    /// <summary>Whether the database finds an id under another spelling.</summary>
    public async Task<bool> IgnoresCaseAsync(IEnumerable<string> ids)
    {
        if (ids.FirstOrDefault(each => each.Any(char.IsAsciiLetter)) is not { } id)
        {
            return false;
        }

        string other = id.Any(char.IsAsciiLetterLower) ? id.ToUpperInvariant() : id.ToLowerInvariant();
        return await _queries.WithBothIds(id, other).AnyAsync(_cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// The events after one ordering and up to another, in pages of bounded size. The next page is read while the
    /// caller has one, so the caller must not use the connection meanwhile.
    /// </summary>
    public async IAsyncEnumerable<List<SqlEvent>> PagesAsync(
        long after, long through, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Task<List<SqlEvent>> next = ReadPageAsync(after, through, FirstPageRows);
        try
        {
            while (await next.ConfigureAwait(false) is [.., var last] page)
            {
                cancellationToken.ThrowIfCancellationRequested();
                long bytesPerRow = RowOverheadBytes + (page.Sum(e => (long)e.Payload.Bytes.Length) / page.Count);
                int rows = (int)Math.Clamp(PageBytes / bytesPerRow, 1, MaxPageRows);
                next = Task.Run(() => ReadPageAsync(last.Ordering, through, rows), CancellationToken.None);
                yield return page;
            }
        }
        finally
        {
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task<List<SqlEvent>> ReadPageAsync(long after, long through, int count) =>
        _connection.ReadAsync(() => ReadPageOnceAsync(after, through, count), _cancellationToken);

    private async Task<List<SqlEvent>> ReadPageOnceAsync(long after, long through, int count)
    {
        List<JournalRow> rows = new(count);
        long bytes = 0;
        await foreach (JournalRow row in SqlDatabase.ReadLarge(_connection, _queries.Page(after, through, count))
            .WithCancellation(_cancellationToken).ConfigureAwait(false))
        {
            rows.Add(row);
            bytes += row.Message?.Length ?? 0;

            // These rows are much larger than the ones before.
            if (bytes > 4 * PageBytes)
            {
                break;
            }
        }

        List<JournalTagRow> tagRows = _tables.HasTagTable && rows.Count > 0
            ? await _queries.Tags(rows[0].Ordering, rows[^1].Ordering).ToListAsync(_cancellationToken)
                .ConfigureAwait(false)
            : [];
        ILookup<long, string> tableTags = tagRows.ToLookup(tag => tag.OrderingId, tag => tag.TagValue);
        List<SqlEvent> events = new(rows.Count);
        foreach (JournalRow row in rows)
        {
            // The query of sequence numbers lists one spelling of each id. An unlisted id is new, or another spelling
            // of a listed one.
            if (_listedIds.Add(row.PersistenceId))
            {
                await Spellings.RequireNoOtherAsync([row.PersistenceId]).ConfigureAwait(false);
            }

            string[] tags = await TagsOfAsync(row, [.. tableTags[row.Ordering]]).ConfigureAwait(false);

            // The plugin gives event adapters the serializer's manifest.
            StoredPayload payload = _serializers.PayloadOf(_tables.Plugin, row.Identifier, row.Manifest, row.Message);
            payload = payload with { Manifest = row.Manifest ?? "", WriterGuid = row.WriterUuid ?? "" };
            events.Add(new SqlEvent(row.Ordering, row.PersistenceId, row.SequenceNumber, row.Timestamp, payload, tags));
        }

        return events;
    }

    private async ValueTask<string[]> TagsOfAsync(JournalRow row, string[] inTable)
    {
        string[] inColumn = SplitTags(row.Tags);
        if (ChecksTags && _tables.HasTagTable && _tables.Settings.PluginConfig.TagMode != TagMode.Csv)
        {
            if (Array.Exists(inTable, tag => tag.Contains(';', StringComparison.Ordinal)))
            {
                throw new MoveException(
                    $"A tag in {_tables.TagTable} contains ';'. With tag-read-mode = TagTable the plugin reads it as "
                    + "two. Rename it.");
            }

            // A delete removes an event's tags, and may have run since the row was read.
            if (inColumn is [_, ..] && inTable is []
                && await _queries.Page(row.Ordering - 1, row.Ordering, 1).AnyAsync(_cancellationToken)
                    .ConfigureAwait(false))
            {
                throw new MoveException(
                    $"Some events have their tags only in the column {_tables.Columns.Tags}, and not in the table "
                    + $"{_tables.TagTable}. Finish Akka.Persistence.Sql's migration to the tag table first, or set "
                    + "tag-write-mode = Csv for the move to take the tags of both.");
            }
        }

        // No query can ask for an empty tag, and HarmonyDB has none.
        bool hasAtMostOneValidTag = inTable is [] or [not ""];
        if (inColumn is [] && hasAtMostOneValidTag)
        {
            return inTable;
        }

        return [.. inColumn.Union(inTable).Where(tag => tag is not "")];
    }

    private string[] SplitTags(string? text)
    {
        string separator = _tables.Settings.PluginConfig.TagSeparator;
        if (string.IsNullOrEmpty(text))
        {
            return [];
        }

        // The plugin puts the separator before, between and after the tags. Its predecessor put it only between them.
        if (!text.StartsWith(separator, StringComparison.Ordinal)
            && (!_tables.Plugin.HasOwnSeparator || LooksLikeTags.IsMatch(text)))
        {
            throw new MoveException(
                $"The tags in {_tables.Name} have another tag-separator than '{separator}'. Set the one that wrote "
                + $"them, as in {_tables.Plugin.Path}.tag-separator = \",\"");
        }

        return text.Split(separator, StringSplitOptions.RemoveEmptyEntries);
    }
}
