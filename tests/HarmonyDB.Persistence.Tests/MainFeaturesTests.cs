using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Server;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The real cluster of the short run. Do not mark it as slow.</summary>
public sealed class MainFeaturesTests
{
    private static readonly QueueDefinition<string> Mail = new("mail");
    private static readonly DictionaryDefinition<string, int> Sent = new("sent");
    private static readonly byte[] Key = "key"u8.ToArray();

    [Fact]
    public Task EachFeature_WorksBeforeAndAfterTheLeadersCrash() => UseEachAsync(new() { NodesWithoutData = 1 });

    [Fact]
    [Trait("Speed", "Slow")]
    public Task EachFeature_DoesSoOnAConnectedNode() => UseEachAsync(new() { ConnectedNodes = 1 });

    private static async Task UseEachAsync(TestClusterOptions options)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(options with
        {
            Hocon = """
                harmony.limits.request-timeout = 1m
                akka.persistence.journal.plugin = akka.persistence.journal.harmony
                """,
            NodeStarted = node => HarmonyPersistence.Get(node.System),
        });
        TestNode application = cluster.Nodes.Except(cluster.Members).Single();
        var plugins = new Plugins(application.System);
        var collections = new HarmonyCollections(application.Database);
        using IHost host = await StartHostAsync(application.Database, collections);
        var jobs = host.Services.GetRequiredService<HarmonyJobs>();
        var cache = host.Services.GetRequiredService<IDistributedCache>();
        var receipts = new Chain("receipts")
        {
            Then = async (sold, model, token) =>
                await model.Open(Mail).EnqueueAsync((string)sold, cancellationToken: token),
        };
        new HarmonyProjections(application.System).Start(receipts);
        Task<WatchEvent[]> watch = application.Database.WatchAsync(new WatchRequest(Key) { StartRevision = 1 })
            .SelectMany(response => response.Events).Take(2).ToArrayAsync().AsTask();
        IActorRef till = plugins.Start("till");

        await UseAsync("before");
        await till.SnapshotAsync();
        await cluster.CrashAsync((await cluster.LeaderAsync()).Name);
        await UseAsync("after");

        Assert.Equal(["before", "after"], await plugins.Start("till").StateAsync());
        Assert.Equal(2, await receipts.CheckEveryRevisionAsync(plugins));
        Assert.Equal([1L, 2L], (await watch.WaitAsync(Plugins.Timeout)).Select(change => change.KeyValue.Version));
        Assert.Equal(2, (await jobs.HistoryAsync("report")).Count(run => run.Outcome == JobOutcome.Succeeded));
        await Assert.AllAsync(["before", "after"], async name =>
        {
            Assert.Equal(1, (await collections.Open(Sent).TryGetAsync(name)).Value);
            Assert.Equal("page", await cache.GetStringAsync(name));
        });
        await host.StopAsync();

        async Task UseAsync(string name)
        {
            await till.PersistAsync(name);
            await Poll.UntilAsync("it is sent", async () => (await collections.Open(Sent).TryGetAsync(name)).Value > 0);
            await cache.SetStringAsync(name, "page");
            await jobs.RunNowAsync("report");
            await jobs.WaitAsync("report").WaitAsync(Plugins.Timeout);
            await PutOverGrpcAsync(await cluster.LeaderAsync());
        }
    }

    private static async Task PutOverGrpcAsync(TestNode member)
    {
        await using var server = await HarmonyServer.StartAsync(member.Database, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [$"{server.Endpoint}"], RequestTimeout = Plugins.Timeout });
        await client.PutAsync(Key, Key);
    }

    private static async Task<IHost> StartHostAsync(IHarmonyDb database, HarmonyCollections collections)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(database).AddSingleton(collections).AddHarmonyDbCache()
            .AddHarmonyWorker<string, Office>(Mail).AddHarmonyJob<Office>("report");
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class Office(HarmonyCollections collections) : IQueueHandler<string>, IRecurringJob
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken) =>
            collections.TransactAsync(
                async scope =>
                {
                    (_, int times) = await scope.Open(Sent).TryGetAsync(delivery.Item);
                    await scope.Open(Sent).SetAsync(delivery.Item, times + 1);
                    await scope.Open(Mail).AckAsync(delivery);
                },
                cancellationToken);
    }
}
