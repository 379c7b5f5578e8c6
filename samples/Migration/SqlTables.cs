using Akka.Persistence.Sql.Config;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Reads the plugin's tables without the plugin. It never writes.</summary>
internal sealed class SqlTables(string postgres, SqlLayout layout) : IAsyncDisposable
{
    private readonly NpgsqlDataSource _database = NpgsqlDataSource.Create($"Command Timeout=0;{postgres}");

    public SqlLayout Layout { get; private set; } = layout;

    /// <summary>The tables with payloads, each with the keys of its serializer's id and its bytes.</summary>
    public (SqlTable Table, string Serializer, string Bytes)[] WithPayloads => Layout.Snapshots is { } snapshots
        ? [(Layout.Journal, "identifier", "message"), (snapshots, "serializerId", "snapshot")]
        : [(Layout.Journal, "identifier", "message")];

    /// <summary>The query of <see cref="StreamsAsync"/>.</summary>
    public string Streams => $"SELECT id, max(nr) FROM ({string.Join(" UNION ALL ", Numbers)}) n(id, nr) GROUP BY 1";

    private IEnumerable<string> Numbers => new[] { Layout.Journal, Layout.Metadata }.OfType<SqlTable>()
        .Select(table => $"SELECT {table.Columns("persistence-id sequence-number")} FROM {table}")
        .Concat(Layout.Snapshots is { } s ? [$"SELECT {s["persistence-id"]}, 0 FROM {s}"] : []);

    /// <summary>Makes the layout follow the tables and columns that exist, whichever settings wrote them.</summary>
    public async Task SurveyAsync()
    {
        SqlTable journal = await IfExistsAsync(Layout.Journal) ?? throw new InvalidOperationException(
            $"There is no table {Layout.Journal}. Check Database and Search Path. If the application sets "
            + "table-mapping, schema-name or table-name, pass its settings with --config FILE.");
        (SqlTable? tags, SqlTable? metadata) = (await IfExistsAsync(Layout.Tags), await IfExistsAsync(Layout.Metadata));
        bool hasCsv = await TypeAsync(journal, "tags") is not null;
        Layout = Layout with
        {
            Tags = tags,
            Metadata = metadata,
            KeepsMetadata = metadata is not null,
            Snapshots = await IfExistsAsync(Layout.Snapshots),
            HasCsv = hasCsv,
            HasWriter = await TypeAsync(journal, "writer-uuid") is not null,
            TagMode = hasCsv && (tags is null || !await HasAsync($"TABLE {tags}")) ? TagMode.Csv : TagMode.TagTable,
        };
    }

    /// <summary>Each persistence id with its highest sequence number, also if all its events are deleted.</summary>
    public IAsyncEnumerable<(string Id, long Highest)> StreamsAsync() =>
        RowsAsync(Streams).Select(row => (row.GetString(0), row.GetInt64(1)));

    /// <summary>A text that changes when the application writes or deletes.</summary>
    public async Task<string> FingerprintAsync() => string.Concat(await WithPayloads.ToAsyncEnumerable()
        .SelectMany(each => TextsAsync($"SELECT concat(count(*), ' ', sum(xmin::text::bigint)) FROM {each.Table}"))
        .ToListAsync());

    /// <summary>A column's type; null if the table has no such column.</summary>
    public ValueTask<string?> TypeAsync(SqlTable table, string key) => TextsAsync(
        "SELECT atttypid::regtype::text FROM pg_attribute "
        + "WHERE attrelid = to_regclass($1) AND attname = (parse_ident($2))[1]",
        $"{table}",
        table[key]).FirstOrDefaultAsync();

    public ValueTask<bool> HasAsync(string rows, params object[] values) =>
        RowsAsync($"SELECT WHERE EXISTS ({rows})", values).AnyAsync();

    public IAsyncEnumerable<string> TextsAsync(string sql, params object[] values) =>
        RowsAsync(sql, values).Select(row => $"{row[0]}");

    /// <summary>Gives the same reader for each row.</summary>
    public async IAsyncEnumerable<NpgsqlDataReader> RowsAsync(string sql, params object[] values)
    {
        await using NpgsqlCommand command = _database.CreateCommand(sql);
        Array.ForEach(values, value => command.Parameters.AddWithValue(value));
        await using NpgsqlDataReader rows = await command.ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            yield return rows;
        }
    }

    public ValueTask DisposeAsync() => _database.DisposeAsync();

    private async Task<SqlTable?> IfExistsAsync(SqlTable? table) =>
        table is not null && await HasAsync("SELECT WHERE to_regclass($1) IS NOT NULL", $"{table}") ? table : null;
}
