using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>All volumes are lost, and the members restore the archive while the application runs.</summary>
[Trait("Speed", "Slow")]
public sealed class AutomaticRestoreTests : IDisposable
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(300);

    private readonly TemporaryFolder _folder = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OneCopyOfThree_AcknowledgesNoWrite_AlsoAfterARestart(bool fromAkkaCluster)
    {
        await using TestCluster cluster = await StartAsync(new() { MembersFromAkkaCluster = fromAkkaCluster });
        await RestoreOnOneAsync(cluster);
        Assert.Equal(HealthLevel.Unhealthy, HealthOf(cluster["n1"]).Level);

        await cluster.CrashAsync("n1");
        TestNode restored = await cluster.StartNodeAsync("n1");
        Task write = restored.Database.WithTimeout(Plugins.Timeout).PutAsync(Key, Key);
        await AssertWaitsAsync(restored);
        await restored.Database.MarkArchiveAsync("behind-a-waiting-write");
        Assert.False(write.IsCompleted);

        await cluster.StartNodeAsync("n2");
        await write;
        await Poll.UntilAsync("n1 is ready", () => HealthOf(restored).Level != HealthLevel.Unhealthy);
        await Poll.UntilAsync("the wait is over for good", () => !IsMarked(cluster));
    }

    [Fact]
    public async Task OneCopyOfThree_TakesNoForwardedWrite_UntilThereAreTwo()
    {
        await using TestCluster cluster = await StartAsync(new());
        await RestoreOnOneAsync(cluster);
        await AssertWaitsAsync(cluster["n1"]);
        ulong clusterId = (await cluster["n1"].Database.StatusAsync()).Header.ClusterId;
        var put = new CommandBatch { Commands = { new Command { Put = new() { Key = ByteString.CopyFrom(Key) } } } };
        ActorSelection leader = cluster["n1"].System.ActorSelection("/user/harmony/client");

        Assert.Equal(BatchOutcome.NotTaken, (await ForwardAsync()).Outcome);

        await cluster.StartNodeAsync("n2");
        await Poll.UntilAsync("it is applied", async () => (await ForwardAsync()).Outcome == BatchOutcome.Applied);

        Task<ForwardedBatchResponse> ForwardAsync() =>
            leader.Ask<ForwardedBatchResponse>(new ForwardedBatch(clusterId, 1, put.ToByteArray()), Plugins.Timeout);
    }

    [Fact]
    public async Task OneCopyOfThree_ServesOnceRestoreIfEmptyIsOff()
    {
        await using TestCluster cluster = await StartAsync(new());
        await RestoreOnOneAsync(cluster);

        await cluster.CrashAsync("n1");
        TestNode alone = await cluster.StartNodeAsync("n1", "harmony.archive.restore-if-empty = off");

        await alone.Database.PutAsync(Key, Key);
        Assert.False(IsMarked(cluster));
    }

    [Fact]
    public async Task PluginCalls_OutlastTheirDefaultTimeout_OnEveryNode_ButNoExplicitOne()
    {
        await using TestCluster cluster = await StartAsync(new() { Members = 5, NodesWithoutData = 1 });
        await RestoreOnOneAsync(cluster);
        await cluster.StartNodeAsync("n2");
        await Poll.UntilAsync(
            "n2 has the data",
            () => HealthOf(cluster["n1"]).Text!.Contains("on 2 of 5 members", StringComparison.Ordinal));
        await Poll.UntilAsync(
            "all nodes know of the restore",
            () => cluster.Nodes.All(node => node.Database
                is HarmonyDb { Serving.Restore: not RestoreWait.None }
            or RemoteAccess.DatalessDatabase { AwaitsRestore: true }));

        Task[] waiting = [.. cluster.Nodes.Select(node => AppendAsync(node.System, Brief, isDefault: true))];
        await Task.WhenAll(cluster.Nodes.Select(node =>
            Assert.ThrowsAnyAsync<HarmonyException>(() => AppendAsync(node.System, 4 * Brief, isDefault: false))));
        Assert.DoesNotContain(waiting, call => call.IsCompleted);
        Assert.Equal(HealthLevel.Unhealthy, ((HarmonyDb)cluster["n2"].Database).Readiness.IfNotReadable.Level);

        await cluster.StartNodeAsync("n3");
        await Task.WhenAll(cluster.Nodes.Select(node => AppendAsync(node.System, Plugins.Timeout, isDefault: true)));
    }

    [Fact]
    public void DefaultTimeout_RunsAgainAfterTheRestore()
    {
        var clock = new Clock();
        var settings = PluginSettings.From(
            HarmonyPersistence.JournalId, PluginSettings.Defaults.GetConfig(HarmonyPersistence.JournalId));
        var deadline = new CallDeadline(settings, () => clock.Seconds <= 2000, clock);
        long started = deadline.Start();

        foreach ((int seconds, bool hasTime) in ((int, bool)[])[(2000, true), (2061, true), (2121, false)])
        {
            clock.Seconds = seconds;
            Assert.Equal(hasTime, deadline.HasTime(started));
        }
    }

    public void Dispose() => _folder.Dispose();

    private static HealthVerdict HealthOf(TestNode node) => ((HarmonyDb)node.Database).Readiness.IfReadable;

    private static bool IsMarked(TestCluster cluster) =>
        Directory.EnumerateFiles(cluster.DataDirectoryOf("n1"), "majority-*").Any();

    private static async Task AppendAsync(ActorSystem system, TimeSpan timeout, bool isDefault)
    {
        var settings = new PluginSettings("journal", null, "", null, timeout) { HasDefaultTimeout = isDefault };
        await new PluginStore(system, settings).CallAsync(
            "write",
            "id",
            streams => streams.AppendAsync(new($"{Guid.NewGuid()}", [new StreamEvent(1, Key)])),
            CancellationToken.None);
    }

    private static async Task AssertWaitsAsync(TestNode restored)
    {
        Assert.NotNull(await restored.Database.GetAsync(Key));
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => restored.Database.WithTimeout(Brief).PutAsync(Key, Key));
        Assert.Equal(HealthLevel.Unhealthy, HealthOf(restored).Level);
        Assert.Contains("on 1 of 3 members", HealthOf(restored).Text, StringComparison.Ordinal);
    }

    private Task<TestCluster> StartAsync(TestClusterOptions options) => TestCluster.StartAsync(options with
    {
        StableLeader = true,
        Hocon = $$"""
            akka.cluster.failure-detector.acceptable-heartbeat-pause = 1m
            harmony.archive {
              url = "{{Directory.CreateDirectory(_folder.File("archive")).FullName.Replace('\\', '/')}}"
              unencrypted = on, upload-interval = 100ms, restore-if-empty = on, restore-after = 1ms
            }
            """,
    });

    // The archive is missing until n1 has seen that all directories are empty, and the other members have crashed.
    private async Task RestoreOnOneAsync(TestCluster cluster)
    {
        await Poll.UntilAsync("there is a base", () => HealthOf(cluster["n1"]).Level == HealthLevel.Healthy);
        await cluster["n1"].Database.PutAsync(Key, Key);
        await cluster["n1"].Database.MarkArchiveAsync("written");
        string[] names = [.. cluster.Members.Select(node => node.Name)];
        await Task.WhenAll(names.Select(cluster.CrashAsync));
        Directory.Move(_folder.File("archive"), _folder.File("away"));
        foreach (string name in names)
        {
            Directory.Delete(cluster.DataDirectoryOf(name), recursive: true);
            await cluster.StartNodeAsync(name);
        }

        var first = (HarmonyDb)cluster["n1"].Database;
        await Poll.UntilAsync("n1 waits for the archive", () => first.View.AwaitsArchive);
        Assert.All(
            cluster.Members, node => Assert.NotEqual(RestoreWait.None, ((HarmonyDb)node.Database).Serving.Restore));
        await Task.WhenAll(names[1..].Select(cluster.CrashAsync));
        Directory.Move(_folder.File("away"), _folder.File("archive"));
        await Poll.UntilAsync("n1 has restored the archive", () => !first.View.Identity.IsBlank);
    }

    private sealed class Clock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
