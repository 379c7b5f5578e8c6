using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ClusterStatusTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    [Fact]
    public async Task MemberStops_AFollowerAloneReportsIt()
    {
        await RealCluster.UntilAsync(async () => (await cluster.RunAsync("status", "--cluster")).ExitCode == 0);
        int leader = (int)(await cluster.Database.StatusAsync()).Leader - 1;
        (int asked, int stopped) = ((leader + 1) % 3, (leader + 2) % 3);
        await cluster.Nodes[stopped].StopAsync();

        CommandRun plain = null!, all = null!, json = null!;
        await RealCluster.UntilAsync(async () =>
        {
            (plain, all, json) = (cluster.Command(asked), cluster.Command(asked), cluster.Command(asked));
            await plain.RunAsync("status");
            await all.RunAsync("status", "--cluster");
            await json.RunAsync("status", "--cluster", "-w", "json");
            return new[] { plain, all, json }.All(run => run.Error.Split('\n') is [var line, ""]
                && line.Contains($"member n{stopped + 1} is down: the leader", StringComparison.Ordinal));
        });

        Assert.Equal((0, ExitCode.Unavailable), (plain.ExitCode, all.ExitCode));
        Assert.Matches($@"n{stopped + 1}\s+{stopped + 1}\s+follower\s+down\s", all.Output);
        Assert.Matches(@"leader\s+up\s+0\s+10\s+now", all.Output);
        Assert.All(all.Output.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
        JsonElement member = JsonDocument.Parse(json.Output).RootElement.GetProperty("members")[stopped];
        Assert.True(member.GetProperty("down").GetBoolean());
    }

    [Theory]
    [InlineData("status")]
    [InlineData("status", "--cluster")]
    public async Task DamagedStore_FailsTheCommandOnceItIsStalled(params string[] command)
    {
        var fake = new FakeCluster();
        fake.Status!.Damage = "Page 7 of store.hdb is corrupt.";
        Assert.Equal(ExitCode.Success, (await CommandRun.OfAsync(fake, command)).ExitCode);

        fake.Status.Errors.Add("the store applies no writes");
        Assert.Equal(ExitCode.Unavailable, (await CommandRun.OfAsync(fake, command)).ExitCode);
    }

    [Fact]
    public async Task NoLeader_MembersAreAskedDirectly()
    {
        var alone = new FakeCluster();
        alone.Status!.Leader = 0;
        alone.Members.Add(new Member(0xb2, "n2", "h:4053", ["http://h:2"], IsLearner: false));
        var run = new CommandRun { ClientFor = uri => uri.Port == 2 ? new FakeCluster { Status = null } : alone };
        await run.RunAsync("status", "--cluster", "--endpoints", "h:2,h:1");

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Matches(@"n1\s+a1\s+follower\s+up", run.Output);
        Assert.Equal(
            "error: member n2 is down: h:2: connection refused\n"
            + "error: http://h:1 knows no leader; an election needs 2 of the 2 voters\n",
            run.Error);
    }

    [Theory]
    [InlineData(4L << 30, "1.0 GiB of about 4.0 GiB (25 %)")]
    [InlineData(1L << 29, "1.0 GiB of about 1.0 GiB (100 %)")]
    [InlineData(0, "1.0 GiB")]
    public async Task MemberReceivesASnapshot_ItsProgressIsShown(long totalBytes, string expected)
    {
        var fake = new FakeCluster();
        fake.Members.Add(new Member(0xb2, "n2", "h:4053", [], IsLearner: true));
        fake.Status!.MemberProgress.Add(new Server.Etcd.MemberProgress
        {
            ID = 0xb2,
            Snapshot = new() { Sender = 0xa1, Index = 9, ReceivedBytes = 1L << 30, TotalBytes = totalBytes },
        });
        CommandRun[] runs = [.. Enumerable.Range(0, 3).Select(_ => new CommandRun { ClientFor = _ => fake })];
        await runs[0].RunAsync("status");
        await runs[1].RunAsync("status", "--cluster");
        await runs[2].RunAsync("status", "--cluster", "-w", "json");

        string line = $"member n2 is receiving a snapshot from n1: {expected}\n";
        Assert.Equal(line, runs[0].Error);
        Assert.EndsWith(line, runs[1].Output, StringComparison.Ordinal);
        JsonElement member = JsonDocument.Parse(runs[2].Output).RootElement.GetProperty("members")[1];
        Assert.Equal("1073741824", member.GetProperty("snapshot").GetProperty("received_bytes").GetString());
    }

    [Theory]
    [InlineData("status", @" zone\n.* n1 .* west\n")]
    [InlineData("status --cluster", @" zone\nn0 .*\nn1 .* west\n")]
    [InlineData("member list", @" zone\n.* n0 .* yes\n.* n1 .* west\n")]
    [InlineData("status -w json", "\"n1\"[^}]*\"zone\": ?\"west\"")]
    [InlineData("status --cluster -w json", "\"n1\"[^}]*\"zone\": ?\"west\"")]
    [InlineData("member list -w json", "\"n1\"[^}]*\"zone\": ?\"west\"")]
    public async Task Zones_AreShown_OnlyIfAMemberHasOne(string command, string pattern)
    {
        var fake = new FakeCluster();
        fake.Members.Insert(0, new Member(0xa0, "n0", "h:4053", [], IsLearner: false));
        CommandRun[] runs = [.. Enumerable.Range(0, 2).Select(_ => new CommandRun { ClientFor = _ => fake })];

        await runs[0].RunAsync(command.Split(' '));
        fake.Members[1] = fake.Members[1] with { Zone = "west" };
        await runs[1].RunAsync(command.Split(' '));

        Assert.DoesNotContain("zone", runs[0].Output, StringComparison.Ordinal);
        Assert.Matches(pattern, runs[1].Output);
    }

    [Fact]
    public void WideTable_OnATerminal_ContinuesBelowWithin80Columns()
    {
        using var output = new StringWriter { NewLine = "\n" };
        var terminal = new Terminal(output, TextWriter.Null, isInteractive: true);
        terminal.Ansi.Profile.Width = 80;
        string[] row = ["key", .. "abcdef".Select(letter => new string(letter, 20)), ""];
        terminal.WriteTable(["k", "a", "b", "c", "d", "e", "f", "empty"], [row]);

        string[] lines = output.ToString().Split('\n');
        Assert.Equal(string.Join("  ", row[..4]), lines[1]);
        Assert.Equal(string.Join("  ", ["key", .. row[4..7]]), lines[4]);
        Assert.DoesNotContain("empty", output.ToString(), StringComparison.Ordinal);
    }
}
