using System.Text.Json;
using HarmonyDB.Testing;
using Npgsql;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>A load on PostgreSQL, with prepared statements that each commit on their own.</summary>
internal abstract class PostgresLoad(PostgresServer server, int connections) : Load, IDisposable
{
    private readonly NpgsqlDataSource _source = NpgsqlDataSource.Create(
        $"{server.ConnectionString};Maximum Pool Size={connections};Max Auto Prepare=16;No Reset On Close=true");

    /// <summary>The name of a table that no other load uses.</summary>
    protected string Table => $"{GetType().Name}{connections}";

    public void Dispose() => _source.Dispose();

    public override string ToString() => $"PostgreSQL with {connections} connections";

    /// <summary>Runs a statement, and returns its first row; null if it has none.</summary>
    protected async Task<object[]?> RunAsync(string sql, params object[] values)
    {
        await using NpgsqlCommand command = _source.CreateCommand(sql);
        Array.ForEach(values, value => command.Parameters.Add(new NpgsqlParameter { Value = value }));
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        if (!await reader.ReadAsync())
        {
            return null;
        }

        object[] row = new object[reader.FieldCount];
        reader.GetValues(row);
        return row;
    }
}

/// <summary>As <see cref="HarmonyUpdates"/>. A version column needs fewer round trips than a row lock.</summary>
internal sealed class PostgresUpdates(PostgresServer server, int connections) : PostgresLoad(server, connections)
{
    protected override async Task PrepareAsync()
    {
        await RunAsync(
            $"CREATE TABLE IF NOT EXISTS {Table} (id int PRIMARY KEY, owner int, version bigint, body text)");
        await RunAsync($"CREATE INDEX IF NOT EXISTS {Table}_owner ON {Table} (owner)");
        await RunAsync(
            $"INSERT INTO {Table} SELECT generate_series(0, {Entries - 1}), 0, 0, $1 ON CONFLICT DO NOTHING",
            JsonSerializer.Serialize(new Account(0, 0, Text)));
        await RunAsync($"VACUUM ANALYZE {Table}");
    }

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        var random = new Random();
        string select = $"SELECT body FROM {Table} WHERE id = $1";
        string update = $"UPDATE {Table} SET owner = $2, version = $3, body = $4 "
            + "WHERE id = $1 AND version = $3 - 1 RETURNING id";
        while (true)
        {
            int id = random.Next(Entries);
            Account next;
            do
            {
                next = JsonSerializer.Deserialize<Account>((string)(await RunAsync(select, id))![0])!.Updated(random);
            }
            while (await RunAsync(update, id, next.Owner, next.Updates, JsonSerializer.Serialize(next)) is null);
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        (await RunAsync($"SELECT sum(version)::bigint FROM {Table}"))![0].Equals(operations);
}

/// <summary>As <see cref="HarmonyJobs"/>: a claim moves the due time, and is committed.</summary>
internal sealed class PostgresJobs(PostgresServer server, int connections) : PostgresLoad(server, connections)
{
    // The table starts without dead rows, as after a vacuum.
    protected override async Task PrepareAsync()
    {
        await RunAsync(
            $"CREATE TABLE IF NOT EXISTS {Table} (id bigserial PRIMARY KEY, due timestamptz, attempts int, body text)");
        await RunAsync($"CREATE INDEX IF NOT EXISTS {Table}_due ON {Table} (due)");
        await RunAsync($"TRUNCATE {Table}");
    }

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        string enqueue = $"INSERT INTO {Table} (due, attempts, body) VALUES (now(), 0, $1)";
        string claim = $"UPDATE {Table} SET due = now() + interval '1 minute', attempts = attempts + 1 WHERE id = "
            + $"(SELECT id FROM {Table} WHERE due <= now() ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED) "
            + "RETURNING id, attempts, body";
        string acknowledge = $"DELETE FROM {Table} WHERE id = $1 AND attempts = $2";
        while (true)
        {
            await RunAsync(enqueue, JsonSerializer.Serialize(Text));
            object[]? item;
            do
            {
                item = await RunAsync(claim);
            }
            while (item is null);
            _ = JsonSerializer.Deserialize<string>((string)item[2]);
            await RunAsync(acknowledge, item[0], item[1]);
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        await RunAsync($"SELECT id FROM {Table} LIMIT 1") is null;
}
