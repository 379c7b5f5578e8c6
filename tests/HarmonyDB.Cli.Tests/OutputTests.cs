using System.Text.Json;
using HarmonyDB.Cli.Commands.Bench;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class OutputTests
{
    private const string Hostile = "x\u001b]0;t\u0007\u009b\u202e\ry";

    [Theory]
    [InlineData("get", Hostile)]
    [InlineData("get", Hostile, "--raw")]
    [InlineData("get", "cr")]
    [InlineData("get", Hostile + "missing")]
    [InlineData("get", "--prefix", "x")]
    [InlineData("member", "list")]
    [InlineData("member", "remove", Hostile + "missing")]
    [InlineData("status")]
    [InlineData("import", Hostile)]
    [InlineData("put", "a", "b", Hostile)]
    public async Task ControlCharacters_NeverReachATerminal(params string[] arguments)
    {
        var cluster = new FakeCluster().With(Hostile, Hostile).With("cr", "x\ry");
        cluster.Members[0] = cluster.Members[0] with { Name = Hostile };
        cluster.Status!.Errors.Add(Hostile);
        var run = new CommandRun { ClientFor = _ => cluster, IsInteractive = true };
        await run.RunAsync(arguments);

        Assert.Contains("\\x", run.Output + run.Error, StringComparison.Ordinal);
        Assert.DoesNotMatch("\u001b]|[\u0007\u009b\u202e\r]", run.Output + run.Error);
        Assert.Equal(0, run.Bytes.Length);
    }

    [Theory]
    [InlineData(0, 700, false)]
    [InlineData(300, 300, true)]
    public async Task GetPrefix_ReadsInPages_AndPrintsOneResult(int limit, int printed, bool more)
    {
        var cluster = new FakeCluster();
        string[] keys = [.. Enumerable.Range(0, 700).Select(i => $"p/{i:000}")];
        Array.ForEach(keys, key => cluster.With(key, ""));
        CommandRun text = await CommandRun.OfAsync(
            cluster, "get", "--prefix", "p/", "--keys-only", "--limit", $"{limit}");
        CommandRun json = await CommandRun.OfAsync(
            cluster, "get", "--prefix", "p/", "-w", "json", "--limit", $"{limit}");

        Assert.Equal(keys[..printed], text.Output.TrimEnd().Split('\n'));
        JsonElement root = JsonDocument.Parse(json.Output).RootElement;
        Assert.Equal(
            (printed, more, "700"),
            (root.GetProperty("kvs").GetArrayLength(), root.GetProperty("more").GetBoolean(),
                root.GetProperty("count").GetString()));
        Assert.All(cluster.RangeRequests, page => Assert.InRange(page.Limit, 1, 512));
    }

    [Theory]
    [InlineData("web", 0xb2UL)]
    [InlineData("db1", 0xc3UL)]
    [InlineData("b2", 0xb2UL)]
    public async Task Member_IsFoundByNameOrId(string given, ulong id)
    {
        var cluster = new FakeCluster();
        cluster.Members.AddRange(new(0xb2, "web", "a:1", [], false), new Member(0xc3, "db1", "b:1", [], false));
        await CommandRun.OfAsync(cluster, "move-leader", given);
        await CommandRun.OfAsync(cluster, "member", "update", given, "c:2");

        Assert.Equal([id], cluster.Moves);
        Assert.Equal(id, cluster.Members.Single(member => member.RaftAddress == "c:2").Id);
        Assert.Equal(ExitCode.NotFound, (await CommandRun.OfAsync(cluster, "member", "remove", "nobody")).ExitCode);
    }

    [Fact]
    public void Percentiles_AreAccurateToOnePercent()
    {
        var histogram = new LatencyHistogram();
        Enumerable.Range(1, 1000).ToList().ForEach(i => histogram.Add(TimeSpan.FromMilliseconds(i)));
        Assert.All([0.5, 0.99, 1], share => Assert.InRange(histogram.Percentile(share), 1000 * share, 1010 * share));
    }
}
