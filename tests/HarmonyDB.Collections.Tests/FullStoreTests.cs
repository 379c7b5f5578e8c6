using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>Workers and jobs continue while the store refuses new data.</summary>
[Trait("Speed", "Slow")]
public sealed class FullStoreTests
{
    private const string Quota = "harmony.store.quota-bytes = 4MiB";

    private static readonly QueueDefinition<string> Backlog = new("backlog") { MaxAttempts = 1 };
    private static readonly DictionaryDefinition<string, int> Done = new("done");
    private static readonly string Item = new('v', 60_000);

    [Fact]
    public async Task UnderAnAlarm_AWorkerOnAFollowerEmptiesItsQueue_AndTheAlarmStays()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new() { StableLeader = true, Hocon = Quota });
        TestNode leader = await cluster.LeaderAsync();
        var collections = new HarmonyCollections(cluster.Members.First(node => node != leader).Database);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => collections.Open(Backlog).EnqueueAsync("a").AsTask()));
        var alarm = new Alarm(1, AlarmKind.NoSpace);
        await leader.Database.RaiseAlarmAsync(alarm);

        Assert.Equal(20, await DrainAsync(collections));

        Assert.Contains(alarm, (await leader.Database.AlarmsAsync()).Alarms);
        await cluster.ConvergeAsync();
    }

    [SkippableFact]
    public async Task BacklogFillsTheVolume_AWorkerEmptiesIt_AndWritesResume()
    {
        using var folder = new TemporaryFolder();
        using SmallDisk disk = SmallDisk.TryMount(folder.FullPath, mebibytes: 36)
            ?? throw new SkipException(SmallDisk.Requirement);
        await using TestCluster cluster = await TestCluster.StartAsync(
            new() { Members = 1, Hocon = $"harmony.data-dir = {HoconPath.Quote(folder.File("data"))}" });
        IHarmonyDb database = cluster.Members[0].Database;
        var collections = new HarmonyCollections(database);
        HarmonyQueue<string> queue = collections.Open(Backlog);
        int queued = 0;
        await Poll.UntilAsync("live data fills the volume", async () =>
        {
            while (await TryEnqueueAsync(queue))
            {
                queued++;
            }

            return queued >= 280;
        });

        Assert.Equal(queued, await DrainAsync(collections));

        await Poll.UntilAsync("it is healthy", async () => await HealthOfAsync(database) == HealthStatus.Healthy);
        await Poll.UntilAsync("writes resume", () => TryEnqueueAsync(queue));
    }

    [Fact]
    public async Task WithoutCompaction_ClaimsEndAtTheAllowance_JobsStillRun_AndAllNodesAreDegraded()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new() { Members = 1, NodesWithoutData = 1, Hocon = $"{Quota}\nharmony.compaction.mode = off" });
        IHarmonyDb database = cluster.Members[0].Database;
        var time = new FakeTimeProvider();
        var collections = new HarmonyCollections(database, new CollectionOptions { TimeProvider = time });
        HarmonyQueue<string> queue = collections.Open(Backlog);
        await queue.EnqueueAsync(Item);
        Delivery<string> delivery = await queue.ReceiveAsync(TimeSpan.FromHours(1), prefetch: 1).FirstAsync();
        await database.RaiseAlarmAsync(new Alarm(1, AlarmKind.NoSpace));

        int moves = 0;
        await Assert.ThrowsAsync<DiskSpaceException>(async () =>
        {
            while (++moves < 400)
            {
                delivery = await queue.DeferAsync(delivery, TimeSpan.FromDays(moves));
            }
        });

        // The quota and 8 MiB.
        Assert.InRange(moves * Item.Length, 10 << 20, 12 << 20);
        Assert.False(await TryEnqueueAsync(queue));
        foreach (TestNode node in cluster.Nodes)
        {
            Assert.Equal(HealthStatus.Degraded, await HealthOfAsync(node.Database));
        }

        var ran = new TaskCompletionSource();
        using IHost host = await StartAsync(collections, services => services.AddSingleton(ran)
            .AddHarmonyJob<Job>("cleanup", "* * * * *"));
        await Poll.UntilAsync("the job runs", () =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return ran.Task.IsCompleted;
        });
        HarmonyJobs jobs = host.Services.GetRequiredService<HarmonyJobs>();
        await jobs.PauseAsync("cleanup");
        await jobs.RunNowAsync("cleanup");
        await Poll.UntilAsync("it runs on request", async () => (await jobs.HistoryAsync("cleanup")).Count >= 2);
        await host.StopAsync();
    }

    // Returns the number of items that were handled.
    private static async Task<long> DrainAsync(HarmonyCollections collections)
    {
        using IHost host = await StartAsync(collections, all => all.AddHarmonyWorker<string, Handler>(Backlog));
        await Poll.UntilAsync("the queue is empty", async () => await collections.Open(Backlog).CountAsync() == 0);
        await host.StopAsync();
        return await collections.Open(Done).CountAsync();
    }

    private static async Task<bool> TryEnqueueAsync(HarmonyQueue<string> queue)
    {
        try
        {
            await queue.EnqueueAsync(Item);
            return true;
        }
        catch (DiskSpaceException)
        {
            return false;
        }
    }

    private static async Task<HealthStatus> HealthOfAsync(IHarmonyDb database)
    {
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton(database)
            .AddHealthChecks().AddHarmonyDb().Services.BuildServiceProvider();
        return (await services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;
    }

    private static async Task<IHost> StartAsync(HarmonyCollections collections, Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        add(builder.Services.AddSingleton(collections));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public sealed class Handler(HarmonyCollections collections) : IQueueHandler<string>
    {
        public Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken) =>
            collections.TransactAsync(
                async scope =>
                {
                    await scope.Open(Done).SetAsync(delivery.Id, delivery.Item.Length);
                    await scope.Open(Backlog).AckAsync(delivery);
                },
                cancellationToken);
    }

    public sealed class Job(TaskCompletionSource ran) : IRecurringJob
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) => Task.FromResult(ran.TrySetResult());
    }
}
