using System.Data.Common;
using HarmonyDB.Testing;
using LinqToDB;
using Microsoft.Data.Sqlite;
using MySqlConnector;
using Npgsql;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>An empty database of a provider of Akka.Persistence.Sql.</summary>
public sealed record SqlPlace(string Provider, string ConnectionString, Func<DbConnection> Connect)
{
    /// <summary>Runs statements, and returns the first value of their result.</summary>
    public async Task<object?> RunAsync(string sql)
    {
        await using DbConnection connection = Connect();
        await connection.OpenAsync();
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return await command.ExecuteScalarAsync();
    }
}

/// <summary>Real SQL servers for the tests of a class. Each starts when a test first asks for it.</summary>
public sealed class SqlServers : IDisposable
{
    public const string Password = "s3cret-of-the-test";

    private readonly TemporaryFolder _files = new();
    private readonly Lazy<PostgresServer> _postgres = new(() => new PostgresServer(Path.GetTempPath()));
    private readonly Lazy<MariaDbServer> _mariaDb = new(() => new MariaDbServer());

    public SqlPlace Sqlite()
    {
        string text = $"Data Source={_files.File($"{NewName()}.db")};Pooling=False";
        return new SqlPlace(ProviderName.SQLiteMS, text, () => new SqliteConnection(text));
    }

    public async Task<SqlPlace> PostgresAsync()
    {
        Skip.If(PostgresServer.Programs is null, "PostgreSQL is not installed.");
        string name = NewName();
        await At("postgres").RunAsync($"CREATE DATABASE {name}");
        return At(name);

        SqlPlace At(string database)
        {
            string text = $"{_postgres.Value.ConnectionString};Database={database};Password={Password}";
            return new SqlPlace(ProviderName.PostgreSQL15, text, () => new NpgsqlConnection(text));
        }
    }

    public async Task<SqlPlace> MariaDbAsync()
    {
        Skip.IfNot(MariaDbServer.IsInstalled, "MariaDB is not installed.");
        string name = NewName();
        await Poll.UntilAsync("MariaDB accepts connections", async () =>
        {
            try
            {
                await At("").RunAsync($"CREATE DATABASE {name}");
                return true;
            }
            catch (MySqlException e) when (e.ErrorCode == MySqlErrorCode.UnableToConnectToHost)
            {
                return false;
            }
        });
        return At(name);

        SqlPlace At(string database)
        {
            string text = $"{_mariaDb.Value.ConnectionString};Database={database}";
            return new SqlPlace(ProviderName.MariaDB10MySqlConnector, text, () => new MySqlConnection(text));
        }
    }

    public void Dispose()
    {
        if (_postgres.IsValueCreated)
        {
            _postgres.Value.Dispose();
        }

        if (_mariaDb.IsValueCreated)
        {
            _mariaDb.Value.Dispose();
        }

        _files.Dispose();
    }

    private static string NewName() => $"db{Guid.NewGuid():N}";
}
