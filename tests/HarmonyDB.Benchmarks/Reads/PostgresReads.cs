using System.Text.Json;
using Npgsql;

namespace HarmonyDB.Benchmarks.Reads;

/// <summary>Reads with a prepared <c>SELECT</c> by primary key. Each read borrows a connection from a pool.</summary>
internal sealed class PostgresReads(string connectionString, string settings, bool blocks = false)
    : OrderedReadLoad, IDisposable
{
    private readonly NpgsqlDataSource _source =
        NpgsqlDataSource.Create($"{connectionString};Max Auto Prepare=16;No Reset On Close=true;{settings}");

    public void Dispose() => _source.Dispose();

    public override string ToString() => $"PostgreSQL with {settings}";

    // The collation compares bytes, and the server returns text without converting it, unlike jsonb.
    protected override async Task FillAsync()
    {
        await ExecuteAsync("""CREATE TABLE customers (id text COLLATE "C" PRIMARY KEY, body text)""");
        await ExecuteAsync(
            "INSERT INTO customers SELECT * FROM unnest($1, $2)",
            [.. Customers.Select(customer => customer.Id)],
            [.. Customers.Select(customer => JsonSerializer.Serialize(customer))]);
        await ExecuteAsync("VACUUM (FREEZE, ANALYZE) customers");
    }

    protected override async ValueTask<Customer?> ReadAsync(string id)
    {
        await using NpgsqlCommand command = _source.CreateCommand("SELECT body FROM customers WHERE id = $1");
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = id });
        await using NpgsqlDataReader reader = blocks ? command.ExecuteReader() : await command.ExecuteReaderAsync();
        return await reader.ReadAsync() ? JsonSerializer.Deserialize<Customer>(reader.GetFieldValue<byte[]>(0)) : null;
    }

    protected override Task ReadPageAsync(string from, Action<string, Customer> take) =>
        QueryAsync($"SELECT id, body FROM customers WHERE id >= $1 ORDER BY id LIMIT {PageEntries}", from, take);

    protected override Task ScanAsync(Action<string, Customer> take) =>
        QueryAsync("SELECT id, body FROM customers WHERE id >= $1 ORDER BY id", "", take);

    private async Task QueryAsync(string sql, string from, Action<string, Customer> take)
    {
        await using NpgsqlCommand command = _source.CreateCommand(sql);
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = from });
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        while (await reader.ReadAsync())
        {
            take(reader.GetString(0), JsonSerializer.Deserialize<Customer>(reader.GetFieldValue<byte[]>(1))!);
        }
    }

    private async Task ExecuteAsync(string sql, params string[][] columns)
    {
        await using NpgsqlCommand command = _source.CreateCommand(sql);
        Array.ForEach(columns, column => command.Parameters.AddWithValue(column));
        await command.ExecuteNonQueryAsync();
    }
}
