using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

// The hosts' timeout is an hour, so it cannot be what ends a test.
public sealed partial class SignalTests
{
    private static readonly byte[] Key = "a"u8.ToArray();

    [UnixTheory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Sigterm_CancelsEndlessCalls_AndLetsTheirRequestFinish(bool mainStopsHost, bool hasServices)
    {
        await using var hosts = new TestHosts();
        await using WebApplication web = BuildSite(hosts, hasServices);
        var system = web.Services.GetRequiredService<ActorSystem>();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        web.MapGet("/", async () =>
        {
            IHarmonyDb database = HarmonyDb.Connect(system);
            var projections = new HarmonyProjections(system);
            await projections.WaitAsync(Idle.Title);
            Task[] calls = EndlessCallsOf(system);
            begun.SetResult();
            await Task.WhenAll(calls.Select(call => Assert.ThrowsAnyAsync<OperationCanceledException>(() => call)));

            // A watch that begins late works, and is cancelled in its turn.
            long revision = (await database.PutAsync(Key, Key)).Header.Revision;
            var watch = database.WatchAsync(new WatchRequest(Key) { StartRevision = revision });
            Assert.True(await watch.AnyAsync(response => response.Events.Count > 0));
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ConsumeAsync(watch));
            Assert.NotNull((await projections.StatusAsync(Idle.Title)).Owner);
            return "done";
        });
        await web.StartAsync();
        Task main = mainStopsHost ? web.WaitForShutdownAsync() : system.WhenTerminated;
        using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Task<string> response = browser.GetStringAsync(new Uri(web.Urls.Single()));
        await begun.Task.WaitAsync(Wait);

        await TerminateAsync();

        Assert.Equal("done", await response.WaitAsync(Wait));
        await main.WaitAsync(Wait);
    }

    [UnixTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Sigterm_LeavesTheDatabaseToAServiceThatStopsSlowly(bool hasServices)
    {
        await using var hosts = new TestHosts();
        await using WebApplication web = BuildSite(hosts, hasServices, more => more.AddHostedService<SlowService>());
        await web.StartAsync();
        await HarmonyDb.Connect(web.Services.GetRequiredService<ActorSystem>()).PutAsync(Key, Key);
        Task main = web.WaitForShutdownAsync();

        await TerminateAsync();

        await main.WaitAsync(Wait);
        Assert.Equal(1, web.Services.GetServices<IHostedService>().OfType<SlowService>().Single().Writes);
    }

    [UnixTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Sigterm_WhileMainAwaitsTheSystem_LetsAWorkerFinish(bool holdsData)
    {
        await using var hosts = new TestHosts();
        var queue = new QueueDefinition<int>("work");
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ports = FreePorts.Take(2);
        string[] members = [.. ports.Take(holdsData ? 2 : 1).Select(port => $"127.0.0.1:{port}")];
        AkkaConfigurationBuilder Node(AkkaConfigurationBuilder akka, int index) => akka
            .AddHocon(Quiet, HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", ports[index])
            .WithHarmonyDb(hosts.In($"n{index}", db => db.Members = members))
            .WithHarmonyCollections();
        IHost other = hosts.BuildWith(services => services
            .AddSingleton<IHostLifetime, NoSignals>()
            .AddAkka("shop", akka => Node(akka, 0).AddHocon($"{Hook} = off", HoconAddMode.Prepend)));
        IHost host = hosts.BuildWith(services => services
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromHours(1))
            .AddSingleton(begun)
            .AddAkka("shop", akka => Node(akka, 1))
            .AddHarmonyWorker<int, SlowHandler>(queue, options => options.DrainTimeout = TimeSpan.FromHours(1)));
        await other.StartAsync();
        await host.StartAsync();
        Task written = other.Services.GetRequiredService<IHarmonyDb>()
            .WatchAsync(new WatchRequest(Key) { StartRevision = 1 })
            .FirstAsync(response => response.Events.Count > 0).AsTask();
        await other.Services.GetRequiredService<HarmonyCollections>().Open(queue).EnqueueAsync(1);
        await begun.Task.WaitAsync(Wait);

        await TerminateAsync();

        await Task.WhenAll(written, host.Services.GetRequiredService<ActorSystem>().WhenTerminated).WaitAsync(Wait);
    }

    private static WebApplication BuildSite(TestHosts hosts, bool hasServices, Action<IServiceCollection>? more = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromHours(1));
        _ = hasServices
            ? builder.Services.AddAkka("shop", akka => Configure(akka))
            : AkkaHostingExtensions.AddAkka(builder.Services, "shop", akka => Configure(akka));
        more?.Invoke(builder.Services);
        return builder.Build();

        AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka) => WithDatabase(akka, hosts)
            .WithHarmonyCollections().WithHarmonyPersistence().WithHarmonyProjection<Idle>();
    }

    private static Task[] EndlessCallsOf(ActorSystem system)
    {
        IHarmonyDb database = HarmonyDb.Connect(system);
        HarmonyCollections collections = system.GetHarmonyCollections();
        var journal = PersistenceQuery.Get(system).ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);
        return
        [
            ConsumeAsync(database.WatchAsync(new WatchRequest(Key))),
            ConsumeAsync(database.WithTimeout(Wait).WatchAsync(new WatchRequest(Key))),
            ConsumeAsync(database.Streams().ReadAsync(new EventQuery { Follow = true })),
            ConsumeAsync(database.Streams().ListAsync(follow: true)),
            ConsumeAsync(collections.Open(new DictionaryDefinition<int, int>("stock")).WatchAsync()),
            ConsumeAsync(collections.Open(new QueueDefinition<int>("mail")).ReceiveAsync(Wait)),
            journal.AllEvents().RunForeach(_ => { }, system.Materializer()),
            new ProjectionCatalog(database).WaitAsync("absent", 1),
        ];
    }

    private static async Task ConsumeAsync<T>(IAsyncEnumerable<T> items) => await items.CountAsync();

    // The cancellation comes later than the check whether the host is stopping.
    private static async Task WriteLateAsync(IHarmonyDb database)
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => ConsumeAsync(database.WatchAsync(new WatchRequest(Key))).WaitAsync(Wait));
        await database.PutAsync(Key, Key);
    }

    public sealed class Idle() : ExternalProjection(Title)
    {
        public const string Title = "idle";

        public override Task HandleAsync(ProjectionBatch batch, CancellationToken cancellationToken) =>
            Task.CompletedTask;
    }

    public sealed class SlowHandler(IHarmonyDb database, TaskCompletionSource begun) : IQueueHandler<int>
    {
        public Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
        {
            begun.TrySetResult();
            return WriteLateAsync(database);
        }
    }

    public sealed class SlowService(ActorSystem system) : IHostedService
    {
        public int Writes { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            await WriteLateAsync(HarmonyDb.Connect(system));
            Writes++;
        }
    }
}
