using System.Data.Common;
using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ApplicationUserTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    [Fact]
    public async Task Application_GetsItsJournalsAndKeys_AndNothingElse()
    {
        await RunAsync("user add shop:s3cret --journal orders", ExitCode.Usage);
        CommandRun added = await RunAsync("user add shop:s3cret --application");
        var parsed = new DbConnectionStringBuilder { ConnectionString = added.Output.Split('\n')[1] };
        Assert.Equal((2, "shop"), (parsed.Count, (string)parsed["Username"]));
        Assert.Matches(@"^http://127\.0\.0\.1:\d+", (string)parsed["Endpoints"]);
        Assert.DoesNotMatch("s3cret", added.Output + added.Error);
        Assert.Matches("harmony auth enable", added.Error);
        Assert.Matches(@"prefix /akka/leases/[\s\S]+readwrite +\(default\)", (await RunAsync("role get shop")).Output);
        await RunAsync("user add root:r");
        await RunAsync("auth enable");
        await RunAsync("user add billing:b --application --journal a --journal b --user root:r");

        await RunAsync("journal stats --user shop:s3cret");
        await RunAsync("put /harmony/cache/k v --user shop:s3cret");
        await RunAsync("put other v --user shop:s3cret", ExitCode.Failed);
        await RunAsync("role grant-journal shop read a --user shop:s3cret", ExitCode.Failed);
        await RunAsync("journal stats --user billing:b", ExitCode.Failed);
        await RunAsync("role grant-journal billing read --user root:r");
        await RunAsync("journal stats --user billing:b");
        await RunAsync("role revoke-journal billing a --user root:r");
        Assert.Contains(
            """[{"permType":"READ","journal":""},{"permType":"READWRITE","journal":"b"}]""",
            (await RunAsync("role get billing -w json --user billing:b")).Output,
            StringComparison.Ordinal);
        await RunAsync("auth disable --user root:r");
    }

    [Fact]
    public async Task Command_CompletesAnEarlierRun_ButTakesNothingOver()
    {
        // The server rejects this password, after the role was made.
        await cluster.Command().RunAsync("user", "add", $"app:{new string('p', 73)}", "--application");
        Assert.Matches("existing, unused role", (await RunAsync("user add app:p --application")).Output);
        await RunAsync("user revoke-role app app");
        Assert.Matches("keeps its password", (await RunAsync("user add app:p --application")).Output);
        Assert.Equal("app\n", (await RunAsync("user get app")).Output);

        await RunAsync("user add ann --no-password");
        await RunAsync("role add held");
        await RunAsync("user grant-role ann held");
        await RunAsync("role add wider");
        await RunAsync("role grant-permission wider read k");
        string before = (await RunAsync("auth status -w json")).Output;
        foreach (string taken in (string[])["ann", "held", "wider", "root", "app --journal other"])
        {
            CommandRun run = await RunAsync($"user add {taken} --application --no-password", ExitCode.Failed);
            Assert.Matches("is taken", run.Error);
        }

        Assert.Equal(before, (await RunAsync("auth status -w json")).Output);
    }

    private async Task<CommandRun> RunAsync(string line, int exitCode = ExitCode.Success)
    {
        CommandRun run = cluster.Command();
        await run.RunAsync(line.Split(' '));
        Assert.True(run.ExitCode == exitCode, $"{line}: exit code {run.ExitCode}, {run.Error}");
        return run;
    }
}
