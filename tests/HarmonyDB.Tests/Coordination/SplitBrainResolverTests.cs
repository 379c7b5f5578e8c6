using Akka.Actor;
using Akka.Cluster;
using Akka.Coordination;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Coordination;

/// <summary>The split brain resolver, in test clusters whose members come from Akka.Cluster.</summary>
[Trait("Speed", "Slow")]
public sealed class SplitBrainResolverTests
{
    // What release 0.3.0 runs by default.
    private const string LeaseMajority = "akka.cluster.split-brain-resolver.active-strategy = lease-majority";

    private const string StableAfter = "akka.cluster.split-brain-resolver.stable-after";

    private static readonly TestClusterOptions Three = new() { MembersFromAkkaCluster = true, StableLeader = true };
    private static readonly byte[] Key = [1];

    [Fact]
    public async Task LinkBetweenFollowersBreaks_OneIsDowned_AndRejoinsAfterARestart()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(Three with { Spares = 1 });
        TestNode leader = await cluster.LeaderAsync();
        TestNode[] followers = [.. cluster.Nodes.Take(3).Except([leader])];
        using var warnings = Inbox.Create(leader.System);
        foreach (TestNode node in cluster.Nodes)
        {
            node.System.EventStream.Subscribe(warnings.Receiver, typeof(Akka.Event.Warning));
        }

        cluster.CutLink(followers[0].Name, followers[1].Name);

        TestNode downed = Assert.Single(cluster.Nodes.Except(await cluster.SettleAsync()));
        Assert.Contains(downed, followers);
        object logged = warnings.ReceiveWhere(
            warning => $"{warning}".Contains("resolver downs", StringComparison.Ordinal), TimeSpan.FromSeconds(50));
        Assert.Matches("because (the nodes that remain|this node is cut off)", $"{logged}");
        await cluster["n4"].Database.PutAsync(Key, Key);

        cluster.Heal();
        TestNode restarted = await cluster.RestartAsync(downed.Name);
        Assert.Equal(4, (await cluster.SettleAsync()).Count);
        Assert.NotNull(await restarted.Database.GetAsync(Key));
    }

    [Fact]
    public async Task Partition_TheSmallerSideHasTheQuorum_AndOnlyItSurvives()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            Three with { Spares = 1, NodesWithoutData = 1, Zones = ["a", "b", "c"], Databases = ["orders"] });
        Assert.Equal(
            ["n1", "n4"], Names(cluster.Nodes.Where(node => Cluster.Get(node.System).SelfRoles.Contains("zone-a"))));

        cluster.Partition(["n2", "n3"]);

        Assert.Equal(["n2", "n3"], Names(await cluster.SettleAsync()));
        await cluster["n2"].Database.PutAsync(Key, Key);
        await HarmonyDb.Connect(cluster["n2"].System, "orders").PutAsync(Key, Key);
    }

    [Fact]
    public async Task VoterCrashesBeforeANewcomerHasData_TheNewcomerFindsTheQuorum_AndSurvives()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(Three with
        {
            Hocon = $"{DowningDefaults.Lease}.lease-operation-timeout = 20s, {StableAfter} = 1h",
        });

        // While a node is unreachable, no other becomes Up, and so none gets data.
        await cluster.CrashAsync("n3");
        TestNode newcomer = await cluster.AddMemberAsync();
        await Poll.UntilAsync("it is joining", () => Cluster.Get(newcomer.System).State.Members.Count > 0);

        Assert.True(await LeaseProvider.Get(newcomer.System).GetLease("test", DowningDefaults.Lease, "n4").Acquire());

        // This newcomer is the only node that decides.
        await cluster.StartNodeAsync(cluster.Layout.ReserveMember(), $"{StableAfter} = 3s");
        Assert.Equal(["n1", "n2", "n4", "n5"], Names(await cluster.SettleAsync()));
        await cluster["n1"].Database.PutAsync(Key, Key);
    }

    [Fact]
    public async Task NoQuorum_AllAreDowned_AndResumeAfterARestart()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(Three with { Members = 1, Spares = 1 });
        await cluster["n1"].Database.PutAsync(Key, Key);

        await cluster.CrashAsync("n1");

        Assert.Empty(await cluster.SettleAsync());
        await cluster.StartNodeAsync("n1");
        await cluster.StartNodeAsync("n2");
        Assert.NotNull(await cluster["n2"].Database.GetAsync(Key));
    }

    [Fact]
    public async Task NoDatabaseYet_NoSideSurvives()
    {
        await using var cluster = new TestCluster(Three);
        await cluster.StartNodeAsync("n1");
        await cluster.StartNodeAsync("n2");
        await cluster.SettleAsync();

        cluster.Isolate("n1");

        Assert.Empty(await cluster.SettleAsync());
    }

    // Under lease-majority only a side's lowest address decides. Here that is an upgraded node on both sides, so the
    // others depend on it, the Raft leader included; or else it is on neither side.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RollingUpgradeFromLeaseMajority_OnlyTheSideWithTheQuorumSurvives(bool lowestAreUpgraded)
    {
        await using var cluster = new TestCluster(Three with { NodesWithoutData = 1 });
        string[] majority = ByAddress("n1", "n2");
        string[] minority = ByAddress("n3", "c1");
        foreach (string name in cluster.Layout.Founders.Concat(cluster.Layout.WithoutData))
        {
            bool isUpgraded = (name == majority[0] || name == minority[0]) == lowestAreUpgraded;
            TestNode node = await cluster.StartNodeAsync(name, isUpgraded ? "" : LeaseMajority);
            Assert.Equal(
                isUpgraded, Cluster.Get(node.System).DowningProvider.DowningActorProps.Type == typeof(DowningActor));
        }

        await cluster.SettleAsync();
        if (await cluster.LeaderAsync() != cluster[majority[1]])
        {
            await cluster.MoveLeaderAsync((await cluster[majority[1]].Database.StatusAsync()).Header.MemberId);
        }

        cluster.Partition(majority);

        Assert.Equal(["n1", "n2"], Names(await cluster.SettleAsync()));
        await cluster["n1"].Database.PutAsync(Key, Key);

        string[] ByAddress(params string[] names) => [.. names.OrderBy(cluster.Layout.PortOf)];
    }

    [Fact]
    public async Task OptionsThatDoNotFit_AreRejected()
    {
        TestClusterOptions[] wrong =
        [
            new() { Spares = 1 }, new() { Zones = ["a"] },
            Three with { Members = 2 }, Three with { Spares = 9 }, Three with { Zones = [""] },
        ];

        await Assert.AllAsync(
            wrong, one => Assert.ThrowsAnyAsync<ArgumentException>(() => TestCluster.StartAsync(one)));
    }

    private static IEnumerable<string> Names(IEnumerable<TestNode> nodes) => nodes.Select(node => node.Name);
}
