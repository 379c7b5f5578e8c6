using Akka.Actor;
using HarmonyDB.Benchmarks.Journal;
using Npgsql;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>A process of the benchmark <c>links</c>: an application on PostgreSQL, and its operations.</summary>
internal sealed class PostgresNode(NpgsqlDataSource database, IActorRef writer)
{
    public const string Verb = "links-postgres";

    public static async Task<int> RunAsync(string connectionString)
    {
        await using var database =
            NpgsqlDataSource.Create($"{connectionString};Max Auto Prepare=16;No Reset On Close=true");
        using ActorSystem system = SqlJournal.StartSystem(connectionString, "TagTable");
        var node = new PostgresNode(database, system.ActorOf(Ledger.PropsOf("writer")));
        await node.ExecuteAsync("CREATE TABLE numbers (key text PRIMARY KEY, value bigint)");
        await CallerProcess.ServeAsync(node.CallAsync, node.QueryAsync);
        return 0;
    }

    private Task CallAsync(string operation) => operation switch
    {
        "persist" => writer.Ask<long>(Ledger.Command.Persist),
        "update" or "hot-key" => ExecuteAsync(
            "INSERT INTO numbers VALUES ($1, 1) ON CONFLICT (key) DO UPDATE SET value = numbers.value + 1", operation),
        _ => throw new FormatException($"'{operation}' is no operation."),
    };

    private async Task<double> QueryAsync(string key) =>
        await ExecuteAsync("SELECT value FROM numbers WHERE key = $1", key);

    private async Task<long> ExecuteAsync(string sql, params string[] parameters)
    {
        await using NpgsqlCommand command = database.CreateCommand(sql);
        Array.ForEach(parameters, parameter => command.Parameters.AddWithValue(parameter));
        return await command.ExecuteScalarAsync() is long value ? value : 0;
    }
}
