using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;
using HarmonyDB.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

public sealed class HostingTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TemporaryFolder _folder = new();
    private readonly RecordingLoggerProvider _logs = new();
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _received = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("", CompactionMode.Periodic, 10)]
    [InlineData("compaction.retention = 2h", CompactionMode.Periodic, 120)]
    [InlineData("compaction.mode = off", CompactionMode.Off, 0)]
    [InlineData("compaction.mode = periodic", CompactionMode.Periodic, 60)]
    public async Task Collections_AreAService_AndTurnOnCompactionUnlessAModeIsSet(
        string hocon, CompactionMode mode, int minutes)
    {
        var users = new DictionaryDefinition<int, User>("users");
        var byEmail = new IndexDefinition<User, string>(users, "email", user => user.Email);
        using IHost host = await StartAsync(hocon, akka => akka
            .WithHarmonyCollections(byEmail)
            .WithHarmonyDb(options =>
            {
                options.Name = "other";
                options.DataDirectory = Path.Combine(_folder.FullPath, "other");
            }));
        var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
        HarmonyCollections collections = host.Services.GetRequiredService<HarmonyCollections>();
        await collections.Open(users).SetAsync(1, new User("a"));

        CompactionSettings compaction = host.Services.GetRequiredService<HarmonyDb>().Settings.Compaction;
        Assert.Equal((mode, TimeSpan.FromMinutes(minutes)), (compaction.Mode, compaction.Retention));
        Assert.Equal(
            CompactionMode.Off, host.Services.GetRequiredKeyedService<HarmonyDb>("other").Settings.Compaction.Mode);
        Assert.Single(await system.GetHarmonyCollections().Open(users).FindAsync(byEmail, "a").ToListAsync());
        Assert.Contains("WithHarmonyCollections", Assert.Throws<InvalidOperationException>(
            () => host.Services.GetRequiredKeyedService<HarmonyCollections>("other")).Message);
        if (!hocon.Contains("mode", StringComparison.Ordinal))
        {
            await Poll.UntilAsync("the default is logged", () => Logged("turned on periodic compaction"));
        }

        await host.StopAsync();
    }

    [Fact]
    public async Task Reminders_SurviveARestart_AndMissedOccurrencesFireOnce()
    {
        DateTimeOffset start = _time.GetUtcNow();
        using (IHost host = await StartAsync("", WithActor))
        {
            ActorReminders reminders = host.Services.GetRequiredService<HarmonyReminders>().ForActor<Receiver>();
            await reminders.ScheduleAsync("tick", new Note("tick"), Hour, period: Hour);
            await reminders.ScheduleAsync("once", new Note("replaced"), Hour);
            await reminders.ScheduleAsync("once", new Note("once"), 2 * Hour);
            await reminders.ScheduleAsync("never", new Note("cancelled"), Hour);
            Assert.True(await reminders.CancelAsync("never"));
            await host.StopAsync();
        }

        _time.Advance(5.5 * Hour);
        using (IHost host = await StartAsync("", WithActor))
        {
            ActorReminders reminders = host.Services.GetRequiredService<HarmonyReminders>().ForActor<Receiver>();
            await Poll.UntilAsync("both have fired", async () => await reminders.GetAsync("once") is null
                && await reminders.GetAsync("tick") == new Reminder(new Note("tick"), start + (6 * Hour), Hour, 0));
            Assert.Equal(["receiver once", "receiver tick"], _received.Order());

            _time.Advance(0.5 * Hour);
            await Poll.UntilAsync("it has fired again", () => _received.Count == 3);
            await host.StopAsync();
        }
    }

    [Fact]
    public async Task Reminder_WithoutAReplyOrWithAFailure_FiresAgain_AndCommitsWithItsTransaction()
    {
        using IHost host = await StartAsync("", WithActor);
        HarmonyCollections collections = host.Services.GetRequiredService<HarmonyCollections>();
        ActorReminders reminders = host.Services.GetRequiredService<HarmonyReminders>().ForActor<Receiver>();
        await Assert.ThrowsAsync<DivideByZeroException>(() => collections.TransactAsync(async scope =>
        {
            await reminders.In(scope).ScheduleAsync("aborted", new Note("aborted"), TimeSpan.Zero);
            throw new DivideByZeroException();
        }));
        await collections.TransactAsync(
            scope => reminders.In(scope).ScheduleAsync("r", new Note("flaky"), TimeSpan.Zero));

        await Poll.UntilAsync("it is acknowledged", async () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(20));
            return await reminders.GetAsync("r") is null;
        });

        Assert.Equal(["receiver flaky"], _received.Distinct());
        Assert.True(_received.Count >= 3);
        await Poll.UntilAsync("both failures are logged", () => Logged("must reply") && Logged("not now"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Reminders_ReachTheEntitiesOfAShardRegion()
    {
        using IHost host = await StartAsync("cluster.expected-members = 1", akka => akka
            .WithRemoting("127.0.0.1", 0)
            .WithClustering(new ClusterOptions { Roles = ["harmony"] })
            .WithShardRegion<Receiver>(
                "entities",
                _ => Props.Create(() => new Receiver(_received)),
                HashCodeMessageExtractor.Create(4, _ => null),
                new ShardOptions { StateStoreMode = StateStoreMode.DData })
            .WithHarmonyReminders(options => options.AddShardRegion<Receiver>("entities")));
        var cluster = Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
        await cluster.JoinAsync(cluster.SelfAddress);
        HarmonyReminders reminders = host.Services.GetRequiredService<HarmonyReminders>();

        await reminders.ForEntity<Receiver>("a/b").ScheduleAsync("c", new Note("first"), TimeSpan.Zero);
        await reminders.ForEntity<Receiver>("a").ScheduleAsync("b/c", new Note("second"), TimeSpan.Zero);

        await Poll.UntilAsync("both have fired", () => _received.Distinct().Count() == 2);
        Assert.Equal(["a second", "a%2Fb first"], _received.Distinct().Order(StringComparer.Ordinal));
        Assert.Throws<InvalidOperationException>(reminders.ForActor<Receiver>);
        await host.StopAsync();
    }

    // HARMONY_REMINDERS=1000000 runs it at full size.
    [Fact]
    public async Task PendingReminders_WhetherDueOrNot_AreNotHeldInMemory()
    {
        const int TotalBytes = 24 << 20;
        const int Batch = 50;
        int count = int.Parse(Environment.GetEnvironmentVariable("HARMONY_REMINDERS") ?? "10000", provider: null);
        await HeapOfAsync(akka => akka.WithHarmonyReminders(AddReceiver), async host =>
        {
            HarmonyCollections collections = host.Services.GetRequiredService<HarmonyCollections>();
            ActorReminders reminders = host.Services.GetRequiredService<HarmonyReminders>().ForActor<Receiver>();
            byte[] message = new byte[TotalBytes / count];
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = 8 };
            await Parallel.ForAsync(0, count / Batch, parallel, async (batch, token) =>
                await collections.TransactAsync(
                    scope => Task.WhenAll(Enumerable.Range(batch * Batch, Batch)
                        .Select(i => reminders.In(scope).ScheduleAsync($"{i}", message, i % 2 * Hour, null, token))),
                    token));
        });

        long without = await HeapOfAsync(
            akka => akka, host => host.Services.GetRequiredService<IHarmonyDb>().GetAsync("any"u8.ToArray()));

        // The receiver never replies, so the half that is due stays pending too.
        int delivered = 0;
        long with = await HeapOfAsync(
            akka => akka.WithHarmonyReminders(AddReceiver).WithActors((system, registry) => registry.Register<Receiver>(
                system.ActorOf(actor => actor.ReceiveAny((_, _) => Interlocked.Increment(ref delivered))))),
            _ => Poll.UntilAsync("all slots are taken", () => Volatile.Read(ref delivered) >= 64));

        Assert.Equal(64, delivered);
        Assert.InRange(with - without, long.MinValue, TotalBytes / 4);

        static void AddReceiver(HarmonyRemindersOptions options)
        {
            options.AddActor<Receiver>("receiver");
            options.MaxConcurrentDeliveries = 64;
            options.ReplyTimeout = Hour;
        }
    }

    // The growth of the managed heap from before the start of a host until after its use.
    private async Task<long> HeapOfAsync(
        Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> add, Func<IHost, Task> use)
    {
        long before = GC.GetTotalMemory(forceFullCollection: true);
        using IHost host = await StartAsync("", add);
        await use(host);
        long bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        await host.StopAsync();
        return bytes;
    }

    private bool Logged(string text) => _logs.Events.Any(line => line.Text.Contains(text, StringComparison.Ordinal));

    private AkkaConfigurationBuilder WithActor(AkkaConfigurationBuilder akka) => akka
        .WithHarmonyCollections(options => options.Options = new CollectionOptions { TimeProvider = _time })
        .WithHarmonyReminders(options => options.AddActor<Receiver>("receiver").ReplyTimeout = TimeSpan.FromSeconds(3))
        .WithActors((system, registry) =>
            registry.Register<Receiver>(system.ActorOf(Props.Create(() => new Receiver(_received)), "receiver")));

    private async Task<IHost> StartAsync(string hocon, Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_logs);
        builder.Services.AddAkka("app", akka => add(akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .WithHarmonyDb(options =>
            {
                options.DataDirectory = Path.Combine(_folder.FullPath, "data");
                options.Hocon = $"{hocon}\nlimits.request-timeout = 30s";
            })));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public sealed record Note(string Text);

    /// <summary>Replies to each note, but to "flaky" first not at all and then with a failure.</summary>
    private sealed class Receiver : ReceiveActor
    {
        public Receiver(ConcurrentQueue<string> received) => Receive<Note>(note =>
        {
            received.Enqueue($"{Self.Path.Name} {note.Text}");
            if (note.Text != "flaky" || received.Count > 2)
            {
                Sender.Tell(Akka.Done.Instance);
            }
            else if (received.Count == 2)
            {
                Sender.Tell(new Status.Failure(new InvalidOperationException("not now")));
            }
        });
    }
}
