using System.IO.Compression;
using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The commands under <c>harmony collections</c> and <c>harmony jobs</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class CollectionCommandTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    private const string Escape = "\u001b[2J";

    private static readonly DictionaryDefinition<long, Order> Orders = new("orders");
    private static readonly DictionaryDefinition<string, Customer> Customers = new("customers");
    private static readonly IndexDefinition<Order, string> ByCustomer = new(Orders, "customer", o => o.Customer);

    private readonly HarmonyCollections _collections = new(cluster.Database, ByCustomer);

    [Fact]
    public async Task ListAndGet_ShowDecodedEntriesDepthsAndDeadLetters()
    {
        await FillShopAsync();
        await _collections.Open(new CounterDefinition("visits")).AddAsync(long.MaxValue);
        HarmonyQueue<string> emails = _collections.Open(new QueueDefinition<string>("emails") { MaxAttempts = 1 });
        await emails.EnqueueAsync(Escape, id: "bad");
        await emails.RetryAsync(await emails.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync(), $"failed {Escape}");
        await emails.EnqueueAsync("now", id: "a");
        await emails.EnqueueAsync("later", new DateTimeOffset(2200, 1, 2, 3, 4, 5, TimeSpan.Zero), "b");

        string table = await OutputAsync("list");
        Assert.Matches(@"emails +queue +string +2 +1 +1", table);
        Assert.Matches(@"orders +dictionary +int +3 +customer", table);
        Assert.Contains($"\"count\":\"{long.MaxValue}\"", await OutputAsync("list", "-w", "json"));
        Assert.Equal("2\t{\"Customer\":\"ada\",\"Total\":5}\n", await OutputAsync("get", "orders", "2"));
        Assert.Equal(2, Lines(await OutputAsync("get", "orders", "--limit", "2")).Length);
        Assert.Equal($"{long.MaxValue}\n", await OutputAsync("get", "visits"));
        Assert.Equal("\"b\"\t\"later\"\t2200-01-02T03:04:05.000Z\t0\n", await OutputAsync("get", "emails", "b"));

        string dead = await OutputAsync("get", "emails", "--dead");
        string json = await OutputAsync("get", "emails", "--dead", "-w", "json");
        Assert.Matches("^\"bad\"\t.*\t1\t\"failed ", dead);
        Assert.Equal($"failed {Escape}", JsonElement.Parse(json).GetProperty("error").GetString());
        Assert.DoesNotContain('\u001b', dead + json);

        string[] exported = Lines(Encoding.UTF8.GetString((await RunAsync("export", "emails")).Bytes.ToArray()));
        Assert.Equal([false, false, true], exported.Select(line => line.Contains("\"dead\":true")));
    }

    [Fact]
    public async Task Requeue_MovesTheNamedDeadLettersOrAll_AndReportsTheRest()
    {
        var bills = _collections.Open(new QueueDefinition<string>("bills", ValueCodec.Utf8) { MaxAttempts = 1 });
        foreach (string id in (string[])["a", "a", "b", "c"])
        {
            await bills.EnqueueAsync($"bill {id}", id: id);
            await bills.RetryAsync(await bills.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync());
        }

        Assert.Equal(ExitCode.Usage, (await RunAsync("requeue", "bills")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await RunAsync("requeue", "bills", "")).ExitCode);
        Assert.Equal(ExitCode.NotFound, (await RunAsync("requeue", "none", "--all")).ExitCode);
        Assert.Equal("1 dead letter requeued\n", await OutputAsync("requeue", "bills", "a"));
        Assert.Equal(ExitCode.Failed, (await RunAsync("requeue", "bills", "--all")).ExitCode);

        Assert.Equal((3, "bill c"), (await bills.CountAsync(), (await bills.PeekAsync("c"))!.Item));
        Assert.StartsWith("a#dead-", (await bills.DeadLettersAsync().SingleAsync()).Id);
    }

    [Fact]
    public async Task Export_OfManyPages_IsCompleteAndCompressed_AndKeepsAnExistingFile()
    {
        var numbers = new DictionaryDefinition<(string, int), string>("numbers");
        await _collections.TransactAsync(async scope =>
        {
            for (int i = 0; i < 2000; i++)
            {
                await scope.Open(numbers).SetAsync((i % 2 == 0 ? "even" : "odd", i), new string('é', 50));
            }
        });
        string file = Path.Combine(cluster.Root.FullName, "numbers.jsonl.gz");

        Assert.StartsWith("2,000 records of 1 collection", await OutputAsync("export", "numbers", "-o", file));
        Assert.Equal(ExitCode.Usage, (await RunAsync("export", "numbers", "-o", file)).ExitCode);

        using var reader = new StreamReader(new GZipStream(File.OpenRead(file), CompressionMode.Decompress));
        Assert.Equal(
            Enumerable.Range(0, 2000).OrderBy(i => i % 2),
            Lines(await reader.ReadToEndAsync())
                .Select(line => JsonElement.Parse(line).GetProperty("key")[1].GetInt32()));
        Assert.Equal(1000, Lines(await OutputAsync("get", "numbers", "odd")).Length);
        Assert.StartsWith("[\"odd\",7]\t\"éé", await OutputAsync("get", "numbers", "[\"odd\", 7]"));
    }

    [Fact]
    public async Task UndecodableBytes_ArePrinted_AndFailTheCommandWithCollectionAndKey()
    {
        const string Prefix = "/harmony/projections/data/model/1";
        await PutAsync(
            $"{Prefix}/rows/definition",
            """{"format":1,"kind":"dictionary","key":"string","value":"json","indexes":[]}""");
        await PutAsync($"{Prefix}/rows/e/sa\0\u0001", "{");
        await PutAsync($"{Prefix}/rows/e/sb\0\u0001", "1");
        await PutAsync($"{Prefix}/unreadable/definition", Escape);

        CommandRun get = await RunAsync("get", "rows", "--prefix", Prefix);
        Assert.Equal((ExitCode.Failed, "\"a\"\tbase64:ew==\n\"b\"\t1\n"), (get.ExitCode, get.Output));
        Assert.Contains("Collection \"rows\", key \"a\"", get.Error);
        CommandRun list = await RunAsync("list", "--prefix", Prefix);
        Assert.Equal(ExitCode.Success, list.ExitCode);
        Assert.Contains("warning: unreadable", list.Error);

        string file = Path.Combine(cluster.Root.FullName, "unreadable.jsonl");
        CommandRun export = await RunAsync("export", "--prefix", Prefix, "-o", file);
        Assert.Equal((ExitCode.Failed, false), (export.ExitCode, File.Exists(file)));
        Assert.Contains("Collection \"unreadable\"", export.Error);
        Assert.DoesNotContain('\u001b', list.Output + list.Error + export.Error);
    }

    [Theory]
    [InlineData(ExitCode.NotFound, "get", "unknown")]
    [InlineData(ExitCode.NotFound, "get", "orders/e")]
    [InlineData(ExitCode.NotFound, "get", "orders", "99")]
    [InlineData(ExitCode.NotFound, "export", "orders", "unknown")]
    [InlineData(ExitCode.Usage, "get", "orders", "one")]
    [InlineData(ExitCode.Usage, "get", "orders", "--dead")]
    [InlineData(ExitCode.Usage, "get", "orders", "--limit", "-1")]
    [InlineData(ExitCode.Usage, "export", "-o", "")]
    public async Task WrongArguments_AreRejected(int exitCode, params string[] arguments)
    {
        await FillShopAsync();
        Assert.Equal(exitCode, (await RunAsync(arguments)).ExitCode);
    }

    [Fact]
    public async Task Jobs_AreListedAndSteered_AndTheirErrorsStayText()
    {
        const string Root = "/harmony/collections/harmony.jobs";
        const string Schedule = """{"Expression":"@daily","TimeZone":"UTC"}""";
        const string Attempt = """
            {"Due":"2020-01-02T00:00:00Z","Number":3,"Claim":7,"Node":"web-1","Started":"2020-01-02T00:00:00Z",
             "Ended":"2020-01-02T00:00:02Z","Outcome":"Failed","Error":"no paper \u001b[2J"}
            """;
        await PutAsync(
            $"{Root}/definition", """{"format":1,"kind":"dictionary","key":"string","value":"json","indexes":[]}""");
        string job = $$"""
            {"Declarations":[{"Schedule":{{Schedule}},"Seen":"2200-01-01T00:00:00Z"}],
             "Next":{"Schedule":{{Schedule}},"After":"2200-01-01T00:00:00Z","Due":"2200-01-02T00:00:00Z"},
             "Last":{{Attempt}} }
            """;
        await PutAsync($"{Root}/e/sreport\0\u0001", job.Replace("Failed", "Running", StringComparison.Ordinal));
        Assert.Matches("report +retrying ", await JobsAsync("list"));
        await PutAsync($"{Root}/e/sreport\0\u0001", job);
        await PutAsync($"{Root}.report/h/i00000001", $$"""{"Attempt":{{Attempt}},"StackTrace":"at Report"}""");

        Assert.Matches("report +given up +@daily UTC +2020-01-02T00:00:00Z +failed +2200-", await JobsAsync("list"));
        Assert.Matches(@"3 +web-1 +2\.000 +failed +.no paper", await JobsAsync("history", "report"));
        Assert.Contains("\"stack_trace\":\"at Report\"", await JobsAsync("history", "report", "-w", "json"));
        Assert.Equal("job report paused\n", await JobsAsync("pause", "report"));
        Assert.True(JsonElement.Parse(await JobsAsync("list", "-w", "json")).GetProperty("paused").GetBoolean());
        await JobsAsync("resume", "report");
        await JobsAsync("run", "report");

        byte[] switches = Encoding.UTF8.GetBytes($"{Root}.report/s/");
        RangeResult left = await cluster.Database.RangeAsync(new RangeRequest(switches, RangeEnd.OfPrefix(switches)));
        Assert.EndsWith("/requested", Encoding.UTF8.GetString(Assert.Single(left.KeyValues).Key.Span));
        Assert.Equal(ExitCode.NotFound, (await cluster.RunAsync(["jobs", "run", "unknown"])).ExitCode);
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync(["jobs", "pause", "a/b"])).ExitCode);

        async Task<string> JobsAsync(params string[] arguments)
        {
            CommandRun run = await cluster.RunAsync(["jobs", .. arguments]);
            Assert.True(run.ExitCode == ExitCode.Success, run.Error);
            Assert.DoesNotContain('\u001b', run.Output);
            return run.Output;
        }
    }

    [Fact]
    public async Task Discard_DeletesOneOrAllDeadLetters()
    {
        HarmonyQueue<string> queue = _collections.Open(new QueueDefinition<string>("faxes") { MaxAttempts = 1 });
        foreach (string id in (string[])["a", "b", "c", "--d"])
        {
            await queue.EnqueueAsync(id, id: id);
            await queue.RetryAsync(await queue.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync());
        }

        Assert.Equal(ExitCode.Usage, (await RunAsync("discard", "faxes")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await RunAsync("discard", "faxes", "a", "--dry-run")).ExitCode);
        Assert.Equal("2 dead letters discarded\n", await OutputAsync("discard", "faxes", "a", "--d"));
        var again = await RunAsync("discard", "faxes", "a");
        Assert.Equal(ExitCode.Failed, again.ExitCode);
        Assert.Matches("1 id skipped \\(.?a.?\\)", again.Error);
        Assert.Equal("2 dead letters discarded\n", await OutputAsync("discard", "faxes", "--all"));
        Assert.Equal((0, 0), (await queue.CountAsync(), await queue.DeadLettersAsync().CountAsync()));
    }

    private static string[] Lines(string text) =>
        text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private Task FillShopAsync() => _collections.TransactAsync(async scope =>
    {
        await scope.Open(Customers).SetAsync("ada", new Customer("London"));
        await scope.Open(Customers).SetAsync("bob", new Customer("Zürich"));
        await scope.Open(Orders).SetAsync(1, new Order("ada", 12));
        await scope.Open(Orders).SetAsync(2, new Order("ada", 5));
        await scope.Open(Orders).SetAsync(3, new Order("bob", 7));
    });

    private Task<CommandRun> RunAsync(params string[] arguments) => cluster.RunAsync(["collections", .. arguments]);

    private async Task<string> OutputAsync(params string[] arguments)
    {
        CommandRun run = await RunAsync(arguments);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return run.Output;
    }

    private Task<PutResult> PutAsync(string key, string value) =>
        cluster.Database.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    private sealed record Order(string Customer, int Total);

    private sealed record Customer(string City);
}
