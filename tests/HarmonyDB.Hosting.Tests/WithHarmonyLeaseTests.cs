using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>The lease under Cluster Singleton and Cluster Sharding.</summary>
public sealed class WithHarmonyLeaseTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task SingletonAndShards_HoldLeases_AndReleaseThemWhenTheirNodeLeaves(bool isConnected)
    {
        IReadOnlyList<int> ports = FreePorts.Take(3);
        string url = $"http://127.0.0.1:{ports[2]}";
        var lease = new HarmonyLeaseOption { KeyPrefix = "/l/", HeartbeatTimeout = TimeSpan.FromHours(1) };
        IHost member = isConnected
            ? await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("0")).WithEtcdApi(url))
            : await StartAsync(0, "harmony");
        IHost web = await StartAsync(1, "web");
        var database = member.Services.GetRequiredService<IHarmonyDb>();
        var actors = web.Services.GetRequiredService<ActorRegistry>();
        var keys = new RangeRequest("/l/"u8.ToArray(), "/l0"u8.ToArray());

        FencingToken singleton = await actors.Get<Singleton>().Ask<FencingToken>("singleton", Timeout);
        FencingToken shard = await actors.Get<Entity>().Ask<FencingToken>("7", Timeout);

        Assert.Equal(("/l/shop-singleton-akka://shop/user/one", "/l/shop-shard-cart-7"), (singleton.Key, shard.Key));
        Assert.True(
            (await database.TxnAsync(new() { Compares = [singleton.ToCompare(), shard.ToCompare()] })).Succeeded);

        await web.StopAsync();

        Assert.Empty((await database.RangeAsync(keys)).KeyValues.Select(
            key => System.Text.Encoding.UTF8.GetString(key.Key.Span)));

        Task<IHost> StartAsync(int node, string role) => _hosts.StartAsync(akka => TestHosts
            .InCluster(akka, ports[node], ports[isConnected ? node : 0], role)
            .WithClustering(new() { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease } })
            .WithHarmonyDb(
                isConnected ? db => db.ConnectionString = url : _hosts.In($"{node}", db => db.ExpectedMembers = 1))
            .WithHarmonyLease(lease)
            .WithSingleton<Singleton>(
                "one", Props.Create<Singleton>(), new() { Role = "web", LeaseImplementation = lease })
            .WithShardRegion<Entity>(
                "cart",
                id => Props.Create(() => new Entity(id)),
                new ById(),
                new() { Role = "web", StateStoreMode = StateStoreMode.DData, LeaseImplementation = lease }));
    }

    [Fact]
    public async Task BadSettings_FailTheHostWithOneError()
    {
        IHost host = _hosts.Build(akka => akka
            .WithHarmonyLease(lease => (lease.Database, lease.HeartbeatInterval) = ("locks", TimeSpan.FromSeconds(10)))
            .WithHarmonyDb(_hosts.In("a")));

        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(() => host.StartAsync());

        Assert.Contains("WithHarmonyLease needs the database \"locks\"", failure.Message, StringComparison.Ordinal);
        Assert.Contains("lease.harmony.heartbeat-interval must be less", failure.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_hosts.Root));
    }

    private sealed class Singleton : ReceiveActor
    {
        public Singleton() => ReceiveAny(
            _ => Sender.Tell(HarmonyLease.TokenOf(Context.System, $"shop-singleton-{Context.Parent.Path}")));
    }

    private sealed class Entity : ReceiveActor
    {
        public Entity(string id) =>
            ReceiveAny(_ => Sender.Tell(HarmonyLease.TokenOf(Context.System, $"shop-shard-cart-{id}")));
    }

    private sealed class ById() : HashCodeMessageExtractor(1)
    {
        public override string? EntityId(object message) => message as string;

        public override string ShardId(string entityId, object? messageHint = null) => entityId;
    }
}
