using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The commands whose behavior depends on real nodes.</summary>
public sealed class RealClusterTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    [Fact]
    public async Task PutFromInput_ThenGetRawAtItsRevision_GivesEveryByte()
    {
        byte[] value = [.. Enumerable.Range(0, 256).Select(i => (byte)i)];
        CommandRun put = cluster.Command();
        put.ByteInput = new MemoryStream(value);
        await put.RunAsync("put", "binary");
        await cluster.RunAsync("put", "binary", "newer");

        CommandRun get = await cluster.RunAsync("get", "binary", "--raw", "--rev", put.Output.Split(' ')[^1].Trim());
        Assert.Equal(value, get.Bytes.ToArray());
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("put", "binary")).ExitCode);
        Assert.Equal("newer\n", (await cluster.RunAsync("get", "binary")).Output);
    }

    [Fact]
    public async Task Lock_SecondCaller_WaitsUntilTheFirstIsInterrupted()
    {
        var first = cluster.Start("lock", "turns", "--ttl", "600");
        Assert.StartsWith("turns/", await first.ReadAsync(), StringComparison.Ordinal);
        var second = cluster.Start("lock", "turns", "--ttl", "600");
        await RealCluster.UntilAsync(async () => await CountAsync("turns/") == 2);
        Assert.False(second.HasPrinted);

        Assert.Equal((0, ""), await first.EndAsync(interrupt: true));
        await second.ReadAsync();
        Assert.Equal((0, ""), await second.EndAsync(interrupt: true));
        Assert.Equal(0, await CountAsync("turns/"));
    }

    [SkippableFact]
    public async Task Lock_Program_GetsTheFencingTokenAndGivesItsExitCode()
    {
        Skip.If(OperatingSystem.IsWindows(), "Needs sh.");
        const string Script = "test \"$HARMONY_LOCK_REV\" -gt 1 && test \"${ETCD_LOCK_KEY%/*}\" = job && exit 7";
        Assert.Equal(7, (await cluster.RunAsync("lock", "job", "--", "sh", "-c", Script)).ExitCode);
        Assert.Contains(
            "cannot run", (await cluster.RunAsync("lock", "job", "/no/such")).Error, StringComparison.Ordinal);
        Assert.Equal(0, await CountAsync("job/"));
    }

    [SkippableFact]
    [Trait("Speed", "Slow")]
    public async Task Lock_KeyIsDeleted_KillsTheProgram()
    {
        Skip.If(OperatingSystem.IsWindows(), "Needs sh.");
        string file = Path.Combine(cluster.Root.FullName, "pid");
        var owner = cluster.Start(
            "lock", "lost", "--ttl", "600", "--", "sh", "-c", $"echo $$ >{file}.new; mv {file}.new {file}; sleep 100");
        await RealCluster.UntilAsync(() => Task.FromResult(File.Exists(file)));
        await cluster.RunAsync("del", "--prefix", "lost/");

        (int exitCode, string error) = await owner.EndAsync(interrupt: false);
        Assert.Equal(ExitCode.Failed, exitCode);
        Assert.Contains("lost lost: its key was deleted", error, StringComparison.Ordinal);
        await RealCluster.UntilAsync(
            () => Task.FromResult(!SystemCommand.TryRun("sh", ["-c", $"kill -0 {File.ReadAllText(file)}"], out _)));
    }

    [Fact]
    public async Task Elect_Listener_SeesEachLeader()
    {
        var listener = cluster.Start("elect", "--listen", "boss");
        var first = cluster.Start("elect", "boss", "one", "--ttl", "600");
        Assert.Equal(await first.ReadAsync(), await listener.ReadAsync());
        var second = cluster.Start("elect", "boss", "two", "--ttl", "600");
        await first.EndAsync(interrupt: true);

        Assert.EndsWith("\ntwo", await listener.ReadAsync(), StringComparison.Ordinal);
        await second.ReadAsync();
        Assert.Equal((0, ""), await second.EndAsync(interrupt: true));
        Assert.Equal(ExitCode.Interrupted, (await listener.EndAsync(interrupt: true)).ExitCode);
    }

    [Fact]
    public async Task Alarm_IsListedByNameAndDisarmed()
    {
        await cluster.Database.RaiseAlarmAsync(new Alarm(2, AlarmKind.NoSpace));
        CommandRun listed = await cluster.RunAsync("alarm", "list");
        CommandRun other = await cluster.RunAsync("alarm", "disarm", "--member", "n1");
        await cluster.RunAsync("alarm", "disarm", "--member", "n2");

        Assert.Equal(("member  alarm\nn2      NOSPACE\n", ""), (listed.Output, other.Output));
        Assert.Empty((await cluster.Database.AlarmsAsync()).Alarms);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task DefragAndHashKv_WithCluster_VisitEveryMember()
    {
        CommandRun defrag = await cluster.RunAsync("defrag", "--cluster");
        CommandRun hash = await cluster.RunAsync("hashkv", "--cluster", "-w", "json");

        Assert.Equal((0, 3, 0), (defrag.ExitCode, defrag.Output.Split("defragmented").Length - 1, hash.ExitCode));
        var nodes = JsonDocument.Parse(hash.Output).RootElement.GetProperty("endpoints").EnumerateArray();
        Assert.Equal(3, Assert.Single(nodes.CountBy(node => node.GetProperty("hash").GetUInt32())).Value);
    }

    [Fact]
    public async Task SnapshotSave_FirstEndpointIsDown_WritesTheNextOnesToStandardOutput()
    {
        string endpoints = $"127.0.0.1:{FreePorts.Take(1)[0]},{cluster.Endpoint(1)}";
        CommandRun save = await cluster.RunAsync("snapshot", "save", "-", "--endpoints", endpoints);
        string file = Path.Combine(cluster.Root.FullName, "piped.snapshot");
        await File.WriteAllBytesAsync(file, save.Bytes.ToArray());

        Assert.Equal((0, ""), (save.ExitCode, save.Output));
        Assert.Contains("trying the next endpoint", save.Error, StringComparison.Ordinal);
        Assert.Equal(0, (await cluster.RunAsync("snapshot", "status", file)).ExitCode);
    }

    [Fact]
    public async Task Bench_MeasuresBothOperationsAndLeavesNoKeys()
    {
        CommandRun run = await cluster.RunAsync(
            "bench", "--duration", "50ms", "--keys", "8", "--clients", "2", "-w", "json");

        var results = JsonDocument.Parse(run.Output).RootElement.GetProperty("results").EnumerateArray();
        Assert.Equal(["put", "get"], results.Select(result => result.GetProperty("operation").GetString()));
        Assert.All(results, result => Assert.NotEqual("0", result.GetProperty("requests").GetString()));
        Assert.Equal(0, await CountAsync("harmony-bench/"));
    }

    private async Task<long> CountAsync(string prefix)
    {
        byte[] key = Encoding.UTF8.GetBytes(prefix);
        return (await cluster.Database.RangeAsync(new RangeRequest(key, RangeEnd.OfPrefix(key)))).Count;
    }
}
