using System.Text;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What a move refuses, and what it makes of unusual tables.</summary>
[Trait("Speed", "Slow")]
public sealed partial class MoveRuleTests(SqlServers servers) : IClassFixture<SqlServers>, IDisposable
{
    private const string SqliteTables = """
        CREATE TABLE journal (
          ordering INTEGER PRIMARY KEY AUTOINCREMENT, deleted BIT, persistence_id TEXT, sequence_number BIGINT,
          created BIGINT, tags TEXT, message BLOB, identifier INT, manifest TEXT);
        CREATE TABLE snapshot (
          persistence_id TEXT, sequence_number BIGINT, created BIGINT, snapshot BLOB, manifest TEXT, serializer_id INT);
        INSERT INTO journal VALUES
          (1, 0, 'a', 1, 11, ';x;y;', x'01', 7001, 'm'), (3, 0, 'a', 2, 12, '', x'02', 7001, 'm');
        INSERT INTO snapshot VALUES ('a', 1, 13, x'03', 's', 7001);
        """;

    // The layout of Akka.Persistence.SqlServer, with MariaDB's names for its types.
    private const string SqlServerTables = """
        CREATE TABLE EventJournal (
          Ordering BIGINT AUTO_INCREMENT PRIMARY KEY, PersistenceID NVARCHAR(255) NOT NULL, SequenceNr BIGINT NOT NULL,
          Timestamp BIGINT NOT NULL, IsDeleted BIT NOT NULL, Manifest NVARCHAR(500) NOT NULL, Payload LONGBLOB NOT NULL,
          Tags NVARCHAR(100), SerializerId INTEGER, UNIQUE (PersistenceID, SequenceNr));
        CREATE TABLE Metadata (PersistenceID NVARCHAR(255), SequenceNr BIGINT);
        CREATE TABLE SnapshotStore (
          PersistenceID NVARCHAR(255), SequenceNr BIGINT, Timestamp DATETIME(6), Manifest NVARCHAR(500),
          Snapshot LONGBLOB, SerializerId INTEGER);
        """;

    private const string SqlServerRows = """
        INSERT INTO EventJournal VALUES
          (1, 'Cart-é', 1, 11, 1, '', x'00', NULL, 1), (2, 'Cart-é', 2, 12, 0, '', x'01', NULL, 1);
        INSERT INTO Metadata VALUES ('emptied', 7);
        INSERT INTO SnapshotStore VALUES ('Cart-é', 1, '2026-01-02 03:04:05.678901', '', x'02', 1);
        """;

    private const string SqlServerLayout = """
        akka.persistence.journal.sql { table-mapping = sql-server, sql-server.schema-name = null, tag-write-mode = Csv }
        akka.persistence.journal.sql.delete-compatibility-mode = on
        akka.persistence.snapshot-store.sql { table-mapping = sql-server, sql-server.schema-name = null }
        """;

    private readonly TemporaryFolder _folder = new();

    private string Data => _folder.File("data");

    [Theory]
    [InlineData("ALTER TABLE journal RENAME TO events", "", "no table \"journal\"")]
    [InlineData("ALTER TABLE snapshot RENAME TO states", "", "--skip states")]
    [InlineData("ALTER TABLE journal RENAME manifest TO type", "", "no column manifest")]
    [InlineData("ALTER TABLE journal DROP tags", "", "neither a tag table nor")]
    [InlineData("ALTER TABLE journal ADD labels TEXT DEFAULT ';old;'", "", "--skip journal.labels")]
    [InlineData("ALTER TABLE journal DROP message; ALTER TABLE journal ADD message TEXT", "", "stored-as")]
    [InlineData("UPDATE journal SET tags = ',x,y,'", "", "another tag-separator")]
    [InlineData("CREATE TABLE tags (ordering_id INT, tag TEXT)", "", "only in the column tags")]
    [InlineData(
        "CREATE TABLE tags (ordering_id INT, tag TEXT); INSERT INTO tags VALUES (1, 'x;y')", "", "contains ';'")]
    [InlineData("UPDATE journal SET sequence_number = 1", "", "event 1 of 'a' (ordering 3) comes after number 1")]
    [InlineData("UPDATE journal SET ordering = ordering - 1", "", "has the ordering 0")]
    [InlineData("UPDATE snapshot SET serializer_id = NULL", "", "type 's' in akka.persistence.snapshot-store.sql")]
    [InlineData("", "journal.sql.dao = \"Own.Dao, Own\"", "dao is not the plugin's own")]
    [InlineData("", "journal.mongo.class = \"Mongo.Journal, Mongo\"", "--skip akka.persistence.journal.mongo")]
    [InlineData("", "journal.sql.connection-string = \"Data Source=nowhere.db\"", "nowhere.db, which does not exist")]
    [InlineData(
        "CREATE TABLE meta (PersistenceId TEXT, SequenceNr BIGINT); INSERT INTO meta VALUES ('a', 3)",
        "",
        "--skip meta")]
    public async Task MoveIn_ThatWouldLoseSomething_IsRefusedBeforeItWrites(string sql, string settings, string remedy)
    {
        SqlPlace source = await SqliteAsync(sql);

        string text = await MoveAsync(source, 3, $"akka.persistence {{ {settings} }}");

        Assert.Contains(remedy, text, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
        Assert.False(File.Exists("nowhere.db"));
    }

    [Fact]
    public async Task DryRun_PrintsTheSize_AndCreatesNothing()
    {
        SqlPlace source = await SqliteAsync(
            "CREATE TABLE progress (persistence_id TEXT, sequence_nr BIGINT); INSERT INTO progress VALUES ('a', 2)");

        string text = await MoveAsync(source, 0, "", "--dry-run");

        Assert.Contains("the default journal: 2 events, 2 bytes, 1 persistence id", text, StringComparison.Ordinal);
        Assert.Contains("the default journal: 1 snapshot, 1 byte", text, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task MoveIn_KeepsOffsetsTagsTimesAndBytes_AndALaterRunFollowsDeletes()
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        Assert.Equal(["a 1 @1 11 x,y 7001 m 01", "a 2 @3 12  7001 m 02", "a..2", "a s1 13 03"], await StoredAsync());

        await source.RunAsync("""
            DELETE FROM journal WHERE ordering = 1; UPDATE journal SET deleted = 1;
            INSERT INTO journal VALUES (9, 0, 'b', 4, 14, NULL, x'04', 1, NULL);
            UPDATE snapshot SET sequence_number = 2;
            """);
        Assert.Contains("The databases differ", await MoveAsync(source, 3, "", "verify"), StringComparison.Ordinal);
        await MoveAsync(source, 0);

        Assert.Equal(["b 4 @9 14  1  04", "a..2", "a s2 13 03", "b..4"], await StoredAsync());
        await MoveAsync(source, 0, "", "verify");
    }

    [Theory]
    [InlineData("INSERT INTO journal VALUES (2, 0, 'late', 1, 1, '', x'00', 1, '')", "lacks event 1 of 'late'")]
    [InlineData("UPDATE journal SET message = x'FF' WHERE ordering = 1", "event 1 of 'a' has another payload")]
    [InlineData("UPDATE journal SET tags = ';x;' WHERE ordering = 1", "event 1 of 'a' has other tags")]
    [InlineData("UPDATE journal SET persistence_id = 'b'", "is not from \"journal\"")]
    public async Task LaterRun_OfRowsThatHaveChangedBehindTheCopy_Fails(string sql, string difference)
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        await source.RunAsync(sql);

        Assert.Contains(difference, await MoveAsync(source, 3), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LaterRun_AfterTheApplicationHasReplacedEventsWithASnapshot_LeavesThatSnapshot()
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        await WithStreamsAsync(async streams =>
        {
            await streams.SaveSnapshotAsync("a", new(2, 20, new StoredPayload(1, "", new byte[1]).Encode()));
            await streams.DeleteAsync("a", 2);
        });

        Assert.Contains("the move is over", await MoveAsync(source, 3), StringComparison.Ordinal);
        Assert.Contains("a s2 20 00", await StoredAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task LaterRun_AfterTheApplicationHasOnlySavedASnapshot_LeavesIt_UnlessToldOtherwise(long number)
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        byte[] state = new StoredPayload(1, "", new byte[1]).Encode();
        await WithStreamsAsync(streams => streams.SaveSnapshotAsync("a", new(number, 20, state)));

        Assert.Contains("--skip newer-snapshots", await MoveAsync(source, 3), StringComparison.Ordinal);
        Assert.Contains($"a s{number} 20 00", await StoredAsync());

        await MoveAsync(source, 0, "", "--skip", "newer-snapshots");
        Assert.DoesNotContain($"a s{number} 20 00", await StoredAsync());
    }

    [Fact]
    public async Task LaterRun_WhoseLastCopiedEventIsDeletedAfterItsSurvey_IsNotRefused()
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        string unused = $$"""
            akka.persistence.journal.unused {
              {{ConnectionOf(source)}}
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal", default.journal.table-name = unused
            }
            """;
        using var output =
            new LineWatcher("nothing to copy", () => source.RunAsync("UPDATE journal SET deleted = 1").Wait());

        Assert.Equal(1, await HarmonyMove.RunAsync(SettingsOf(source, unused), [], output));
    }

    [Theory]
    [InlineData("INSERT INTO journal VALUES (4, 0, 'a', 3, 1, '', x'00', 1, '')")]
    [InlineData("UPDATE journal SET deleted = 1 WHERE ordering = 1")]
    [InlineData("INSERT INTO snapshot VALUES ('new', 0, 1, x'00', '', 1)")]
    public async Task MoveIn_WhileTheSourceIsWritten_SaysSo_AndTheNextRunFinishes(string write)
    {
        SqlPlace source = await SqliteAsync("");
        using var output = new LineWatcher("1 snapshot, 1 byte", () => source.RunAsync(write).Wait());

        Assert.Equal(1, await HarmonyMove.RunAsync(SettingsOf(source, ""), [], output));

        Assert.Contains("still being written", $"{output}", StringComparison.Ordinal);
        await MoveAsync(source, 0);
    }

    [Fact]
    public async Task MoveIn_ThatIsInterrupted_IsContinued()
    {
        SqlPlace source = await SqliteAsync("");

        await InterruptAsync(source);

        Assert.Contains("0 new events", await MoveAsync(source, 0), StringComparison.Ordinal);
        Assert.Contains("a s1 13 03", await StoredAsync());
    }

    [Fact]
    public async Task RowsWithoutASerializerId_GetThatOfTheApplicationsBinding_AndKeepTheirBytes()
    {
        const string Type = "System.Version, System.Private.CoreLib";
        string json = Convert.ToHexString(Encoding.UTF8.GetBytes("\"1.2\""));
        SqlPlace source =
            await SqliteAsync($"UPDATE journal SET identifier = NULL, manifest = '{Type}', message = x'{json}'");

        await MoveAsync(source, 0);

        Assert.Equal($"a 1 @1 11 x,y 1 {Type} {json}", (await StoredAsync())[0]);
    }

    [Fact]
    public async Task PluginsThatShareTheirTables_AreCopiedOnce_AndShareAJournal()
    {
        SqlPlace source = await SqliteAsync("");

        string text = await MoveAsync(source, 0, $$"""
            akka.persistence.journal.sharding {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              {{ConnectionOf(source)}}
            }
            """);

        Assert.Contains(
            "HarmonyJournalOptions(false, \"sharding\") { JournalName = \"\" }", text, StringComparison.Ordinal);
        await WithStreamsAsync(async streams => Assert.Equal([""], await streams.ListJournalsAsync()));
    }

    [SkippableFact]
    public async Task SqlServersLayout_OnMariaDb_MovesInAndBack()
    {
        SqlPlace source = await servers.MariaDbAsync();
        SqlPlace fresh = await servers.MariaDbAsync();
        await source.RunAsync(SqlServerTables + SqlServerRows);
        await fresh.RunAsync(SqlServerTables);
        long ticks = new DateTime(2026, 1, 2, 3, 4, 5, 678, 901).Ticks;

        string text = await MoveAsync(source, 0, SqlServerLayout);
        await MoveAsync(fresh, 0, SqlServerLayout, "back");

        Assert.Contains("ignores the case of persistence ids", text, StringComparison.Ordinal);
        Assert.Equal(
            ["Cart-é 2 @2 12  1  01", "Cart-é..2", $"Cart-é s1 {ticks} 02", "emptied..7"], await StoredAsync());
        Assert.Equal(new DateTime(ticks), await fresh.RunAsync("SELECT Timestamp FROM SnapshotStore"));
        Assert.Equal(7L, await fresh.RunAsync("SELECT SequenceNr FROM EventJournal WHERE IsDeleted"));
    }

    [SkippableTheory]
    [InlineData("INSERT INTO EventJournal VALUES (3, 'cart-É', 3, 13, 0, '', x'01', NULL, 1)")]
    [InlineData("INSERT INTO EventJournal VALUES (3, 'Cart-e ', 3, 13, 0, '', x'01', NULL, 1)")]
    [InlineData("INSERT INTO Metadata VALUES ('CART-é', 1)")]
    [InlineData("UPDATE SnapshotStore SET PersistenceID = 'cart-é'")]
    [InlineData("UPDATE SnapshotStore SET PersistenceID = 'Cart-e'")]
    [InlineData("INSERT INTO Metadata VALUES ('émptied', 1)")]
    public async Task IdWithTwoSpellings_ThatTheCollationTakesAsOne_IsRefused(string sql)
    {
        SqlPlace source = await servers.MariaDbAsync();
        await source.RunAsync(SqlServerTables + SqlServerRows + sql);

        Assert.Contains("as one persistence id", await MoveAsync(source, 3, SqlServerLayout), StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [SkippableFact]
    public async Task IdsThatDifferInCase_MoveIn_ButNotBackIntoTablesThatIgnoreCase()
    {
        SqlPlace fresh = await servers.MariaDbAsync();
        await fresh.RunAsync(SqlServerTables);
        await MoveAsync(await SqliteAsync("INSERT INTO journal VALUES (4, 0, 'A', 5, 1, '', x'00', 1, '')"), 0);

        Assert.Contains("as one", await MoveAsync(fresh, 3, SqlServerLayout, "back"), StringComparison.Ordinal);
        Assert.Equal(0L, await fresh.RunAsync("SELECT count(*) FROM EventJournal"));
    }

    [Fact]
    public async Task MoveBack_WithAFurtherJournal_IsRefused()
    {
        await MoveAsync(await SqliteAsync(""), 0, "", "--journal", "sql=audit");

        string text = await MoveAsync(servers.Sqlite(), 3, "", "back");

        Assert.Contains("further journals: 'audit'", text, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task TableThatTheLoginCannotRead_IsNotTakenAsMissing()
    {
        SqlPlace source = await servers.PostgresAsync();
        await MoveAsync(await SqliteAsync(""), 0);
        await MoveAsync(source, 0, "", "back");
        await source.RunAsync("CREATE ROLE reader LOGIN; GRANT SELECT ON journal, tags TO reader");
        SqlPlace restricted = source with { ConnectionString = $"{source.ConnectionString};Username=reader" };

        string text = await MoveAsync(restricted, 3);

        Assert.Contains("\"snapshot\" cannot be read", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Host=127.0.0.1;Port=1;Password=hunter2")]
    [InlineData("Host=127.0.0.1;Password=hunter2;hunter2")]
    [InlineData("postgres://shop:hunter2@127.0.0.1:1/shop")]
    public async Task ConnectionThatFails_PrintsNoPassword(string connectionString)
    {
        SqlPlace source = servers.Sqlite() with { Provider = "PostgreSQL.15", ConnectionString = connectionString };

        string text = await MoveAsync(source, 3);

        Assert.Contains("cannot be opened", text, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "--data-dir DIRECTORY", "--help")]
    [InlineData(2, "Unknown argument '--dryrun'", "--dryrun")]
    [InlineData(2, "--data-dir needs a value", "--data-dir", "--dry-run")]
    [InlineData(2, "--after-switch is an option of verify", "--after-switch")]
    [InlineData(3, "no SQL plugin 'audit', only sql", "--only", "audit")]
    [InlineData(3, "is not a data directory", "back")]
    public async Task Arguments_AreExplained(int exitCode, string expected, params string[] args) =>
        Assert.Contains(expected, await MoveAsync(servers.Sqlite(), exitCode, "", args), StringComparison.Ordinal);

    public void Dispose() => _folder.Dispose();

    private static string ConnectionOf(SqlPlace sql) =>
        $"connection-string = {System.Text.Json.JsonSerializer.Serialize(sql.ConnectionString)}\n"
        + $"provider-name = \"{sql.Provider}\"";

    private async Task<SqlPlace> SqliteAsync(string changes)
    {
        SqlPlace place = servers.Sqlite();
        await place.RunAsync(SqliteTables + changes);
        return place;
    }

    private Config SettingsOf(SqlPlace sql, string settings) =>
        ConfigurationFactory.ParseString(settings).WithFallback(ConfigurationFactory.ParseString($$"""
            harmony.data-dir = {{HoconPath.Quote(Data)}}
            akka.persistence.journal.sql { {{ConnectionOf(sql)}} }
            akka.persistence.snapshot-store.sql { {{ConnectionOf(sql)}} }
            """));

    private async Task<string> MoveAsync(SqlPlace sql, int exitCode, string settings = "", params string[] args)
    {
        using var output = new StringWriter();
        int actual = await HarmonyMove.RunAsync(SettingsOf(sql, settings), args, output);
        Assert.True(actual == exitCode, $"The exit code is {actual}:\n{output}");
        return $"{output}";
    }

    private Task WithStreamsAsync(Func<IEventStreams, Task> use) => WithDatabaseAsync(db => use(db.Streams()));

    private async Task WithDatabaseAsync(Func<IHarmonyDb, Task> use)
    {
        var system = ActorSystem.Create("reader", $"akka.loglevel = OFF\nharmony.data-dir = {HoconPath.Quote(Data)}");
        try
        {
            await use(HarmonyDb.Connect(system));
        }
        finally
        {
            await system.Terminate();
        }
    }

    // The events in their order, and then each stream's highest number and snapshots.
    private async Task<List<string>> StoredAsync()
    {
        List<string> lines = [];
        await WithStreamsAsync(async streams =>
        {
            await foreach (StoredEvent e in streams.ReadAsync(new()).SelectMany(page => page))
            {
                var payload = StoredPayload.Decode(e.Data);
                lines.Add($"{e.Stream} {e.SequenceNumber} @{e.Position} {e.Timestamp} {string.Join(',', e.Tags)} "
                    + $"{payload.SerializerId} {payload.SerializerManifest} {Convert.ToHexString(payload.Bytes.Span)}");
            }

            await foreach (StreamInfo stream in streams.ListAsync().OrderBy(each => each.Name, StringComparer.Ordinal))
            {
                lines.Add($"{stream.Name}..{stream.HighestSequenceNumber}");
                await foreach ((long number, long time, _) in streams.ListSnapshotsAsync(stream.Name, new()))
                {
                    StreamSnapshot? snapshot =
                        await streams.LoadSnapshotAsync(stream.Name, new() { MaxSequenceNumber = number });
                    string bytes = Convert.ToHexString(StoredPayload.Decode(snapshot!.Data).Bytes.Span);
                    lines.Add($"{stream.Name} s{number} {time} {bytes}");
                }
            }
        });
        return lines;
    }

    // Acts at a known point of a run.
    private sealed class LineWatcher(string awaited, Action act) : StringWriter
    {
        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            if (value!.Contains(awaited, StringComparison.Ordinal))
            {
                act();
            }
        }
    }
}
