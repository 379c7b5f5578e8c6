using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class ArchiveTakeoverTests : IDisposable
{
    private static readonly ArchiveRestoreOptions TakeOver = new() { Name = "n1", TakeOver = true };

    private readonly ArchiveScenario _scenario = new();

    [Fact]
    public async Task Takeovers_AreRestorableBeforeTheirFirstBase_AndPruningKeepsWhatTheyBuildOn()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        ulong kept = await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await ArchiveOf(cluster["n1"]).UploadBaseAsync(default);
        Action releaseParts = _scenario.Bucket.HoldParts();

        foreach (ulong? index in (ulong?[])[kept, null])
        {
            await WipeAsync(cluster);
            await _scenario.Archive.RestoreAsync(cluster.DataDirectoryOf("n1"), TakeOver with { Index = index });
            await _scenario.WriteAndUploadAsync(await cluster.StartNodeAsync("n1"));
            await HealthyAsync(cluster);
            await _scenario.PruneAllAsync();
        }

        Assert.Empty(_scenario.Bucket.Names("3/base/"));
        Assert.Equal(3, await _scenario.CountAsync());
        ArchiveException twice = await Refused(_scenario.CountAsync(new() { Index = kept + 3 }));
        Assert.Contains("timelines 1 and 2", twice.Message, StringComparison.Ordinal);

        MemoryBucket incomplete = _scenario.Bucket.Copy();
        Array.ForEach(incomplete.Names("3/"), name => incomplete.Objects.TryRemove(name, out _));
        Assert.Equal(ArchiveFailure.Damaged, (await Refused(_scenario.CountAsync(null, incomplete))).Failure);

        releaseParts();
        await ArchiveOf(cluster["n1"]).UploadBaseAsync(default);
        await _scenario.PruneAllAsync();
        Assert.Empty(_scenario.Bucket.Names("1/").Concat(_scenario.Bucket.Names("2/")));
        Assert.Equal(3, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Takeover_BesideAnIdleCluster_IsRefused_AndAnAbandonedOneLetsItContinue()
    {
        await using TestCluster cluster =
            await _scenario.StartAsync(new() { Members = 1, Hocon = "harmony.archive.upload-interval = 3s" });
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        string directory = _scenario.NewDirectory();

        ArchiveException refusal = await Refused(_scenario.Archive.RestoreAsync(directory, TakeOver));
        Assert.Contains("still uploads", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(ArchiveFailure.Conflict, (await Refused(_scenario.Archive.TakeOverAsync(7))).Failure);
        Assert.Equal("first current", await _scenario.TimelinesAsync());

        await _scenario.Archive.RestoreAsync(directory, TakeOver with { Force = true });
        await _scenario.WriteAndUploadAsync(await cluster.RestartAsync("n1"));
        Assert.Equal("first current, takeover ended", await _scenario.TimelinesAsync());
        Assert.Equal(2, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Takeover_TheOldClusterReturnsDuringTheDownload_IsRefused()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await cluster.StopAsync("n1");
        var upload = new Lazy<Task>(
            async () => await _scenario.WriteAndUploadAsync(await cluster.StartNodeAsync("n1")));

        ArchiveException refusal = await Refused(
            _scenario.Archive.RestoreAsync(_scenario.NewDirectory(), TakeOver with { Progress = WaitForUpload }));

        Assert.True(upload.IsValueCreated, "The download did not begin.");
        Assert.Contains("still uploads", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("first current", await _scenario.TimelinesAsync());

        void WaitForUpload(double progress) => upload.Value.GetAwaiter().GetResult();
    }

    [Fact]
    public async Task Move_ToAnOlderCopyOfTheBucket_LosesNoState_AlsoIfAnOldLeaderReturns()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        MemoryBucket copy = _scenario.Bucket.Copy();
        await _scenario.WriteAndUploadAsync(cluster["n1"]);

        foreach (MemoryBucket bucket in (MemoryBucket[])[copy, _scenario.Bucket, copy])
        {
            await cluster.StopAsync("n1");
            await _scenario.WriteAndUploadAsync(
                await cluster.StartNodeAsync("n1", $"harmony.archive.url = \"{bucket.Url}\""));
        }

        Assert.Empty((await _scenario.Open(copy).StatusAsync()).Problems);
        Assert.Equal(1, await _scenario.CountAsync(new() { Mark = "m1" }, copy));
        Assert.Equal(3, await _scenario.CountAsync(new() { Mark = "m3" }, copy));
        Assert.Equal(4, await _scenario.CountAsync(null, copy));
    }

    [Fact]
    public async Task EmptyCluster_ThatIsGivenAnothersArchiveLater_AdvisesARestore_AndNeverPrunesIt()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await WipeAsync(cluster);

        await (await cluster.StartNodeAsync("n1", "harmony.archive.url = off")).Database.AlarmsAsync();
        await cluster.StopAsync("n1");
        TestNode empty = await cluster.StartNodeAsync("n1");
        await DegradedAsync(empty, "harmony archive restore");
        Assert.DoesNotContain("choose", ArchiveOf(empty).Problem, StringComparison.Ordinal);

        await _scenario.Archive.TakeOverAsync((await empty.Database.StatusAsync()).Header.ClusterId, true, default);
        await HealthyAsync(cluster);
        await _scenario.PruneAllAsync();
        Assert.Equal(1, await _scenario.CountAsync(new() { Timeline = 1 }));
    }

    public void Dispose() => _scenario.Dispose();
}
