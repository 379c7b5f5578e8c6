using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Hosting;
using Akka.Persistence.Sql.Query;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence.Sql;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A sharded application moves from each real SQL database to HarmonyDB, and back.</summary>
[Trait("Speed", "Slow")]
public sealed class ShardedMoveTests(SqlServers servers) : IClassFixture<SqlServers>, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly ShardedShop _shop = new();

    [SkippableFact]
    public async Task Postgres_WithSchemasAndTagTables_ToAnEmbeddedDatabase()
    {
        SqlPlace old = await servers.PostgresAsync();
        SqlPlace fresh = await servers.PostgresAsync();
        await Task.WhenAll(old.RunAsync("CREATE SCHEMA shards"), fresh.RunAsync("CREATE SCHEMA shards"));

        await MoveInAndBackAsync(old, fresh, connectionString: null, (akka, sql) => akka
            .WithSqlPersistence(sql.ConnectionString, sql.Provider, journalBuilder: ShardedShop.AddTagger)
            .WithSqlPersistence(
                sql.ConnectionString,
                sql.Provider,
                schemaName: "shards",
                pluginIdentifier: "sharding",
                isDefaultPlugin: false));
    }

    [Fact]
    public async Task Sqlite_WithTheOldLayoutAndTablesOfItsOwn_ToServersWithAnApplicationsLogin()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new() { Members = 1, ConnectedNodes = 1 });
        await cluster.StopAsync("a1");
        using ApplicationLogin login = await ApplicationLogin.AddAsync(cluster.ConnectionStringOf("a1"), "sharding");
        string connectionString = ApplicationLogin.For(cluster.ConnectionStringOf("a1"));

        await MoveInAndBackAsync(servers.Sqlite(), servers.Sqlite(), connectionString, (akka, sql) =>
            WithRenamedShardingTables(akka, sql).WithSqlPersistence(
                sql.ConnectionString,
                sql.Provider,
                journalBuilder: ShardedShop.AddTagger,
                databaseMapping: DatabaseMapping.Sqlite,
                tagStorageMode: TagMode.Csv,
                deleteCompatibilityMode: true));
    }

    [SkippableFact]
    public async Task MariaDb_WithDataOptionsAndBothTagModes_ToAnEmbeddedDatabase() =>
        await MoveInAndBackAsync(await servers.MariaDbAsync(), await servers.MariaDbAsync(), null, (akka, sql) =>
            WithRenamedShardingTables(akka, sql).WithSqlPersistence(
                LinqToDB.DataOptionsExtensions.UseConnectionString(new(), sql.Provider, sql.ConnectionString),
                journalBuilder: ShardedShop.AddTagger,
                tagStorageMode: TagMode.Both)
                .AddHocon("akka.persistence.query.journal.sql.tag-read-mode = TagTable", HoconAddMode.Prepend));

    public void Dispose() => _folder.Dispose();

    private static AkkaConfigurationBuilder WithRenamedShardingTables(AkkaConfigurationBuilder akka, SqlPlace sql)
    {
        var journal = new SqlJournalOptions(isDefaultPlugin: false, "sharding")
        {
            ConnectionString = sql.ConnectionString,
            ProviderName = sql.Provider,
            AutoInitialize = true,
            DatabaseOptions = JournalDatabaseOptions.Default,
        };
        journal.DatabaseOptions.JournalTable!.TableName = "ShardEvents";
        journal.DatabaseOptions.TagTable!.TableName = "ShardTags";
        journal.DatabaseOptions.MetadataTable!.TableName = "ShardNumbers";
        var snapshots = new SqlSnapshotOptions(isDefaultPlugin: false, "sharding")
        {
            ConnectionString = sql.ConnectionString,
            ProviderName = sql.Provider,
            AutoInitialize = true,
            DatabaseOptions = SnapshotDatabaseOptions.Default,
        };
        snapshots.DatabaseOptions.SnapshotTable!.TableName = "ShardStates";
        return akka.WithSqlPersistence(journal, snapshots);
    }

    private async Task MoveInAndBackAsync(
        SqlPlace old, SqlPlace fresh, string? connectionString, Action<AkkaConfigurationBuilder, SqlPlace> withSql)
    {
        // The runs on servers take new offsets on the way back.
        bool keepsOffsets = connectionString is null;
        string directory = _folder.File("data");
        ShardedShop.Bookmark? bookmark = null;
        await _shop.RunAsync(akka => withSql(akka, old), async system =>
        {
            await _shop.AddItemsAsync(system, carts: 4);
            await MoveAsync(old);

            // These delete events and replace snapshots that are copied already.
            await _shop.AddItemsAsync(system, carts: 2);
            bookmark = await _shop.QueryAsync<SqlReadJournal>(system, SqlReadJournal.Identifier, null);
            await _shop.AddItemsAsync(system, carts: 6);
        });
        string text = await MoveAsync(old);
        Assert.Contains(".WithHarmonyPersistence()", text, StringComparison.Ordinal);
        Assert.Contains("(pluginIdentifier: \"sharding\", isDefaultPlugin: false)", text, StringComparison.Ordinal);

        await _shop.RunAsync(WithHarmony, async system =>
        {
            await _shop.AddItemsAsync(system, carts: 2);
            bookmark = await _shop.QueryAsync<HarmonyReadJournal>(system, HarmonyReadJournal.Identifier, bookmark);
            await _shop.AddItemsAsync(system, carts: 7);
            if (connectionString is null)
            {
                directory = await RestoredCopyAsync(system);
            }
        });
        Assert.Contains("the move is over", await MoveAsync(old, exitCode: 3), StringComparison.Ordinal);
        Assert.Contains("are not empty", await MoveAsync(old, "back", exitCode: 3), StringComparison.Ordinal);
        string steps = await MoveAsync(fresh, keepsOffsets ? "back" : "back --new-offsets");

        Assert.InRange(bookmark!.Offset, 1L << 40, long.MaxValue);
        Assert.Equal(keepsOffsets, steps.Contains(NextSteps.PassesGaps, StringComparison.Ordinal));
        if (!keepsOffsets)
        {
            object? translated = await fresh.RunAsync(
                $"SELECT coalesce(max(ordering), 0) FROM harmony_offsets WHERE harmony_offset <= {bookmark.Offset}");
            bookmark = bookmark with { Offset = Convert.ToInt64(translated, CultureInfo.InvariantCulture) };
        }

        string queries = keepsOffsets ? NextSteps.PassesGaps : "";
        await _shop.RunAsync(akka => withSql(akka.AddHocon(queries, HoconAddMode.Prepend), fresh), async system =>
        {
            await _shop.AddItemsAsync(system, carts: 7);
            await _shop.FollowAsync(system);
            await _shop.QueryAsync<SqlReadJournal>(system, SqlReadJournal.Identifier, bookmark);
        });

        void WithDatabase(AkkaConfigurationBuilder akka) => akka.WithHarmonyDb(db =>
        {
            db.ConnectionString = connectionString;
            db.DataDirectory = connectionString is null ? directory : null;
            db.ExpectedMembers = connectionString is null ? 1 : null;
        });

        void WithHarmony(AkkaConfigurationBuilder akka)
        {
            WithDatabase(akka);
            akka.WithHarmonyPersistence(journalBuilder: ShardedShop.AddTagger)
                .WithHarmonyPersistence(pluginIdentifier: "sharding", isDefaultPlugin: false);
        }

        async Task<string> MoveAsync(SqlPlace sql, string? verb = null, int exitCode = 0)
        {
            int starts = _shop.Starts;
            using var output = new StringWriter();
            using IHost host = _shop.Build(akka =>
            {
                withSql(akka, sql);
                WithDatabase(akka);
            });
            int actual = await HarmonyMove.RunAsync(host.Services, verb?.Split(' ') ?? [], output);
            Assert.True(actual == exitCode, $"The exit code is {actual}:\n{output}");
            Assert.Equal(starts, _shop.Starts);
            Assert.DoesNotContain(SqlServers.Password, $"{output}", StringComparison.Ordinal);
            Assert.DoesNotContain("secret", $"{output}", StringComparison.Ordinal);
            return $"{output}";
        }
    }

    // A member's directory opens only in its cluster.
    private async Task<string> RestoredCopyAsync(ActorSystem system)
    {
        string path = _folder.File("shop.snapshot");
        await using (FileStream file = File.Create(path))
        {
            await foreach (SnapshotPart part in HarmonyDb.Connect(system).SnapshotAsync())
            {
                await file.WriteAsync(part.Data);
            }
        }

        SnapshotFile.Restore(path, dataDirectory: _folder.File("restored"));
        return _folder.File("restored");
    }
}
