using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.TestActors;
using Akka.TestKit.Xunit2;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>HarmonyDB.TestKit through its public API, as an application's tests use it.</summary>
[Trait("Speed", "Slow")]
public sealed class TestKitTests() : TestKit(TestSettings.ForActors)
{
    private static readonly byte[] Key = Bytes("key");

    [Fact]
    public async Task StableLeader_WhoseThreadStallsForThreeElectionTimeouts_StillLeads()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new() { StableLeader = true });
        var leader = (HarmonyDb)(await cluster.LeaderAsync()).Database;
        ulong term = (await leader.PutAsync(Key, Key)).Header.RaftTerm;
        Func<bool> keeper = leader.LocalNode.IsLeaderKnownAlive;
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        leader.LocalNode.IsLeaderKnownAlive = () =>
        {
            SpinWait.SpinUntil(() => resumed.Task.IsCompleted, 3 * leader.Settings.All.Raft.ElectionTimeoutMaximum);
            resumed.TrySetResult();
            return keeper();
        };
        await resumed.Task;

        Assert.Equal(term, (await leader.PutAsync(Key, Key)).Header.RaftTerm);
    }

    [Fact]
    public async Task Partition_LeaderIsIsolated_TheMajorityContinues_AndItCatchesUpAfterHealing()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            NodesWithoutData = 1,
            NodeStarted = node => node.System.ActorOf(SimpleEchoActor.Props(), "echo"),
        });
        TestNode old = await cluster.LeaderAsync();
        IHarmonyDb client = cluster["c1"].Database;
        ActorSelection echo = cluster["c1"].System.ActorSelection($"{old.Address}/user/echo");
        TestProbe probe = CreateTestProbe(cluster["c1"].System);
        await client.PutAsync(Key, Bytes("before"));
        await cluster.ConvergeAsync();

        cluster.Isolate(old.Name);

        Assert.NotSame(old, await cluster.LeaderAsync());
        await client.PutAsync(Key, Bytes("during"));
        Assert.Equal("before", Text((await old.Database.GetAsync(Key, ReadConsistency.Serializable))!.Value));
        echo.Tell("lost", probe);
        await probe.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));

        cluster.Heal();

        await cluster.ConvergeAsync();
        Assert.Equal("during", Text((await old.Database.GetAsync(Key, ReadConsistency.Serializable))!.Value));
        await AwaitAssertAsync(
            async () => Assert.Equal("back", await echo.Ask("back", TimeSpan.FromSeconds(1))),
            TimeSpan.FromSeconds(50));
    }

    [Fact]
    public async Task Crash_RunsNoShutdown_AndTheRestartedNodeHasAllDatabases()
    {
        var starts = 0;
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            Members = 1,
            SystemName = "shop",
            Databases = ["orders"],
            NodeStarted = _ => starts++,
        });
        TestNode crashed = cluster["n1"];
        await crashed.Database.PutAsync(Key, Bytes("unnamed"));
        await HarmonyDb.Connect(crashed.System, "orders").PutAsync(Key, Bytes("orders"));

        await cluster.CrashAsync("n1");
        TestNode restarted = await cluster.RestartAsync("n1");

        Assert.Null(CoordinatedShutdown.Get(crashed.System).ShutdownReason);
        Assert.True((await ((HarmonyDb)crashed.Database).Completion).Failed);
        Assert.Equal((false, true, 2), (crashed.IsRunning, restarted.IsRunning, starts));
        Assert.Equal("orders", Text((await HarmonyDb.Connect(restarted.System, "orders").GetAsync(Key))!.Value));

        TestNode added = await cluster.AddMemberAsync();
        Assert.Equal("unnamed", Text((await added.Database.GetAsync(Key))!.Value));
    }

    [Fact]
    public async Task Misuse_Throws_AndDisposingDeletesTheData()
    {
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => TestCluster.StartAsync(new() { Members = 0 }));
        await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => TestCluster.StartAsync(new() { Hocon = "harmony.typo = 1" }));
        TestCluster cluster = await TestCluster.StartAsync(new() { Members = 1 });
        await using (cluster)
        {
            Assert.Throws<ArgumentException>(() => cluster.Isolate("n9"));
            Assert.Throws<ArgumentException>(() => cluster.Partition(["n1"], ["n1"]));
            await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StartNodeAsync("n1"));
            await cluster.StopAsync("n1");
            Assert.Throws<InvalidOperationException>(() => cluster["n1"]);
            Assert.True(Directory.Exists(cluster.DataDirectoryOf("n1")));
        }

        Assert.False(Directory.Exists(cluster.DataDirectoryOf("n1")));
    }
}
