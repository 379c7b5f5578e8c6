using Akka.Cluster;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The test kit's nodes with a connection string.</summary>
[Trait("Speed", "Slow")]
public sealed class ConnectedTestKitTests
{
    [Fact]
    public async Task Node_FollowsCrashesRestartsAndPartitions_AndEachWriteAppliesOnce()
    {
        (byte[] key, byte[] value) = ([1], [2]);
        await using TestCluster cluster = await TestCluster.StartAsync(new() { ConnectedNodes = 1 });    // a1

        await cluster.CrashAsync((await cluster.LeaderAsync()).Name);
        await cluster["a1"].Database.PutAsync(key, value);

        foreach (TestNode member in cluster.Members)
        {
            await cluster.StopAsync(member.Name);
        }

        IHarmonyDb database = cluster["a1"].Database;
        Task duringOutage = database.PutAsync(key, value);
        await Task.WhenAll(cluster.RestartAsync("n1"), cluster.RestartAsync("n2"), cluster.RestartAsync("n3"));
        await duringOutage;

        cluster.CutLink("a1", (await cluster.LeaderAsync()).Name);
        await database.PutAsync(key, value);

        cluster.Isolate("a1");
        Task cutOff = database.PutAsync(key, value);
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => database.WithTimeout(TimeSpan.FromMilliseconds(300)).GetAsync(key));
        Assert.Equal(3, (await cluster["n1"].Database.GetAsync(key))!.Version);
        cluster.Heal();
        await cutOff;

        await cluster.CrashAsync("a1");
        Assert.Equal(4, (await (await cluster.RestartAsync("a1")).Database.GetAsync(key))!.Version);
    }

    [Fact]
    public async Task Nodes_FormTheirOwnAkkaCluster_ReachNamedDatabases_AndSkipTheMembersSettings()
    {
        byte[] key = [1];
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            Members = 1,
            MembersFromAkkaCluster = true,
            ConnectedNodes = 2,
            Databases = ["orders"],
            Hocon = "harmony.raft.lease-reads = on",
        });

        await HarmonyDb.Connect(cluster["a2"].System, "orders").PutAsync(key, key);

        Assert.NotNull(await HarmonyDb.Connect(cluster["n1"].System, "orders").GetAsync(key));
        Assert.Null(await cluster["a1"].Database.GetAsync(key));
        Assert.Equal([2, 2, 1], cluster.Nodes.Select(node => Cluster.Get(node.System).State.Members.Count));
        Assert.Throws<ArgumentException>(() => cluster.ConnectionStringOf("n1"));
        Assert.Throws<ArgumentException>(() => cluster.ConnectionStringOf("a1", "other"));
    }
}
