using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>When the first seed node founds an Akka.Cluster.</summary>
[Trait("Speed", "Slow")]
public sealed class FirstSeedTests : IAsyncLifetime
{
    private readonly TestHosts _hosts = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(4);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact(Timeout = 180_000)]
    public async Task OtherSeedRunsButCannotRespond_NoClusterIsFounded_UntilItIsGone()
    {
        using var silent = new TcpListener(IPAddress.Loopback, _ports[1]);
        silent.Start();
        IHost first = await StartAsync(0, otherSeed: 1, seedTimeout: "5s");

        await Poll.UntilAsync("the wait is logged", () => _hosts.HasWarned("is running but does not respond"));
        Assert.Equal(0, SizeOf(first));

        silent.Stop();
        await Poll.UntilAsync("it has founded a cluster", () => SizeOf(first) == 1);
    }

    [Fact(Timeout = 180_000)]
    public async Task FirstSeed_FoundsOnceTheOthersRespond_AndRejoinsThroughItsDirectory()
    {
        IHost first = await StartAsync(0, otherSeed: 1, seedTimeout: "1h");
        IHost second = await StartAsync(1, otherSeed: 1, seedTimeout: "1s");
        await StartAsync(2, otherSeed: 1, seedTimeout: "1s");
        await first.Services.GetRequiredService<IHarmonyDb>().PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        await first.StopAsync();
        await Poll.UntilAsync("it has left", () => SizeOf(second) == 2);

        IHost restarted = await StartAsync(0, otherSeed: 3, seedTimeout: "1h");

        await Poll.UntilAsync("it has joined the others", () => SizeOf(restarted) == 3);
    }

    [Fact(Timeout = 180_000)]
    public async Task FirstSeed_RecognizesItselfUnderAnotherName()
    {
        IHost first = await StartAsync(0, [AddressOf(0), $"akka.tcp://shop@localhost:{_ports[0]}"], seedTimeout: "1h");

        await Poll.UntilAsync("it has founded a cluster", () => SizeOf(first) == 1);
    }

    [Fact(Timeout = 180_000)]
    public async Task MajorityIsInNoCluster_AFrozenNodeDelaysNothing()
    {
        using var frozen = new TcpListener(IPAddress.Loopback, _ports[2]);
        frozen.Start();
        string[] seeds = [AddressOf(0), AddressOf(1), AddressOf(2)];
        await StartAsync(1, seeds, seedTimeout: "1s");
        IHost first = await StartAsync(0, seeds, seedTimeout: "1s");

        await Poll.UntilAsync("it has founded a cluster", () => SizeOf(first) > 0).WaitAsync(TimeSpan.FromSeconds(50));
    }

    private static int SizeOf(IHost host) =>
        Cluster.Get(host.Services.GetRequiredService<ActorSystem>()).State.Members.Count;

    private string AddressOf(int node) => $"akka.tcp://shop@127.0.0.1:{_ports[node]}";

    private Task<IHost> StartAsync(int node, int otherSeed, string seedTimeout) =>
        StartAsync(node, [AddressOf(0), AddressOf(otherSeed)], seedTimeout);

    private Task<IHost> StartAsync(int node, string[] seeds, string seedTimeout) => _hosts.StartAsync(akka => akka
        .WithRemoting("127.0.0.1", _ports[node])
        .WithClustering(new() { SeedNodes = seeds, Roles = ["harmony"] })
        .AddHocon("akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms }", HoconAddMode.Append)
        .AddHocon($"akka.cluster.seed-node-timeout = {seedTimeout}", HoconAddMode.Append)
        .WithHarmonyDb(_hosts.In($"{node}")));
}
