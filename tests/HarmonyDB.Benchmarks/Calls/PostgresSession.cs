using Npgsql;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>A connection to PostgreSQL.</summary>
internal sealed class PostgresSession : SqlSession
{
    private readonly NpgsqlConnection _connection;

    private PostgresSession(NpgsqlConnection connection)
        : base(connection) => _connection = connection;

    /// <summary>Connects to a schema, and creates it if it is missing.</summary>
    public static async Task<SqlSession> OpenAsync(string server, string schema)
    {
        var connection = new NpgsqlConnection($"{server};Pooling=false;Command Timeout=0;Search Path={schema}");
        await connection.OpenAsync();
        var session = new PostgresSession(connection);
        await session.ExecuteAsync($"CREATE SCHEMA IF NOT EXISTS {schema}");
        return session;
    }

    public override string Choose(string sqlite, string postgres) => postgres;

    public override async ValueTask<long> TransactAsync(Func<ValueTask<long>> body)
    {
        await using NpgsqlTransaction transaction = await _connection.BeginTransactionAsync();
        long digest = await body();
        await transaction.CommitAsync();
        return digest;
    }

    // A batch is one statement with an array for each column. It is encoded while the one before it commits.
    public override async Task<long> InsertAsync(string table, IEnumerable<object[]> rows, string onConflict = "")
    {
        long count = 0;
        Task<int> previous = Task.FromResult(0);
        foreach (object[][] batch in rows.Chunk(InsertBatch))
        {
            object[] columns = [.. batch[0].Select((_, column) => ColumnOf(batch, column))];
            string sql = string.Intern(
                $"INSERT INTO {table} SELECT * FROM unnest({ParameterList(columns.Length)}) {onConflict}");
            count += await previous;
            previous = Bind(sql, columns).ExecuteNonQueryAsync();
        }

        return count + await previous;
    }

    public override async Task SettleAsync()
    {
        await ExecuteAsync("VACUUM ANALYZE");
        await ExecuteAsync("CHECKPOINT");
    }

    private static Array ColumnOf(object[][] batch, int column)
    {
        var values = Array.CreateInstance(batch[0][column].GetType(), batch.Length);
        for (int row = 0; row < batch.Length; row++)
        {
            values.SetValue(batch[row][column], row);
        }

        return values;
    }
}
