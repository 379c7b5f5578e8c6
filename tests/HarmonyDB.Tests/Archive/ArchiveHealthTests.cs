using Akka.Actor;
using Akka.Event;
using HarmonyDB.Archive;
using HarmonyDB.Keyspace;
using HarmonyDB.Node;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class ArchiveHealthTests : IDisposable
{
    private readonly ArchiveScenario _scenario = new();

    [Fact]
    public async Task LeaderWithoutTheArchive_ShowsInHealthAndStatus_AndAFollowerUploads()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new());
        await cluster.StopAsync("n3");
        TestNode bare = await cluster.StartNodeAsync("n3", "harmony.archive.url = \"\"");
        await cluster.ConvergeAsync();
        await cluster.MoveLeaderAsync(3);

        await _scenario.WriteAsync(bare);

        await DegradedAsync(cluster["n1"], "the leader has no archive");
        await Poll.UntilAsync("status reports it", async () => !(await _scenario.Archive.StatusAsync()).IsHealthy);
        Assert.Equal(1, await _scenario.CountAsync());

        // A follower that stops uploads one more chunk, which has no restore point.
        await Poll.UntilAsync("the upload is recorded", () => ((HarmonyDb)bare.Database).LocalNode
            .Read(ArchiveRecords.Read) is var record && record.Progress.Point.Index == record.Point.Index);
        await cluster.ConvergeAsync();
        await cluster.StopAsync("n2");
        Assert.Contains(ArchiveContent.UndatedProblem, (await _scenario.Archive.StatusAsync()).Problems);

        await cluster.MoveLeaderAsync(1);
        await HealthyAsync(cluster);
    }

    [Theory]
    [InlineData("1/log/", 1)]
    [InlineData("1/log/", 3)]
    [InlineData("1/part/", 1)]
    [InlineData("1/base/", 1)]
    public async Task TruncatedObject_ShowsInStatusAndHealth_AndIsHealed(string prefix, int fromEnd)
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        await cluster.StopAsync("n1");
        _scenario.Bucket.Truncate(_scenario.Bucket.Names(prefix)[^fromEnd]);
        Assert.False((await _scenario.Archive.StatusAsync()).IsHealthy);

        Action releaseParts = _scenario.Bucket.HoldParts();
        TestNode node = await cluster.StartNodeAsync("n1");

        // The last chunk needs no base: the member uploads its entries again.
        if ((prefix, fromEnd) != ("1/log/", 1))
        {
            await DegradedAsync(node, "has lost objects");
            releaseParts();
        }

        await Poll.UntilAsync("it is healed", async () => (await _scenario.Archive.StatusAsync()).IsHealthy);
        await HealthyAsync(cluster);
        Assert.Equal(2, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Archive_OfWhichOnlyTheLastChunkIsLeft_IsHealedByARunningMember()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        await _scenario.WriteAndUploadAsync(cluster["n1"]);
        foreach (string name in _scenario.Bucket.Names().Except([_scenario.Bucket.Names("1/log/")[^1]]))
        {
            _scenario.Bucket.Objects.TryRemove(name, out _);
        }

        await _scenario.WriteAndUploadAsync(cluster["n1"]);

        Assert.Equal(2, await _scenario.CountAsync());
    }

    [Fact]
    public async Task GracefulStop_BesideAHungRequest_UploadsTheRest()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        _scenario.Bucket.Denies = _ => true;
        await _scenario.WriteAsync(cluster["n1"]);
        await DegradedAsync(cluster["n1"], "403");
        var hung = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _scenario.Bucket.Before = (action, _) =>
            action == "create" && hung.TrySetResult() ? new TaskCompletionSource().Task : Task.CompletedTask;
        _scenario.Bucket.Denies = _ => false;
        await hung.Task.WaitAsync(TimeSpan.FromSeconds(50));

        await cluster.StopAsync("n1");

        Assert.Equal(1, await _scenario.CountAsync());
    }

    [Fact]
    public async Task GracefulStop_WhoseUploadFails_LogsWhatIsMissing()
    {
        await using TestCluster cluster =
            await _scenario.StartAsync(new() { Members = 1, Hocon = "akka.loglevel = ERROR" });
        using var errors = Inbox.Create(cluster["n1"].System);
        cluster["n1"].System.EventStream.Subscribe(errors.Receiver, typeof(Error));
        _scenario.Bucket.Before = (_, _) => throw new ArchiveStoreException("403", isTransient: false);
        await _scenario.WriteAsync(cluster["n1"]);

        await ((HarmonyDb)cluster["n1"].Database).StopAsync();

        object error = await errors.ReceiveAsync(TimeSpan.FromSeconds(30));
        Assert.Matches(@"could not upload entries \d+ to \d+ .*403", error.ToString());
    }

    [Fact]
    public async Task Base_UploadsSeveralPartsAtOnce_ButNotAll()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        for (int i = 0; i < 24; i++)
        {
            await _scenario.WriteAsync(cluster["n1"], bytes: 1 << 20);
        }

        Action releaseParts = _scenario.Bucket.HoldParts();
        (Func<string, string, Task> hold, int held) = (_scenario.Bucket.Before, 0);
        _scenario.Bucket.Before = (action, name) =>
        {
            Interlocked.Add(ref held, hold(action, name).IsCompleted ? 0 : 1);
            return hold(action, name);
        };
        Task upload = ArchiveOf(cluster["n1"]).UploadBaseAsync(default);
        await Poll.UntilAsync("parts are in flight", () => held >= ArchiveObjects.ParallelParts);
        await _scenario.WriteAndUploadAsync(cluster["n1"]);

        Assert.Equal(ArchiveObjects.ParallelParts, held);
        releaseParts();
        await upload;
        Assert.Equal(25, await _scenario.CountAsync());
    }

    [Fact]
    public async Task Base_WhosePartsWerePrunedWhileItWaitedForTheLog_GetsNoManifest()
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _scenario.Bucket.Before = (action, name) =>
            action == "create" && name.Split('/') is [_, "log", _] ? resumed.Task : Task.CompletedTask;
        Task upload = ArchiveOf(cluster["n1"]).UploadBaseAsync(default);
        await Poll.UntilAsync("its part is there", () => _scenario.Bucket.Names("1/part/").Length == 2);

        await _scenario.PruneAllAsync();
        resumed.SetResult();

        await Refused(upload);
        Assert.Empty((await _scenario.Archive.StatusAsync()).Problems);
    }

    public void Dispose() => _scenario.Dispose();
}
