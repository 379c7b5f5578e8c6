using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class AuthCommandTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    [Fact]
    public async Task UsersRolesAndLogins_FromEnablingToDisabling()
    {
        Assert.Contains("try: harmony user add root", (await RunAsync("auth enable", ExitCode.Failed)).Error,
            StringComparison.Ordinal);
        await RunAsync("user add root", ExitCode.Usage);
        await RunAsync("user add root", input: "r:t\nignored");
        await RunAsync("user add ann:first");
        await RunAsync("user add system:node --no-password");
        await RunAsync("role add app");
        await RunAsync("role grant-permission app readwrite app/ --prefix");
        await RunAsync("role grant-permission app read b d");
        await RunAsync("role grant-permission app write x --from-key");
        await RunAsync("role grant-permission app read b d --prefix", ExitCode.Usage);
        await RunAsync("user grant-role ann app");
        await RunAsync("user grant-role ann other", ExitCode.NotFound);
        await RunAsync("auth enable");

        Assert.Equal("enabled\n", (await RunAsync("auth status")).Output);
        Assert.Contains(
            "try: --user NAME", (await RunAsync("get app/k", ExitCode.Failed)).Error, StringComparison.Ordinal);
        await RunAsync("get app/k --user ann", ExitCode.Usage);
        await RunAsync("get app/k --user ann:wrong", ExitCode.Failed);
        await RunAsync("put app/k v --user ann:first");
        Assert.Contains("permission denied", (await RunAsync("put b v --user ann:first", ExitCode.Failed)).Error,
            StringComparison.Ordinal);
        Assert.Matches(
            @"readwrite +prefix app/\s+read +\[b, d\)\s+write +from x",
            (await RunAsync("role get app --user ann:first")).Output);

        await RunAsync("user passwd ann --user ann --password first", input: "second\n");
        CommandRun status = cluster.Command(node: 1);
        (status.Environment["HARMONY_USER"], status.Environment["HARMONY_PASSWORD"]) = ("ann", "second");
        await status.RunAsync("status", "--cluster");
        Assert.Equal((ExitCode.Success, ""), (status.ExitCode, status.Error));

        Assert.Equal("ann\nroot\nsystem:node\n", (await RunAsync("user list --user root:r:t")).Output);
        await RunAsync("role revoke-permission app app/ --prefix --user root:r:t");
        await RunAsync("get app/k --user ann:second", ExitCode.Failed);
        await RunAsync("auth disable --user root:r:t");
        Assert.Equal("v\n", (await RunAsync("get app/k")).Output);
        Assert.Equal("{\"roles\":[\"app\"]}\n", (await RunAsync("user get ann -w json")).Output);
        await RunAsync("user revoke-role ann app");
        await RunAsync("user delete ann");
        await RunAsync("role delete app");
        Assert.Equal("root\n", (await RunAsync("role list")).Output);
    }

    private async Task<CommandRun> RunAsync(string line, int exitCode = ExitCode.Success, string input = "")
    {
        CommandRun run = cluster.Command();
        run.Input = input;
        await run.RunAsync(line.Split(' '));
        Assert.True(run.ExitCode == exitCode, $"{line}: exit code {run.ExitCode}, {run.Error}");
        return run;
    }
}
