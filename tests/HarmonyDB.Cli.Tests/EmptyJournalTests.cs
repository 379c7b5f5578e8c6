using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The tools on a database whose events are not in the default journal.</summary>
[Trait("Speed", "Slow")]
public sealed class EmptyJournalTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    [Fact]
    public async Task Tools_ThatFindTheirJournalEmpty_NameTheOthers()
    {
        const string Hint = "--journal \"?billing";
        const string Query = "SELECT * FROM events";
        Assert.DoesNotMatch("--journal", (await cluster.RunAsync("journal", "ids")).Error);
        await cluster.Database.Streams("billing").AppendAsync(new("invoice", [new(1, new byte[1])]));
        string backup = Path.Combine(cluster.Root.FullName, "backup");
        await cluster.RunAsync("snapshot", "save", backup);
        string[][] commands =
        [
            ["journal", "ids"], ["journal", "events"], ["journal", "stats"], ["journal", "export"],
            ["sql", Query], ["sql", "--snapshot", backup, Query],
        ];

        foreach (string[] command in commands)
        {
            CommandRun run = await cluster.RunAsync(command);
            Assert.Equal(ExitCode.Success, run.ExitCode);
            Assert.Matches(Hint, run.Error);
            Assert.Matches(Hint, (await cluster.RunAsync([.. command, "--journal", "typo"])).Error);
            Assert.DoesNotMatch("--journal", (await cluster.RunAsync([.. command, "--journal", "billing"])).Error);
        }

        Assert.DoesNotMatch("--journal", (await cluster.RunAsync("sql", "SELECT * FROM keys")).Error);
    }
}
