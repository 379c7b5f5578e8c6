using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>
/// The commands under <c>harmony projections</c>, on keys as docs/internals/format.md describes them.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class ProjectionCommandTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    private const string Checkpoint = """
        {"definition":{"kind":"read-model","journal":"","tag":"t"},"cluster_id":"7","start":"0","position":"2",
         "target_position":"0","has_caught_up":true,"missed_position":"1"}
        """;

    private const string Failure = """
        {"error":"FormatException: No\u001b[2J.","attempts":"3","time":"2030-01-02T03:04:05+00:00","position":"3",
         "persistence_id":"a","sequence_number":"3"}
        """;

    [Fact]
    public async Task Commands_ListPauseResumeDropAndSkip()
    {
        Assert.Equal("There are no projections.\n", (await RunAsync("list")).Error);
        long hourAgo = DateTime.UtcNow.AddHours(-1).Ticks;
        var first = new StreamEvent(1, default) { Tags = ["t"], Timestamp = hourAgo };
        await cluster.Database.Streams().AppendAsync(
            new("a", [first, first with { SequenceNumber = 2 }, first with { SequenceNumber = 3 }]));
        await PutAsync("state/balances/2/checkpoint", Checkpoint);
        await PutAsync("state/balances/2/owner", "10.0.0.1:4053");
        await PutAsync("state/balances/2/failure", Failure);
        await PutAsync("state/balances/10/checkpoint", Checkpoint);
        await PutAsync("parked/balances/10/0000000000000000003", Failure);
        await PutAsync("data/balances/10/rows/definition", "{}");
        await PutAsync("state/not a projection", "");

        string table = (await RunAsync("list")).Output;
        Assert.Matches(@"balances +2 +failing +10\.0\.0\.1:4053 +2 +3,\d{3}\.\d s +0\n *balances +10 +stopped", table);
        Assert.Contains("version 2: attempt 3 failed: ", table, StringComparison.Ordinal);
        Assert.Contains("deleted before it got them", table, StringComparison.Ordinal);
        string parked = (await RunAsync("parked", "balances")).Output;
        Assert.StartsWith("10\t3\ta\t3\t\"FormatException: No", parked, StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', table + parked);

        Assert.Equal("projection balances, version 2, paused\n", (await RunAsync("pause", "balances", "2")).Output);
        Assert.Equal(["paused", "stopped"], await StatesAsync());
        await RunAsync("resume", "balances");
        Assert.Equal(["failing", "stopped"], await StatesAsync());

        await RunAsync("drop", "balances", "10");
        Assert.Equal(["failing"], await StatesAsync());
        string keys = (await cluster.RunAsync("get", "--prefix", "/harmony/")).Output;
        Assert.Contains("/2/", keys, StringComparison.Ordinal);
        Assert.DoesNotContain("/10/", keys, StringComparison.Ordinal);

        Assert.Contains("version 2, parked ", (await RunAsync("skip", "balances")).Output, StringComparison.Ordinal);
        Assert.Matches(@"balances +2 +stopped +- +3 +0\.0 s +1", (await RunAsync("list")).Output);
        Assert.Equal(ExitCode.Failed, (await RunAsync("skip", "balances")).ExitCode);
    }

    [Fact]
    public async Task Commands_WithAuthenticationOn_NeedRoot()
    {
        await PutAsync("state/guarded/1/checkpoint", Checkpoint);
        foreach (string line in (string[])["user add root:secret", "user add ann:secret", "auth enable"])
        {
            Assert.Equal(ExitCode.Success, (await cluster.RunAsync(line.Split(' '))).ExitCode);
        }

        try
        {
            foreach (string line in (string[])["list", "pause guarded", "parked guarded", "drop guarded 1"])
            {
                CommandRun denied = await RunAsync($"{line} --user ann:secret".Split(' '));
                Assert.Contains("permission denied", denied.Error, StringComparison.Ordinal);
                Assert.Equal(ExitCode.Success, (await RunAsync($"{line} --user root:secret".Split(' '))).ExitCode);
            }
        }
        finally
        {
            await cluster.RunAsync("auth", "disable", "--user", "root:secret");
        }

        Assert.DoesNotContain("guarded", (await RunAsync("list")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ExitCode.NotFound, "pause", "unknown")]
    [InlineData(ExitCode.NotFound, "parked", "a/b")]
    [InlineData(ExitCode.NotFound, "drop", "balances", "99")]
    [InlineData(ExitCode.Usage, "drop", "balances")]
    [InlineData(ExitCode.Usage, "resume", "balances", "0")]
    public async Task WrongArguments_AreRejected(int exitCode, params string[] arguments) =>
        Assert.Equal(exitCode, (await RunAsync(arguments)).ExitCode);

    private Task<CommandRun> RunAsync(params string[] arguments) => cluster.RunAsync(["projections", .. arguments]);

    private Task<PutResult> PutAsync(string key, string value) =>
        cluster.Database.PutAsync(Encoding.UTF8.GetBytes($"/harmony/projections/{key}"), Encoding.UTF8.GetBytes(value));

    private async Task<IEnumerable<string?>> StatesAsync() => (await RunAsync("list", "-w", "json")).Output
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(line => JsonElement.Parse(line).GetProperty("state").GetString());
}
