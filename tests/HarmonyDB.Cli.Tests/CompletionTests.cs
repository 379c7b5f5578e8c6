using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class CompletionTests
{
    [Theory]
    [InlineData("+sta", "start status")]
    [InlineData("--endpoints lease member +re", "remove replace")]
    [InlineData("status +--cl", "--cluster")]
    [InlineData("get --prefix k -w +", "json table")]
    [InlineData("get --write-out = +j", "json")]
    [InlineData("completion +", "bash fish powershell zsh")]
    [InlineData("start +--endp", "")]
    [InlineData("import +", "")]
    [InlineData("lock job -- ls +--t", "")]
    public async Task Complete_OffersWhatFitsThePosition(string line, string expected)
    {
        var run = new CommandRun();
        await run.RunAsync(["__complete", .. line.Split(' ')]);

        Assert.Equal((0, expected), (run.ExitCode, run.Output.Replace('\n', ' ').Trim()));
    }
}
