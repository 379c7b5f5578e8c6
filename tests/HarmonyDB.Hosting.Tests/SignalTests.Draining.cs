using System.Runtime.InteropServices;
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
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

// The hosts' timeout is an hour, so it cannot be what ends a test.
public sealed partial class SignalTests
{
    private static readonly byte[] Key = "a"u8.ToArray();
    private static readonly byte[] Confirmation = "b"u8.ToArray();

    [UnixTheory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [Trait("Speed", "Slow")]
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
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [Trait("Speed", "Slow")]
    public async Task Deadline_LeavesTheDatabaseToAServiceThatTheHostIsStopping(bool hasServices, bool stopsFirst)
    {
        await using var hosts = new TestHosts();
        await using WebApplication web = BuildSite(hosts, hasServices, more =>
            _ = stopsFirst ? more.AddHostedService<SlowLifecycleService>() : more.AddHostedService<SlowService>());
        await web.StartAsync();
        await HarmonyDb.Connect(web.Services.GetRequiredService<ActorSystem>()).PutAsync(Key, Key);
        Task main = web.StopAsync();

        await TerminateAsync();

        await main.WaitAsync(Wait);
        Assert.Equal(1, web.Services.GetServices<IHostedService>().OfType<SlowService>().Single().Writes);
    }

    [UnixTheory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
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
            .WithHarmonyDb(hosts.In($"n{index}", db => (db.Members, db.StopDeadline) = (members, TimeSpan.Zero)))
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

        await Poll.UntilAsync("the wait is logged", () => hosts.HasWarned("live queries: 1. Busy workers: 1."));
        await other.Services.GetRequiredService<IHarmonyDb>().PutAsync(Confirmation, Key);
        await Task.WhenAll(written, host.Services.GetRequiredService<ActorSystem>().WhenTerminated).WaitAsync(Wait);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stop_ServesWatchesForTwoThirdsOfTheTimeout_OrUntilItIsEnded(bool isEnded)
    {
        await using var hosts = new TestHosts();
        IHost host = await hosts.StartAsync(akka => akka.WithHarmonyDb(hosts.In("data")));
        var system = host.Services.GetRequiredService<ActorSystem>();
        IHarmonyDb database = HarmonyDb.Connect(system);
        var time = new FakeTimeProvider();
        var stop = new SignalledStop(system, host.Services.GetService, null) { Time = time };
        Task confirmed = ConfirmationAsync(database);
        Task endless = ConsumeAsync(database.WatchAsync(new WatchRequest(Key)));

        Task stopped = stop.RunAsync();
        time.Advance(TimeSpan.FromSeconds(19));
        await Poll.UntilAsync("the wait is logged", () => hosts.HasWarned("20 s after the signal (the option"));
        await database.PutAsync(Confirmation, Key);
        await confirmed.WaitAsync(Wait);

        time.Advance(TimeSpan.FromSeconds(isEnded ? 0 : 1));
        await Task.WhenAll(isEnded ? stop.EndNowAsync() : stopped, system.WhenTerminated).WaitAsync(Wait);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => endless);
    }

    [Theory]
    [InlineData(PosixSignal.SIGINT)]
    [InlineData(PosixSignal.SIGTERM)]
    public void CtrlC_ThatComesWithTheFirstSignal_IsNoSecondOne(PosixSignal first)
    {
        var time = new FakeTimeProvider();
        var stop = new SignalledStop(null!, _ => null, null) { Time = time };

        Assert.Equal(stop.RunAsync, stop.ActionFor(first));
        time.Advance(TimeSpan.FromMilliseconds(400));
        Assert.Null(stop.ActionFor(PosixSignal.SIGINT));
        time.Advance(TimeSpan.FromMilliseconds(200));
        Assert.Null(stop.ActionFor(PosixSignal.SIGTERM));
        Assert.Equal(stop.EndNowAsync, stop.ActionFor(PosixSignal.SIGINT));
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

        AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka) => akka
            .AddHocon(Quiet, HoconAddMode.Prepend)
            .WithHarmonyDb(hosts.In("data", db => db.StopDeadline = TimeSpan.FromSeconds(0.5)))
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

    private static async Task ConfirmationAsync(IHarmonyDb database) => await database
        .WatchAsync(new WatchRequest(Confirmation) { StartRevision = 1 })
        .FirstAsync(response => response.Events.Count > 0);

    // The deadline cancels the watch.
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
        public async Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
        {
            Task confirmed = ConfirmationAsync(database);
            begun.TrySetResult();
            await confirmed;
            await database.PutAsync(Key, Key, cancellationToken: cancellationToken);
        }
    }

    public class SlowService(ActorSystem system) : IHostedService
    {
        public int Writes { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            await WriteLateAsync(HarmonyDb.Connect(system));

            // The second watch outlasts a shutdown that the deadline would have begun.
            await WriteLateAsync(HarmonyDb.Connect(system));
            Writes++;
        }
    }

    public sealed class SlowLifecycleService(ActorSystem system) : SlowService(system), IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => StopAsync(cancellationToken);

        Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
