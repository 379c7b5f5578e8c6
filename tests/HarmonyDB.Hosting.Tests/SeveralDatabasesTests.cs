using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>What concerns the databases of a node together.</summary>
[Trait("Speed", "Slow")]
public sealed class SeveralDatabasesTests
{
    [Fact]
    public async Task Resolvers_ThatFollowDifferentDatabases_DegradeHealth_UntilOneLeaves()
    {
        await using var hosts = new TestHosts();
        IReadOnlyList<int> ports = FreePorts.Take(3);
        IHost first = await StartAsync(0, ["orders", "billing"], decider: null);
        IHost agreeing = await StartAsync(1, ["billing", "orders"], decider: "orders");
        IHost differing = await StartAsync(2, ["billing", "orders"], decider: null);

        foreach (IHost host in (IHost[])[first, agreeing])
        {
            await Poll.UntilAsync("it names both", async () =>
                await HealthAsync(host) is { Status: HealthStatus.Degraded, Description: { } text }
                && text.Contains("\"orders\" here, and the database \"billing\" on", StringComparison.Ordinal));
        }

        await differing.StopAsync();
        await Poll.UntilAsync("it is healthy", async () => (await HealthAsync(first)).Status == HealthStatus.Healthy);

        Task<IHost> StartAsync(int node, string[] names, string? decider) => hosts.StartAsync(akka => names.Aggregate(
            TestHosts.InCluster(akka, ports[node], ports[0], node == 0 ? "harmony" : "web"),
            (all, name) => all.WithHarmonyDb(hosts.In(
                name, db => (db.Name, db.ExpectedMembers, db.DecidesSplitBrain) = (name, 1, name == decider)))));

        static async Task<HealthReportEntry> HealthAsync(IHost host) =>
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
                .Entries["akka.harmonydb.orders"];
    }

    [Fact]
    public async Task Start_WarnsOfAMissingArchive_AndRefusesASharedOneAndTwoDeciders()
    {
        await using var hosts = new TestHosts();
        string archive = Path.Combine(hosts.Root, "archive");

        var refusal = await Assert.ThrowsAsync<ConfigurationProblemException>(() => hosts.StartAsync(akka => akka
            .WithHarmonyDb(hosts.In("a", db => db.DecidesSplitBrain = true))
            .WithHarmonyDb(hosts.In("b", db => (db.Name, db.DecidesSplitBrain) = ("b", true)))
            .WithHarmonyDb(hosts.In("c", db => db.Name = "c"))
            .WithHarmonyArchive(options => (options.Url, options.Unencrypted) = (archive, true))
            .WithHarmonyArchive(options => (options.Url, options.Unencrypted) = ($"{archive}/", true), "b")));

        Assert.Contains("choose one", refusal.Message, StringComparison.Ordinal);
        Assert.Matches("one archive for the unnamed database and the database \"b\"", refusal.Message);
        Assert.True(hosts.HasWarned("no archive for the database \"c\""));
    }

    [Fact]
    public async Task EachPort_ListsAllDatabases()
    {
        await using var hosts = new TestHosts();
        string[] urls = [.. FreePorts.Take(2).Select(port => $"http://127.0.0.1:{port}")];
        await hosts.StartAsync(akka => akka
            .WithHarmonyDb(hosts.In("a")).WithEtcdApi(urls[0])
            .WithHarmonyDb(hosts.In("b", db => db.Name = "b")).WithEtcdApi(urls[1], "b"));
        using var http = new HttpClient();

        using var response = await http.PostAsync(new Uri($"{urls[1]}/v3/node/databases"), null);

        JsonElement list = JsonElement.Parse(await response.Content.ReadAsStringAsync()).GetProperty("databases");
        Assert.Equal(urls, list.EnumerateArray().Select(database => $"{database.GetProperty("urls")[0]}"));
        Assert.True(list[1].GetProperty("is_current").GetBoolean());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TestCluster_GivesADatabaseItsOwnMembers(bool fromAkkaCluster)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            Members = 1,
            NodesWithoutData = 3,
            MembersFromAkkaCluster = fromAkkaCluster,
            StableLeader = true,
            DatabaseMembers = new Dictionary<string, string[]> { ["billing"] = ["c1", "c2", "c3"] },
        });
        await HarmonyDb.Connect(cluster["n1"].System, "billing").PutAsync("k"u8.ToArray(), default);

        Assert.Equal(["c1", "c2", "c3"], cluster.MembersOf("billing").Select(node => node.Name));
        Assert.NotSame(await cluster.MoveLeaderAsync("billing"), await cluster.LeaderAsync("billing"));
        Assert.True(Directory.Exists(cluster.DataDirectoryOf("c1", "billing")));
        await Task.WhenAll(cluster.CrashAsync("c2"), cluster.CrashAsync("c3"));
        await cluster["c1"].Database.PutAsync("other"u8.ToArray(), default);
        Assert.Null(await cluster["c1"].Database.GetAsync("k"u8.ToArray()));
    }
}
