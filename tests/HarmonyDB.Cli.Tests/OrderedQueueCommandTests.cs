using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The tools on ordered queues. An item is its own id, and its first letter is its key.</summary>
[Trait("Speed", "Slow")]
public sealed class OrderedQueueCommandTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    private static readonly DateTimeOffset Later = new(2200, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly string _name = $"q{Guid.NewGuid():N}";

    [Fact]
    public async Task Held_ShowsEachReason_AndWhatWaits()
    {
        await FailAsync(Open(), "a1");
        await FailAsync(Open(attempts: 2), "b1");
        await FailAsync(Open(holds: false), "e1");
        await Open().EnqueueAsync("\u001b1", Later, "late");
        await Open().EnqueueAsync("-1", Later);
        await EnqueueAsync("a2", "b2", "b3", "b4", "d1", "d2", "e2");
        await Open().CancelAsync("b3");

        CommandRun table = await RunAsync("held");
        Assert.Matches(
            "\na +dead letter +1 +a1 .*no stamp.*\nb +retry +2 +b1 .*\n.* delay +0 +late +2200-01-02T03:04:05Z",
            table.Output);
        Assert.Contains("3 held keys, with 3 waiting items.", table.Error);
        string json = (await RunAsync("held", "-w", "json")).Output;
        Assert.Equal(["dead_letter", "retry", "delay"], Column(json, "reason"));
        Assert.Equal(["a", "b", "\u001b"], Column(json, "key"));
        Assert.DoesNotContain('\u001b', table.Output + json);

        CommandRun list = await cluster.RunAsync("collections", "list");
        Assert.Matches($@"{_name} +queue \(ordered\) +string +9 +2 +2", list.Output);
        Assert.Contains($"harmony collections held {_name}", list.Error);
    }

    [Fact]
    public async Task Held_OfManyKeys_HasTheLongestInItsTable_AndAllInJson()
    {
        HarmonyQueue<string> queue = Open();
        await Task.WhenAll(Enumerable.Range(0x400, 120).Select(i => queue.EnqueueAsync($"{(char)i}", Later).AsTask()));
        await queue.EnqueueAsync("z1", Later + Hour);
        await queue.EnqueueAsync("z2");

        CommandRun table = await RunAsync("held");
        Assert.Matches("^KEY.*\nz +delay +1 .*\n(.*\n){99}$", table.Output);
        Assert.Contains("121 held keys", table.Error);
        Assert.Equal(121, Column((await RunAsync("held", "-w", "json")).Output, "key").Count);
    }

    [Fact]
    public async Task Held_RejectsOtherCollections()
    {
        Assert.Equal(ExitCode.NotFound, (await cluster.RunAsync("collections", "held", _name)).ExitCode);
        await new HarmonyCollections(cluster.Database).Open(new QueueDefinition<int>(_name)).EnqueueAsync(1);
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("collections", "held", _name)).ExitCode);
    }

    [Fact]
    public async Task GetExportSqlAndPages_IncludeWaitingItems()
    {
        await EnqueueAsync("b1", "b9", "a1", "b2", "a2", "-1");
        string[] all = ["b1", "a1", "-1", "a2", "b9", "b2"];

        Assert.Equal(all, Column((await RunAsync("get", "-w", "json")).Output, "key"));
        Assert.Matches("^\"b9\"\t\"b9\"\t.*\t0\torder_key=\"b\"\twaiting\n$", (await RunAsync("get", "b9")).Output);
        Assert.EndsWith("\t0\torder_key=\"b\"\n", (await RunAsync("get", "b1")).Output);
        Assert.Equal(ExitCode.NotFound, (await cluster.RunAsync("collections", "get", _name, "b")).ExitCode);
        string exported = Encoding.UTF8.GetString((await RunAsync("export")).Bytes.ToArray());
        Assert.Equal(["b", "a", "", "a", "b", "b"], Column(exported, "order_key"));
        var sql = await cluster.RunAsync("sql", $"SELECT group_concat(order_key, '') FROM {_name} WHERE waiting");
        Assert.Contains("abb", sql.Output + Encoding.UTF8.GetString(sql.Bytes.ToArray()));

        var inspector = new CollectionInspector(cluster.Database);
        foreach ((int i, InspectedEntry entry) in (await inspector.ReadAsync(_name).ToListAsync()).Index())
        {
            var rest = new InspectionRange { After = entry.Position };
            Assert.Equal(all[(i + 1)..], await inspector.ReadAsync(_name, rest).Select(e => $"{e.Key}").ToArrayAsync());
            Assert.Empty(await inspector.ReadAsync(_name, rest with { Key = all[i] }).ToListAsync());
        }
    }

    [Theory]
    [InlineData("requeue", "a1")]
    [InlineData("discard", "a2")]
    public async Task RequeueAndDiscard_FreeTheKey(string verb, string next)
    {
        await FailAsync(Open(), "a1");
        await EnqueueAsync("a2");

        await RunAsync(verb, "a1");

        Assert.Contains("No key is held", (await RunAsync("held")).Error);
        Assert.DoesNotContain(_name, (await cluster.RunAsync("collections", "list")).Error);
        Assert.Equal(next, (await Open().ReceiveAsync(Hour).FirstAsync()).Item);
    }

    [Fact]
    public async Task Requeue_OfOneKey_KeepsTheOrderOfTheArguments_OrElseOfTheIds()
    {
        string[] ids = [.. Enumerable.Range(10, 24).Select(i => $"a{i}")];
        foreach (string id in ids)
        {
            await FailAsync(Open(holds: false), id);
        }

        string[] named = [.. ids[12..].OrderDescending(StringComparer.Ordinal)];
        await RunAsync("requeue", named);
        await RunAsync("requeue", "--all");

        Assert.Equal(named.Concat(ids[..12]), Column((await RunAsync("get", "-w", "json")).Output, "key"));
    }

    private static List<string> Column(string lines, string property) =>
    [
        .. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonElement.Parse(line).TryGetProperty(property, out JsonElement value) ? $"{value}" : ""),
    ];

    private static async Task FailAsync(HarmonyQueue<string> queue, string item)
    {
        await queue.EnqueueAsync(item, id: item);
        await queue.RetryAsync(await queue.ReceiveAsync(Hour).FirstAsync(), "no stamp \u001b[2J");
    }

    private HarmonyQueue<string> Open(int attempts = 1, bool holds = true) =>
        new HarmonyCollections(cluster.Database).Open(new QueueDefinition<string>(_name)
        {
            OrderedBy = item => item[0] == '-' ? null : item[..1],
            MaxAttempts = attempts,
            RetryDelay = Hour,
            DeadLettersHoldKeys = holds,
        });

    private async Task EnqueueAsync(params string[] items)
    {
        foreach (string item in items)
        {
            await Open().EnqueueAsync(item, id: item);
        }
    }

    private async Task<CommandRun> RunAsync(string verb, params string[] arguments)
    {
        CommandRun run = await cluster.RunAsync(["collections", verb, _name, .. arguments]);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return run;
    }
}
