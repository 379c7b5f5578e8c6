using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.DataFolder;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Data.Sqlite;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class SqlCommandTests(RealCluster cluster) : IClassFixture<RealCluster>, IAsyncLifetime
{
    private readonly HarmonyCollections _collections = new(cluster.Database);

    private string Backup => Path.Combine(cluster.Root.FullName, "shop.snapshot.gz");

    public async Task InitializeAsync()
    {
        if (File.Exists(Backup))
        {
            return;
        }

        await FillAsync("customers", ("ada", new Customer("London")), ("bob", new Customer("Zürich")));
        await FillAsync("orders", (1, new Order("ada", 12)), (2, new Order("ada", 5)), (3, new Order("bob", 7)));
        await FillAsync("stock", (ulong.MaxValue, 1.5m));
        await FillAsync("Stock", (("a", 1), "007"));
        await _collections.Open(new CounterDefinition("visits")).AddAsync(long.MaxValue);
        HarmonyQueue<string> mail = _collections.Open(new QueueDefinition<string>("e-mail") { MaxAttempts = 1 });
        await mail.EnqueueAsync("x", id: "bad");
        await mail.RetryAsync(await mail.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync(), "failed");
        await mail.EnqueueAsync("y", id: "good");
        await cluster.Database.Streams().AppendAsync(new("order-3", [Paid(1, 7)]));
        await cluster.Database.Streams().AppendAsync(new("order-1", [Paid(1, 10), Paid(2, 2) with { Tags = ["é"] }]));
        await cluster.Database.Streams("raw").AppendAsync(new("r", [new(1, new byte[] { 1, 255 })]));
        await cluster.Database.Streams().SaveSnapshotAsync("order-1", new(1, 0, Paid(1, 10).Data));
        await cluster.Database.Streams().SaveSnapshotAsync("order-1", new(2, DateTime.UtcNow.Ticks, Paid(2, 12).Data));
        await cluster.Database.Streams().SaveSnapshotAsync("order-3", new(1, 0, new byte[] { 8, 7, 16, 0 }));
        byte[] compressed = new StoredPayload(1, "", Encoding.UTF8.GetBytes($"\"{new string('x', 999)}\"")).Compress();
        await cluster.Database.Streams("raw").SaveSnapshotAsync("r", new(2, 0, compressed));
        await cluster.Database.Streams("raw").SaveSnapshotAsync("r", new(1, 0, compressed.AsMemory(..^9)));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => PutAsync($"n/{i}", i == 0 ? "" : $"{i}")));
        await SnapshotFile.SaveAsync(cluster.Database, Backup);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task QueryOfTheManual_PrintsWhatTheManualShows()
    {
        string manual = await File.ReadAllTextAsync(
            Path.Combine(ConfigurationTests.RepositoryRoot(), "docs/reference/sql.md"));
        Match example = Regex.Match(manual, "harmony sql \"(.*?)\"\n```\n\n```\n(.*?)```", RegexOptions.Singleline);

        Assert.Equal(example.Groups[2].Value, (await RunAsync(ExitCode.Success, example.Groups[1].Value)).Output);
    }

    [Theory]
    [InlineData("100,4950,100", "SELECT count(*), sum(value + 0), count(value) FROM keys", "--prefix", "n/")]
    [InlineData("3", "SELECT count(*) FROM ORDERS JOIN \"collections/orders\" USING (key); -- all")]
    [InlineData("1", "WITH events AS (SELECT key FROM orders) SELECT count(*) FROM events WHERE key = '2'")]
    [InlineData("9223372036854775807", "SELECT value FROM visits")]
    [InlineData("bob", "SELECT key FROM customers WHERE value ->> 'City' LIKE 'ZÜ_ICH'")]
    [InlineData("malmö,ЛЬВІВ,1", "SELECT lower('MALMÖ'), upper('Львів'), 'Ör' = 'öR' COLLATE NOCASE")]
    [InlineData("1,0,1,1", "SELECT 'aXbXc' LIKE '%x_', 'ab' LIKE 'a_%_', '' LIKE '%%', 12 LIKE '1_'")]
    [InlineData("1,0,", "SELECT '5%' LIKE '5!%' ESCAPE '!', '55' LIKE '5!%' ESCAPE '!', NULL LIKE 'a'")]
    [InlineData("1", "SELECT '😀' LIKE '_'")]
    [InlineData("18446744073709551615,1.5", "SELECT * FROM \"collections/stock#2\"")]
    [InlineData("1,007", "SELECT key ->> 1, value FROM \"collections/Stock#1\"")]
    [InlineData("good,,0 bad,failed,1", "SELECT key, error, dead FROM \"e-mail\"")]
    [InlineData("Shop.Paid,3", "SELECT type, count(*) FROM events WHERE time > datetime('now', '-1 hour') GROUP BY 1")]
    [InlineData("3,é", "SELECT position, tag.value FROM events, json_each(tags) tag")]
    [InlineData("3", "SELECT position FROM events", "--tag", "é")]
    [InlineData("3", "SELECT position FROM events", "--tag", "é", "--stream", "order-1")]
    [InlineData("3", "SELECT position FROM events", "--stream", "order-1", "--after", "2")]
    [InlineData("2", "SELECT position FROM events", "--after", "1", "--through", "2")]
    [InlineData(",,x'01ff'", "SELECT time, type, value FROM events", "--journal", "raw")]
    [InlineData("order-3,1,4 order-1,2,70 order-1,1,70", "SELECT stream, sequence_number, size FROM snapshots")]
    [InlineData(
        "Shop.Paid,12", "SELECT type, value ->> 'Amount' FROM snapshots WHERE time > datetime('now', '-1 hour')")]
    [InlineData("{1: 7, 2: 0},", "SELECT protobuf(value), protobuf(NULL) FROM snapshots", "--stream", "order-3")]
    [InlineData("2,999 1,", "SELECT sequence_number, length(value) FROM snapshots", "--journal", "raw")]
    [Trait("Speed", "Slow")]
    public async Task Query_HasTheSameRows_OnTheClusterAndOnItsBackup(string rows, params string[] arguments)
    {
        Assert.Equal(rows, await RowsAsync(arguments));
        Assert.Equal(rows, await RowsAsync(["--snapshot", Backup, .. arguments]));
    }

    [Theory]
    [InlineData("only reads", "DELETE FROM orders RETURNING key")]
    [InlineData("only reads", "SELECT 1; DROP TABLE IF EXISTS orders")]
    [InlineData("only reads", "CREATE TEMP TABLE t (a)")]
    [InlineData("only reads", "ATTACH ':memory:' AS other")]
    [InlineData("only reads", "VACUUM INTO ':memory:'")]
    [InlineData("only reads", "PRAGMA journal_mode = off")]
    [InlineData(@"\.tables", "SELECT count(*) FROM sqlite_master")]
    [InlineData(@"\.tables", "SELECT * FROM pragma_table_info('orders')")]
    [InlineData("no such table: ordres\n.*\"orders\"", "SELECT * FROM ordres")]
    [InlineData("no such column.*\n.*key INTEGER", "SELECT \"Total\" FROM orders")]
    [InlineData("Stock#1.*stock#2", "SELECT * FROM stock")]
    [InlineData("json_valid", "SELECT value ->> 'a' FROM keys")]
    [InlineData("parameter", "SELECT * FROM orders WHERE key = $id")]
    [InlineData("nor an option", "--snapshto")]
    [InlineData("exclude each other", "--snapshot", "a", "--endpoints", "127.0.0.1:1")]
    [Trait("Speed", "Slow")]
    public async Task WritesAndSlips_AreRefused(string error, params string[] arguments) =>
        Assert.Matches(error, (await RunAsync(ExitCode.Usage, arguments)).Error);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task NamesAndValues_StayText()
    {
        const string Sql = "SELECT '=1+1' AS \"=a\", char(27) || '[2J' AS \">b?\", -1 AS c, 1 << 60 AS c, x'00' AS d";

        Assert.Equal(
            "\"'=a\",\">b?\",\"c\",\"c:1\",\"d\"\n\"'=1+1\",\"\"\"\\x1b[2J\"\"\",-1,1152921504606846976,x'00'\n",
            (await RunAsync(ExitCode.Success, Sql, "-w", "csv")).Output);
        Assert.EndsWith(
            "\"\\u001B[2J\",\"c\":-1,\"c:1\":\"1152921504606846976\",\"d\":{\"base64\":\"AA==\"}}\n",
            (await RunAsync(ExitCode.Success, Sql, "-w", "json")).Output);
        Assert.Matches(@">b\?.*\n.*\\x1b\[2J", (await RunAsync(ExitCode.Success, Sql)).Output);
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("get", "ready", "-w", "csv")).ExitCode);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Script_ReadsOneRevision_UntilItRefreshes()
    {
        const string Count = "SELECT (SELECT count(*) FROM keys)\r\n + (SELECT count(*) FROM events) AS n;\r\n";
        await cluster.Database.Streams("late").AppendAsync(new("s", [Paid(1, 1)]));
        CommandRun run = cluster.Command();
        run.ByteInput = new LateInput($"\uFEFF-- first\n.schema orders\n{Count}.refresh\n{Count}.quit\nwrong", () =>
            Task.WhenAll(PutAsync("late", ""), cluster.Database.Streams("late").AppendAsync(new("s", [Paid(2, 1)]))));

        await run.RunAsync("sql", "--prefix", "late", "--journal", "late", "-w", "json");

        Assert.Equal((ExitCode.Success, ""), (run.ExitCode, run.Error));
        Assert.EndsWith("key INTEGER, value\"}\n{\"n\":1}\n{\"n\":3}\n", run.Output);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Tables_AreThoseOfACopyOfAll_AndTheSchemaAlsoHasSnapshots()
    {
        Assert.DoesNotContain("snapshots", (await cluster.RunAsync("sql", ".tables")).Output, StringComparison.Ordinal);
        Assert.DoesNotContain("snapshots", (await cluster.RunAsync("sql", ".schema")).Output, StringComparison.Ordinal);
        Assert.Contains("snapshots", (await cluster.RunAsync("sql", ".schema snapshots")).Output);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Save_KeepsOnlyTheUsedTables_AndNeverReplacesAFile()
    {
        string file = Path.Combine(cluster.Root.FullName, "saved.db");
        await RunAsync(ExitCode.Success, "SELECT 1 FROM orders LIMIT 1", "--save", file);
        await RunAsync(ExitCode.Usage, "--save", file);

        using var saved = new SqliteConnection($"Data Source={file};Pooling=false");
        saved.Open();
        using var names = new SqliteCommand("SELECT group_concat(name) FROM sqlite_master, orders", saved);
        Assert.Equal("orders,orders,orders", names.ExecuteScalar());
        Assert.True(OperatingSystem.IsWindows() || !File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead));
    }

    [SkippableFact]
    [Trait("Speed", "Slow")]
    public async Task Prompt_InATerminal_RunsOnEnter_AndOutlivesAnError()
    {
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/usr/bin/script"), "It needs util-linux's script.");
        DirectoryInfo temporary = cluster.Root.CreateSubdirectory("tmp");
        await File.WriteAllTextAsync(Path.Combine(temporary.CreateSubdirectory("harmony-sql-0").FullName, "lock"), "");

        // In this directory, only the tests' own dependency file has the path of SQLite's native library.
        string dependencies = Path.ChangeExtension(GetType().Assembly.Location, "deps.json");
        string command = $"dotnet exec --depsfile '{dependencies}' '{typeof(HarmonyCommandLine).Assembly.Location}' "
            + $"sql --snapshot '{Backup}' -w json";
        var start = new ProcessStartInfo("timeout", ["60", "script", "-qec", $"stty cols 80; {command}", "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment = { ["TERM"] = "dumb", ["TMPDIR"] = temporary.FullName },
        };
        using Process terminal = Process.Start(start)!;

        foreach ((string prompt, string keys) in new[]
        {
            ("sql> ", "SELECT wrong FROM orders;\r"), ("sql> ", "SELECT count(*) AS n\r"),
            ("...> ", "FROM orders;\r"), ("{\"n\":3}", ".quit\r"),
        })
        {
            for (string shown = ""; !shown.EndsWith(prompt, StringComparison.Ordinal);)
            {
                int next = terminal.StandardOutput.Read();
                Assert.True(next >= 0, shown);
                shown += (char)next;
            }

            await terminal.StandardInput.WriteAsync(keys);
        }

        await terminal.WaitForExitAsync();
        Assert.Equal(ExitCode.Success, terminal.ExitCode);
        Assert.Empty(temporary.GetFileSystemInfos("harmony-*"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task EndlessQuery_CanBeInterrupted()
    {
        using RealCluster.Background run =
            cluster.Start("sql", "SELECT 1; WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n");
        await run.ReadAsync();

        Assert.Equal(ExitCode.Interrupted, (await run.EndAsync(interrupt: true)).ExitCode);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task User_ReadsOnlyWhatItsRolesAllow()
    {
        string[] setup =
        [
            "user add root:r", "user add ann:a", "role add shop", "user grant-role ann shop",
            "role grant-permission shop read /harmony/collections/orders/ --prefix", "auth enable",
        ];
        foreach (string line in setup)
        {
            Assert.Equal(ExitCode.Success, (await cluster.RunAsync(line.Split(' '))).ExitCode);
        }

        try
        {
            Assert.Equal("3", await RowsAsync("SELECT count(*) FROM orders", "--user", "ann:a"));
            foreach (string table in (string[])["customers", "keys", "events", "snapshots"])
            {
                CommandRun run = await RunAsync(ExitCode.Failed, $"SELECT * FROM {table}", "--user", "ann:a");
                Assert.Contains("permission denied", run.Error);
            }
        }
        finally
        {
            await cluster.RunAsync("auth", "disable", "--user", "root:r");
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task CollectionNamedSnapshots_KeepsItsName_AlsoForAUserWhoMayReadNothingElse()
    {
        const string Keys = "/harmony/collections/snapshots/";
        await FillAsync("snapshots", (1, "own"));
        try
        {
            Assert.Equal("own", await RowsAsync("SELECT value FROM snapshots"));
            Assert.Equal("3", await RowsAsync("SELECT count(*) FROM \"journal/snapshots\""));
            await RunAsync(ExitCode.Success, "--save", Path.Combine(cluster.Root.FullName, "both.db"));
            string[] setup =
            [
                "user add root:r", "user add bob:b", "role add photos", "user grant-role bob photos",
                $"role grant-permission photos read {Keys} --prefix", "auth enable",
            ];
            foreach (string line in setup)
            {
                await cluster.RunAsync(line.Split(' '));
            }

            Assert.Equal("own", await RowsAsync("SELECT value FROM snapshots", "--user", "bob:b"));
        }
        finally
        {
            await cluster.RunAsync("auth", "disable", "--user", "root:r");
            await cluster.RunAsync("user", "delete", "root");
            await cluster.RunAsync("del", Keys, "--prefix");
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Save_WithoutAStatement_LeavesSnapshotsOut()
    {
        string file = Path.Combine(cluster.Root.FullName, "all.db");
        await RunAsync(ExitCode.Success, "--save", file);

        using var saved = new SqliteConnection($"Data Source={file};Pooling=false");
        saved.Open();
        using var names = new SqliteCommand(
            "SELECT group_concat(name) FROM sqlite_master WHERE name IN ('events', 'snapshots')", saved);
        Assert.Equal("events", names.ExecuteScalar());
    }

    public static TheoryData<string> Releases => new(Release.All.Select(release => release.Name));

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task BackupOfARelease_IsReadWhole_AndRejectedIfTruncated(string release)
    {
        string folder = cluster.Root.CreateSubdirectory(release).FullName;
        string archive = Path.Combine(ConfigurationTests.RepositoryRoot(), $"tests/Fixtures/{release}/files.tar.gz");
        using var files = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(files, folder, overwriteFiles: false);
        string file = Path.Combine(folder, "snapshot.db");
        SnapshotContent content = SnapshotFile.Inspect(file, folder);

        Assert.Equal($"{content.Keys}", await RowsAsync("SELECT count(*) FROM keys", "--snapshot", file));
        await RunAsync(ExitCode.Success, "--snapshot", file, "--save", file + ".sqlite");

        await File.WriteAllBytesAsync(file, (await File.ReadAllBytesAsync(file))[..^1]);
        Assert.Contains("truncated", (await RunAsync(ExitCode.Failed, "SELECT 1", "--snapshot", file)).Error);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ReadModel_ThatMayLackEvents_IsQueriedWithAWarning()
    {
        const string Projections = "/harmony/projections";
        KeyValue? definition = await cluster.Database.GetAsync("/harmony/collections/orders/definition"u8.ToArray());
        await PutAsync($"{Projections}/data/sums/1/total/definition", Encoding.UTF8.GetString(definition!.Value.Span));
        await SaveCheckpointAsync(hasCaughtUp: "false");
        Assert.Contains("has not caught up", await WarningsAsync());

        await SaveCheckpointAsync(hasCaughtUp: "true");
        Assert.DoesNotContain("its projection", await WarningsAsync(), StringComparison.OrdinalIgnoreCase);

        await PutAsync($"{Projections}/parked/sums/1/0000000000000000002", "{}");
        Assert.Contains("has parked", await WarningsAsync());

        async Task<string> WarningsAsync() => (await RunAsync(ExitCode.Success, "SELECT * FROM total")).Error;

        Task SaveCheckpointAsync(string hasCaughtUp) => PutAsync($"{Projections}/state/sums/1/checkpoint", $$"""
            {"definition":{"kind":"read-model","journal":"","tag":"t"},"cluster_id":"7","start":"0","position":"2",
             "target_position":"0","has_caught_up":{{hasCaughtUp}},"missed_position":"0"}
            """);
    }

    private static StreamEvent Paid(long number, int amount)
    {
        string json = $$"""{"$id":"1","$type":"Shop.Paid, Shop","Amount":{"$":"I{{amount}}"} }""";
        byte[] data = new StoredPayload(1, "", Encoding.UTF8.GetBytes(json)).Encode();
        return new StreamEvent(number, data) { Timestamp = DateTime.UtcNow.Ticks };
    }

    private async Task FillAsync<TKey, TValue>(string name, params (TKey Key, TValue Value)[] entries)
        where TKey : notnull
    {
        foreach ((TKey key, TValue value) in entries)
        {
            await _collections.Open(new DictionaryDefinition<TKey, TValue>(name)).SetAsync(key, value);
        }
    }

    private Task<PutResult> PutAsync(string key, string value) =>
        cluster.Database.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    // The CSV without its heading and its quotes, with a space between rows.
    private async Task<string> RowsAsync(params string[] arguments) => string.Join(
        ' ', (await RunAsync(ExitCode.Success, ["-w", "csv", .. arguments])).Output.Replace(
            "\"", "").Split('\n')[1..^1]);

    private async Task<CommandRun> RunAsync(int exitCode, params string[] arguments)
    {
        CommandRun run = await cluster.RunAsync(["sql", .. arguments]);
        Assert.True(run.ExitCode == exitCode, $"{run.ExitCode}: {run.Error}");
        return run;
    }

    private sealed record Order(string Customer, int Total);

    private sealed record Customer(string City);

    // Writes to the database after the command has started, and before its first statement.
    private sealed class LateInput(string text, Func<Task> write) : MemoryStream(Encoding.UTF8.GetBytes(text))
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            (Position == 0 ? write() : Task.CompletedTask).GetAwaiter().GetResult();
            return base.Read(buffer, offset, count);
        }
    }
}
