using System.Data.Common;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>One caller's connection to a peer, with its prepared statements.</summary>
/// <remarks>
/// Statements are in PostgreSQL's dialect, with the parameters <c>@a</c>, <c>@b</c> and so on. They are cached by
/// reference, so their text must be a constant. Several statements in one text are atomic, and take one round trip.
/// </remarks>
internal abstract class SqlSession(DbConnection connection) : IAsyncDisposable
{
    /// <summary>The rows of a transaction in a bulk insert, as in <c>LoadAsync</c>.</summary>
    protected const int InsertBatch = 1000;

    private readonly Dictionary<string, DbCommand> _prepared = new(ReferenceEqualityComparer.Instance);

    /// <summary>Runs a query, and returns the digest of its rows in their order.</summary>
    public ValueTask<long> ReadAsync(string sql, Func<DbDataReader, long> row, params ReadOnlySpan<object> values) =>
        DigestAsync(Bind(sql, values), row);

    /// <summary>Runs a write, and returns the digest of the rows that it returns.</summary>
    public ValueTask<long> WriteAsync(string sql, Func<DbDataReader, long> row, params ReadOnlySpan<object> values) =>
        DigestWriteAsync(Bind(sql, values), row);

    /// <summary>Runs a write that returns no row, or an integer.</summary>
    public ValueTask<long> WriteAsync(string sql, params ReadOnlySpan<object> values) =>
        WriteAsync(sql, Digest.NumberRow, values);

    /// <summary>Runs a write, and counts the rows that it returns.</summary>
    public async ValueTask<long> WriteAndCountAsync(string sql, string[] keys)
    {
        long count = 0;
        await WriteAsync(sql, _ => ++count, [keys]);
        return count;
    }

    /// <summary>Runs statements once, without preparing them.</summary>
    public async Task ExecuteAsync(string sql)
    {
        await using DbCommand command = Create(sql);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Selects a text, where the dialects have no common one.</summary>
    public abstract string Choose(string sqlite, string postgres);

    /// <summary>Runs single statements in one transaction.</summary>
    public abstract ValueTask<long> TransactAsync(Func<ValueTask<long>> body);

    /// <summary>Inserts rows with all of a table's columns, in transactions of up to 1,000. Returns how many.</summary>
    public abstract Task<long> InsertAsync(string table, IEnumerable<object[]> rows, string onConflict = "");

    /// <summary>Updates the statistics, and writes out what a fill has left in the log.</summary>
    public abstract Task SettleAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (DbCommand command in _prepared.Values)
        {
            await command.DisposeAsync();
        }

        await connection.DisposeAsync();
    }

    protected static async ValueTask<long> DigestAsync(DbCommand command, Func<DbDataReader, long> row)
    {
        long digest = 0;
        await using DbDataReader reader = await command.ExecuteReaderAsync();
        do
        {
            while (await reader.ReadAsync())
            {
                digest = digest.Then(row(reader));
            }
        }
        while (await reader.NextResultAsync());

        return digest;
    }

    protected virtual ValueTask<long> DigestWriteAsync(DbCommand command, Func<DbDataReader, long> row) =>
        DigestAsync(command, row);

    protected virtual string Translate(string sql) => sql;

    protected virtual object ToParameter(object value) => value;

    protected DbCommand Bind(string sql, params ReadOnlySpan<object> values)
    {
        if (_prepared.TryGetValue(sql, out DbCommand? command))
        {
            for (int index = 0; index < values.Length; index++)
            {
                command.Parameters[index].Value = ToParameter(values[index]);
            }

            return command;
        }

        _prepared[sql] = command = Create(sql);
        foreach (object value in values)
        {
            DbParameter parameter = command.CreateParameter();
            parameter.ParameterName = ParameterName(command.Parameters.Count);
            parameter.Value = ToParameter(value);
            command.Parameters.Add(parameter);
        }

        command.Prepare();
        return command;
    }

    /// <summary>The parameters for a number of columns, as a list in SQL.</summary>
    protected static string ParameterList(int count) =>
        string.Join(", ", Enumerable.Range(0, count).Select(ParameterName));

    private static string ParameterName(int index) => $"@{(char)('a' + index)}";

    private DbCommand Create(string sql)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = Translate(sql);
        return command;
    }
}
