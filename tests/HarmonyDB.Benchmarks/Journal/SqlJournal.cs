using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>
/// Akka.Persistence.Sql on a new PostgreSQL. Its actors all run in this process, which gives it the largest batches.
/// </summary>
internal sealed class SqlJournal : IAsyncDisposable
{
    private readonly PostgresServer _server;
    private readonly List<ActorSystem> _systems = [];

    /// <summary>Starts the server with a number of synchronous standbys.</summary>
    public SqlJournal(string parent, Network network, int standbys)
    {
        _server = new PostgresServer(parent, network.Tls, standbys);
        Hosts = [Start("TagTable")];
    }

    /// <summary>With the plugin's default settings.</summary>
    public LoadHost[] Hosts { get; }

    /// <summary>With tags in a column of the event's row, which is cheaper to write than their own table.</summary>
    public LoadHost[] CsvHosts => field ??= [Start("Csv")];

    /// <summary>Reads the option <c>--peer</c>.</summary>
    public static bool IsWanted(Arguments arguments) => arguments.Text("--peer", "postgres") switch
    {
        "postgres" => true,
        "none" => false,
        var other => throw new FormatException($"'--peer {other}': postgres or none."),
    };

    /// <summary>The bytes of the database's tables and indexes.</summary>
    public long StoredBytes()
    {
        using var database = Npgsql.NpgsqlDataSource.Create(_server.ConnectionString);
        return (long)database.CreateCommand("select pg_database_size(current_database())").ExecuteScalar()!;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
        _server.Dispose();
    }

    /// <summary>Starts a system with the plugin. Each tag mode has its own schema, since their tables differ.</summary>
    public static ActorSystem StartSystem(string connectionString, string tagMode)
    {
        string connection = $$"""
            connection-string = {{HoconPath.Quote($"{connectionString};Maximum Pool Size=40")}}
            provider-name = PostgreSQL
            auto-initialize = true
            default.schema-name = {{tagMode.ToLowerInvariant()}}
            """;
        using (var database = Npgsql.NpgsqlDataSource.Create(connectionString))
        {
            database.CreateCommand($"create schema {tagMode}").ExecuteNonQuery();
        }

        Config config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = ERROR, stdout-loglevel = ERROR }
            akka.persistence {
              journal.plugin = "akka.persistence.journal.sql"
              journal.sql {
                {{connection}}
                tag-write-mode = {{tagMode}}
              }
              snapshot-store.plugin = "akka.persistence.snapshot-store.sql"
              snapshot-store.sql {
                {{connection}}
              }
            }
            """);
        return ActorSystem.Create("sql", config.WithFallback(SqlPersistence.DefaultConfiguration));
    }

    private LoadHost Start(string tagMode)
    {
        _systems.Add(StartSystem(_server.ConnectionString, tagMode));
        return new ActorLoads(_systems[^1]).RunAsync;
    }
}
