using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

// The run of the downtime, and the comparison after the switch.
public sealed partial class MoveRuleTests
{
    private const string MoreEvents = """
        INSERT INTO journal VALUES (4, 0, 'a', 3, 1, '', x'00', 1, ''), (5, 0, 'b', 1, 1, '', x'00', 1, '');
        """;

    private const string LateEvent = "INSERT INTO journal VALUES (2, 0, 'late', 1, 1, '', x'00', 1, '');";

    private static readonly byte[] AnyPayload = new StoredPayload(1, "", new byte[1]).Encode();

    [Fact]
    public async Task LastRun_ComparesWhatIsNew_AndSaysWhatItHasOnlyCounted()
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        await source.RunAsync("""
            INSERT INTO journal VALUES (6, 0, 'a', 4, 1, '', x'00', 1, ''), (7, 0, 'c', 1, 1, '', x'00', 1, '');
            UPDATE journal SET message = x'FF' WHERE ordering = 3; DELETE FROM journal WHERE ordering = 1;
            INSERT INTO snapshot VALUES ('a', 3, 14, x'05', 's', 7001);
            """);

        string text = await MoveAsync(source, 0, "", "--last-run");

        Assert.Matches(@"journal.sql: 2 events, .*\s+Not compared: the payloads.* of 3 events up to offset 5", text);
        Assert.Matches(@"store.sql: 1 snapshot\s+Not compared: the payloads of 1 snapshot ", text);
        Assert.Contains("a s3 14 05", await StoredAsync());
        Assert.Contains(
            "event 2 of 'a' has another payload",
            await MoveAsync(source, 3, "", "verify", "--after-switch"),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(LateEvent, "'late' goes up to event 1 in SQL, and to 0")]
    [InlineData(
        "INSERT INTO journal VALUES (7, 0, 'gap', 2, 1, '', x'00', 1, '')", "SQL has 7 events, and HarmonyDB 6")]
    public async Task LastRun_NoticesALateCommit(string sql, string difference)
    {
        SqlPlace source = await SqliteAsync(MoreEvents + """
            INSERT INTO journal VALUES (6, 0, 'gap', 1, 1, '', x'00', 1, ''), (8, 0, 'gap', 3, 1, '', x'00', 1, '')
            """);
        await MoveAsync(source, 0);
        await source.RunAsync(sql);

        string text = await MoveAsync(source, 3, "", "--last-run");

        Assert.Contains(difference, text, StringComparison.Ordinal);
        Assert.Contains("--journal sql=NAME", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("UPDATE journal SET deleted = 1 WHERE ordering = 3", 2, "1,3")]
    [InlineData("DELETE FROM journal WHERE ordering = 3", 2, "1,3")]
    [InlineData("UPDATE journal SET deleted = 1 WHERE ordering = 4", 3, "1,2")]
    public async Task EventDeletedBetweenRuns_IsNamed_AndTheLastRunSkipsIt(string sql, int number, string left)
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        await source.RunAsync($"{sql}; INSERT INTO journal VALUES (6, 0, 'b', 2, 1, '', x'00', 1, '')");

        string text = await MoveAsync(source, 3, "", "--last-run");

        Assert.Matches($"event {number} of 'a'.* --last-run --skip deleted-events", text);
        Assert.Contains("Not compared", await MoveAsync(source, 0, "", "--last-run", "--skip", "deleted-events"));
        await MoveAsync(source, 0, "", "--last-run");
        await MoveAsync(source, 0, "", "verify", "--after-switch");
        await WithStreamsAsync(async streams => Assert.Equal(
            left,
            string.Join(',', await streams.ReadAsync(new() { Stream = "a" }).SelectMany(page => page)
                .Select(stored => stored.SequenceNumber).ToListAsync())));
    }

    [Fact]
    public async Task SqliteTableThatReusesOrderings_IsMovedInOneRun()
    {
        SqlPlace source = await SqliteAsync("""
            ALTER TABLE journal RENAME TO old;
            CREATE TABLE journal (
              ordering INTEGER PRIMARY KEY, deleted BIT, persistence_id TEXT, sequence_number BIGINT, created BIGINT,
              tags TEXT, message BLOB, identifier INT, manifest TEXT);
            INSERT INTO journal SELECT * FROM old; DROP TABLE old;
            """);

        Assert.Matches("no AUTOINCREMENT.*--last-run", await MoveAsync(source, 3, "", "--dry-run"));
        Assert.Matches("no AUTOINCREMENT.*--last-run", await MoveAsync(source, 3));
        Assert.Contains("journal.sql: 2 events", await MoveAsync(source, 0, "", "--last-run"));
    }

    [Fact]
    public async Task LastRun_DoesNotCountTheDeletedEventsThatAProjectionHolds()
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        var checkpoint = new ProjectionCheckpoint(new("read-model", ""), 1);
        await WithDatabaseAsync(
            db => db.PutAsync(new ProjectionKeys("p", 1).Checkpoint, ProjectionJson.Encode(checkpoint)));
        await source.RunAsync("DELETE FROM journal WHERE ordering = 1");

        await MoveAsync(source, 0, "", "--last-run");

        await WithStreamsAsync(async streams => Assert.Single((await streams.StatisticsAsync()).Holds));
    }

    [Fact]
    public async Task LastRun_ComparesWhatAnInterruptedRunHasCopied()
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        await source.RunAsync(MoreEvents);
        await InterruptAsync(source);
        await source.RunAsync("UPDATE journal SET message = x'FF' WHERE ordering = 4");

        Assert.Contains("event 3 of 'a' has", await MoveAsync(source, 3, "", "--last-run"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task VerifyAfterTheSwitch_AllowsForWhatTheApplicationHasChanged()
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        await WithStreamsAsync(async streams =>
        {
            await streams.AppendAsync(new("a", [new(4, AnyPayload)]));
            await streams.AppendAsync(new("new", [new(1, AnyPayload)]));
            await streams.SaveSnapshotAsync("a", new(1, 99, AnyPayload));
            await streams.DeleteAsync("a", 1);
            await streams.PurgeAsync("b");
        });

        await MoveAsync(source, 3, "", "verify");
        Assert.Contains("--skip purged", await MoveAsync(source, 3, "", "verify", "--after-switch"));
        await MoveAsync(source, 0, "", "verify", "--after-switch", "--skip", "purged");
        await WithStreamsAsync(streams => streams.AppendAsync(new("b", [new(1, AnyPayload)])));
        string text = await MoveAsync(source, 0, "", "verify", "--after-switch", "--skip", "purged");

        Assert.Matches(@"journal.sql: 2 events, .*\s+Not compared: 2 events that HarmonyDB has deleted", text);
        Assert.Contains("Not compared: 1 snapshot that", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task IdThatWasErasedBetweenRuns_IsPurged_OnRequest()
    {
        SqlPlace source = await SqliteAsync(MoreEvents + "INSERT INTO snapshot VALUES ('b', 1, 99, x'03', 's', 1)");
        await MoveAsync(source, 0);
        await source.RunAsync("DELETE FROM journal WHERE ordering = 5; DELETE FROM snapshot WHERE created = 99");

        Assert.Contains("--skip erased-ids", await MoveAsync(source, 3, "", "--last-run"), StringComparison.Ordinal);
        await MoveAsync(source, 0, "", "--last-run", "--skip", "erased-ids");

        Assert.DoesNotContain(await StoredAsync(), line => line.StartsWith('b'));
    }

    [Fact]
    public async Task IdThatTheApplicationHasCreatedOnHarmonyDb_IsNeverTakenAsErased()
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        await WithStreamsAsync(streams => streams.AppendAsync(new("new", [new(1, AnyPayload)])));

        string text = await MoveAsync(source, 3, "", "--skip", "erased-ids");

        Assert.Contains("the move is over", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task JournalThatWasNeverMoved_LosesNoId_ToSkipErasedIds()
    {
        SqlPlace source = await SqliteAsync("");
        await WithStreamsAsync(async streams =>
        {
            await streams.AppendAsync(new("a", [new(1, AnyPayload)]));
            await streams.AppendAsync(new("own", [new(1, AnyPayload), new(2, AnyPayload), new(3, AnyPayload)]));
        });
        List<string> before = await StoredAsync();

        await MoveAsync(source, 3, "", "--skip", "erased-ids,newer-snapshots");

        Assert.Equal(before, await StoredAsync());
    }

    [Fact]
    public async Task ErasedIdThatHasOutgrownItsOldNumber_IsNamed()
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        await source.RunAsync("""
            DELETE FROM journal WHERE ordering = 5;
            INSERT INTO journal VALUES (6, 0, 'b', 1, 1, '', x'00', 1, ''), (7, 0, 'b', 2, 1, '', x'00', 1, '')
            """);

        Assert.Matches("event 1 of 'b'.*harmony journal purge", await MoveAsync(source, 3, "", "--last-run"));
        await WithStreamsAsync(streams => streams.PurgeAsync("b"));
        await MoveAsync(source, 0, "", "--last-run");
    }

    [Fact]
    public async Task LastRun_DoesNotPassOverADifferenceThatARunHasFound()
    {
        SqlPlace source = await SqliteAsync(MoreEvents);
        await MoveAsync(source, 0);
        await source.RunAsync("UPDATE journal SET message = x'FF' WHERE ordering = 3");
        await MoveAsync(source, 3);

        Assert.Contains("event 2 of 'a' has another payload", await MoveAsync(source, 3, "", "--last-run"));
        Assert.Contains("has not finished", await MoveAsync(servers.Sqlite(), 3, "", "back"));
        await MoveAsync(servers.Sqlite(), 0, "", "back", "--skip", "unfinished-move");
    }

    [Theory]
    [InlineData("INSERT INTO journal VALUES (9, 0, 'stray', 1, 1, '', x'00', 1, '')", "event 1 of 'stray'")]
    [InlineData("INSERT INTO snapshot VALUES ('a', 2, 99, x'03', 's', 1)", "is missing or different")]
    public async Task VerifyAfterTheSwitch_FindsWhatALeftoverNodeHasWrittenToSql(string sql, string difference)
    {
        SqlPlace source = await SqliteAsync("");
        await MoveAsync(source, 0);
        await WithStreamsAsync(streams => streams.AppendAsync(new("new", [new(1, AnyPayload)])));
        await source.RunAsync(sql);

        Assert.Contains(difference, await MoveAsync(source, 3, "", "verify", "--after-switch"));
    }

    private async Task InterruptAsync(SqlPlace source)
    {
        using var stop = new CancellationTokenSource();
        using var output = new LineWatcher("Verified akka.persistence.journal.sql", stop.Cancel);
        Assert.Equal(130, await HarmonyMove.RunAsync(SettingsOf(source, ""), [], output, stop.Token));
    }
}
