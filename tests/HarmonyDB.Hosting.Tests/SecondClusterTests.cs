using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Remoting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Nodes of one database in two Akka.Clusters. Of each four nodes, the last has no data.</summary>
[Trait("Speed", "Slow")]
public sealed class SecondClusterTests : IAsyncLifetime
{
    // The resolver never decides, and a terminated node does not leave.
    private const string Settings = """
        akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms }
        akka.cluster.split-brain-resolver.stable-after = 1h
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        """;

    private readonly TestHosts _hosts = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(7);
    private readonly Dictionary<int, ActorSystem> _nodes = [];
    private int[] _servers = [];
    private int? _keepsRunning;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Values.Select(node => node.Terminate()));
        await _hosts.DisposeAsync();
        Environment.ExitCode = 0;
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MostVotersRestartIntoANewCluster_TheOldOneEnds(bool areListed)
    {
        await FormAsync([0, 1, 2, 3], areListed);
        await WriteAsync(0, 1, 2, 3);

        await Task.WhenAll(_nodes[0].Terminate(), _nodes[1].Terminate());
        await FormAsync([0, 1], areListed);

        await Poll.UntilAsync("the old cluster has ended", () => HasEnded(2) && HasEnded(3));
        Assert.True(_hosts.HasWarned("most voters are in another Akka.Cluster"));
        await WriteAsync(0, 1);
    }

    [Fact(Timeout = 180_000)]
    public async Task OneVoterRestartsIntoANewCluster_ThatOneEnds_WithItsNodeWithoutData()
    {
        await FormAsync([0, 1, 2]);
        await WriteAsync(0, 1, 2);

        await _nodes[0].Terminate();
        await FormAsync([3, 0]);

        await Poll.UntilAsync("the new cluster has ended", () => HasEnded(0) && HasEnded(3));
        await WriteAsync(1, 2);
    }

    [Fact(Timeout = 180_000)]
    public async Task OnlySeedNode_RejoinsTheOthers_AndListedMembersInClustersOfTheirOwnKeepRunning()
    {
        await FormAsync([4, 5], areListed: true);
        await FormAsync([6], areListed: true);
        await FormAsync([0, 1, 2]);
        await WriteAsync(0, 1, 2, 6);

        await _nodes[0].Terminate();
        await StartAsync(0, areListed: false, AddressOf(0));

        var seed = Cluster.Get(_nodes[0]);
        await Poll.UntilAsync("the seed node is up", () => seed.SelfMember.Status == MemberStatus.Up);
        Assert.Equal(3, seed.State.Members.Count);
        Assert.False(_hosts.HasWarned("is the only seed node"));
        Assert.False(_hosts.HasWarned("downs itself"));
        await WriteAsync(0, 6);
    }

    [Fact(Timeout = 180_000)]
    public async Task OnlySeedNode_FoundsAClusterAfterAFullStop_AndWithoutDataItWarns()
    {
        await FormAsync([0, 1, 2]);
        await WriteAsync(0, 1, 2);
        await Task.WhenAll(_nodes.Values.Select(node => node.Terminate()));

        await StartAsync(0, areListed: false, AddressOf(0));
        await StartAsync(1, areListed: false, AddressOf(0));
        await WriteAsync(0, 1);
        Assert.False(_hosts.HasWarned("is the only seed node"));

        await StartAsync(3, areListed: false, AddressOf(3));
        await Poll.UntilAsync("the node without data warns", () => _hosts.HasWarned("is the only seed node"));
    }

    [Fact(Timeout = 180_000)]
    public async Task AllSeedNodesRestartIntoANewCluster_ItsVoterKeepsVoting()
    {
        await FormAsync([0, 1, 2]);
        await WriteAsync(0, 1, 2);

        await _nodes[0].Terminate();
        await StartAsync(3, areListed: false, AddressOf(3), AddressOf(0));
        IHost voter = await StartAsync(0, areListed: false, AddressOf(3), AddressOf(0));

        await AssertSplitLastsAsync(voter);
        await _nodes[2].Terminate();
        await WriteAsync(0, 1);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(new[] { 2 })]
    [InlineData(new[] { 0, 1 })]
    public async Task ServersAndEmbeddedNodes_AnswerEachOther(int[] servers)
    {
        _servers = servers;
        await FormAsync([0, 1, 2]);
        await WriteAsync(0, 1, 2);

        await Task.WhenAll(_nodes[0].Terminate(), _nodes[1].Terminate());
        await FormAsync([0, 1]);

        await Poll.UntilAsync("the old cluster has ended", () => HasEnded(2));
        Assert.True(_hosts.HasWarned("set harmony.cluster.down-self = off"));
    }

    [Fact(Timeout = 180_000)]
    public async Task NodeThatMayNotDownItself_KeepsRunning_AndAnotherEnds()
    {
        _keepsRunning = 2;
        await FormAsync([0, 1, 2, 3]);
        await WriteAsync(0, 1, 2, 3);

        await Task.WhenAll(_nodes[0].Terminate(), _nodes[1].Terminate());
        await FormAsync([0, 1]);

        await Poll.UntilAsync("the node without data has ended", () => HasEnded(3));
        await WriteAsync(0, 1, 2);
        Assert.Single(_hosts.Log.Lines, line => line.Contains("downs itself", StringComparison.Ordinal));
    }

    private async Task AssertSplitLastsAsync(IHost host)
    {
        await Poll.UntilAsync("the split has lasted", async () =>
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akka.harmonydb"]
                .Description?.Contains("in different Akka.Clusters", StringComparison.Ordinal) == true);
        Assert.False(_hosts.HasWarned("downs itself"));
    }

    private string AddressOf(int node) => $"akka.tcp://shop@127.0.0.1:{_ports[node]}";

    private bool HasEnded(int node) => _nodes[node].WhenTerminated.IsCompleted;

    private async Task WriteAsync(params int[] nodes) =>
        await Task.WhenAll(nodes.Select(node => HarmonyDb.Connect(_nodes[node]).PutAsync(new byte[1], new byte[1])));

    private async Task FormAsync(int[] nodes, bool areListed = false)
    {
        foreach (int node in nodes)
        {
            await (_servers.Contains(node) ? StartServerAsync(node) : StartAsync(node, areListed));
            Cluster.Get(_nodes[node]).Join(Cluster.Get(_nodes[nodes[0]]).SelfAddress);
        }
    }

    // With the ActorSystem of harmony start.
    private async Task StartServerAsync(int node)
    {
        Config config = HarmonyConfig.Parse($$"""
            {{Settings}}
            akka { actor.provider = cluster, cluster.roles = [harmony], loglevel = OFF, stdout-loglevel = OFF }
            harmony {
              name = n, data-dir = {{HoconPath.Quote(Path.Combine(_hosts.Root, $"{node}"))}}, {{TestHosts.Settings}}
              cluster { actor-system = shop, members-from-akka-cluster = on }
              cluster.members = [{ name = n, raft-address = "127.0.0.1:{{_ports[node]}}" }]
            }
            """);
        _nodes[node] = await NodeActorSystem.CreateAsync(config, _ => { });
        HarmonyDb.Get(_nodes[node], _hosts.Log);
    }

    private async Task<IHost> StartAsync(int node, bool areListed, params string[] seeds)
    {
        string[] members = areListed ? [.. _ports.Skip(node / 4 * 4).Take(3).Select(port => $"127.0.0.1:{port}")] : [];
        IHost host = await _hosts.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", _ports[node])
            .WithClustering(new() { SeedNodes = seeds, Roles = [node == 3 ? "web" : "harmony"] })
            .AddHocon(Settings, HoconAddMode.Prepend)
            .AddHocon($"harmony.cluster.down-self = {(node == _keepsRunning ? "off" : "on")}", HoconAddMode.Prepend)
            .WithHarmonyDb(_hosts.In($"{node}", db => db.Members = members)));
        _nodes[node] = host.Services.GetRequiredService<ActorSystem>();
        return host;
    }
}
