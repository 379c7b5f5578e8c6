using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class ArchiveUploadTests : IDisposable
{
    private const string ShortLog = """
        harmony {
          limits.max-request-bytes = 256KiB
          log { segment-bytes = 512KiB, retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
          store { checkpoint-interval = 1s, checkpoint-bytes = 1MiB }
        }

        """;

    private readonly ArchiveScenario _scenario = new();

    [Fact]
    public async Task LostResponsesAndFailovers_LeaveOneTimeline_WhoseEveryPointHasTheLeadersHash()
    {
        var random = new Random(49);
        _scenario.Bucket.LosesResponse = () =>
        {
            lock (random)
            {
                return random.Next(4) == 0;
            }
        };
        await using TestCluster cluster = await _scenario.StartAsync(new() { NodesWithoutData = 1 });
        for (int round = 0; round < 3; round++)
        {
            await _scenario.WriteAsync(cluster["c1"]);
            await cluster["c1"].Database.CompactAsync(new CompactRequest(round + 2) { Physical = true });
            Task marked = cluster["c1"].Database.MarkArchiveAsync($"m{round}");
            string leader = (await cluster.LeaderAsync()).Name;
            await cluster.CrashAsync(leader);
            await cluster.StartNodeAsync(leader);
            await marked;
        }

        Assert.Equal("first current", await _scenario.TimelinesAsync());
        Assert.Equal(2, await _scenario.CountAsync(new() { Mark = "m1" }));
        TimelineContent timeline = (await ArchiveContent.ReadAsync(_scenario.Archive.Objects, default)).Timelines[0];
        List<long> counts = [];
        await foreach (RestorePoint point in timeline.Reader.ReadChunksAsync(1, timeline.LastChunk, default)
            .SelectMany(chunk => chunk.Points).Distinct().Where(p => p.Index >= timeline.Ranges[0].Base.Index))
        {
            counts.Add(await _scenario.CountAsync(new() { Time = point.At }));
        }

        Assert.Equal(counts.Order(), counts);
        Assert.Equal(3, counts[^1]);
    }

    [Fact]
    public async Task Outage_WithAFullRestart_StopsNoWrite_AndOneFollowerCanCloseIt()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Hocon = ShortLog });
        _scenario.Bucket.Denies = _ => true;
        await WriteMegabytesAsync(cluster["n1"]);
        await DegradedAsync(cluster["n2"], "403");
        await Task.WhenAll(cluster.Members.Select(node => cluster.CrashAsync(node.Name)));
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await cluster.StartNodeAsync(name, $"harmony.archive.url = \"{_scenario.Bucket.Url}{name}\"");
        }

        int written = await WriteMegabytesAsync(cluster["n1"]);
        string follower = (await cluster.LeaderAsync()).Name == "n1" ? "n2" : "n1";
        _scenario.Bucket.Denies = client => client != follower && client.Length > 0;
        await cluster["n3"].Database.MarkArchiveAsync("after");

        Assert.Equal("first current", await _scenario.TimelinesAsync());
        Assert.Equal(written, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Outage_BeyondTheBacklogLimit_FreesTheLog_AndReportsAGap()
    {
        await using TestCluster cluster = await _scenario.StartAsync(
            new() { Members = 1, Hocon = ShortLog + "harmony.archive.max-backlog-bytes = 2MiB" });
        await _scenario.WriteAsync(cluster["n1"]);
        await cluster["n1"].Database.MarkArchiveAsync("before");
        string segment = Directory.GetFiles(Path.Combine(cluster.DataDirectoryOf("n1"), "log")).Min()!;
        _scenario.Bucket.Denies = _ => true;
        int written = await WriteMegabytesAsync(cluster["n1"]);
        DateTimeOffset inGap = TimeProvider.System.GetUtcNow();
        await Poll.UntilAsync(
            "the log is compacted",
            async () => (written = await _scenario.WriteAsync(cluster["n1"])) > 0 && !File.Exists(segment));

        _scenario.Bucket.Denies = _ => false;
        await cluster["n1"].Database.MarkArchiveAsync("after");

        Assert.Equal("first ended, gap current", await _scenario.TimelinesAsync());
        Assert.Equal(written, await _scenario.CountAsync(new() { Mark = "after" }));
        Assert.Equal(1, await _scenario.CountAsync(new() { Mark = "before" }));
        ArchiveException gap =
            await Assert.ThrowsAsync<ArchiveException>(() => _scenario.CountAsync(new() { Time = inGap }));
        Assert.Matches("timeline 1 from .*; timeline 2 from", gap.Message);
        foreach (int day in (int[])[8, 10])
        {
            _scenario.Bucket.ClockAhead = TimeSpan.FromDays(day);
            await _scenario.Archive.PruneAsync();
        }

        Assert.Empty(_scenario.Bucket.Names("1/"));
        Assert.Equal(written, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Mark_AfterObjectsWereDeleted_WaitsForANewBase_AndIsRestorable()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await cluster["n1"].Database.MarkArchiveAsync("first");
        foreach ((string prefix, Index which) in ((string, Index)[])[("1/log/", ^2), ("1/part/", ^1)])
        {
            _scenario.Bucket.Objects.TryRemove(_scenario.Bucket.Names(prefix)[which], out _);
            int written = await _scenario.WriteAsync(cluster["n1"]);

            await cluster["n1"].Database.MarkArchiveAsync(prefix);

            Assert.Equal(written, await _scenario.CountAsync(new() { Mark = prefix }));
        }
    }

    [Fact]
    public async Task CloneAndRehearsal_BesideProduction_DoNotHarmItsArchive()
    {
        await using TestCluster production = await _scenario.StartAsync(new() { Members = 1 });
        await using TestCluster staging = await TestCluster.StartAsync(new() { Members = 1 });
        await WipeAsync(staging);
        await production.StopAsync("n1");
        Copy(production.DataDirectoryOf("n1"), staging.DataDirectoryOf("n1"));
        TestNode live = await production.StartNodeAsync("n1");
        await _scenario.WriteAsync(live);
        await live.Database.MarkArchiveAsync("live");

        TestNode clone = await staging.StartNodeAsync("n1", _scenario.Hocon());
        await _scenario.WriteAsync(clone);
        await _scenario.WriteAsync(clone);
        await DegradedAsync(clone, "writes timeline 2");
        await DegradedAsync(live, "writes timeline 1");
        Assert.Equal(ArchiveFailure.Conflict, (await Refused(_scenario.Archive.PruneAsync())).Failure);
        Assert.Equal(ArchiveFailure.Conflict, (await Refused(_scenario.CountAsync())).Failure);
        await _scenario.Archive.ChooseAsync(1);
        await DegradedAsync(clone, "writes nothing");
        await HealthyAsync(production);

        await WipeAsync(staging);
        ArchiveRestoreResult copy =
            await _scenario.Archive.RestoreAsync(staging.DataDirectoryOf("n1"), new() { Name = "n1" });
        TestNode rehearsal = await staging.StartNodeAsync("n1", _scenario.Hocon());
        await _scenario.WriteAsync(rehearsal);
        await DegradedAsync(rehearsal, $"--cluster-id {copy.Member.ClusterId:x16}");
        Assert.Equal("first current, fork rejected", await _scenario.TimelinesAsync());
        Assert.Equal(1, await _scenario.CountAsync());

        // Even a forced takeover does not end production's backups.
        await _scenario.Archive.TakeOverAsync(copy.Member.ClusterId, force: true, default);
        await DegradedAsync(live, "writes timeline 4");
        await live.Database.MarkArchiveAsync("still-live");
        Assert.Equal(1, await _scenario.CountAsync(new() { Timeline = 4 }));
    }

    public void Dispose() => _scenario.Dispose();

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(Path.Combine(to, "log"));
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
        }
    }

    private async Task<int> WriteMegabytesAsync(TestNode node)
    {
        for (int i = 0; i < 30; i++)
        {
            await _scenario.WriteAsync(node, bytes: 200_000);
        }

        return await _scenario.WriteAsync(node);
    }
}
