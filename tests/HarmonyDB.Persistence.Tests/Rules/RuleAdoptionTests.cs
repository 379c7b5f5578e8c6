using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A rule that comes to a journal in use, and rules in a host.</summary>
[Collection(nameof(SharedNodes))]
public sealed class RuleAdoptionTests(SharedNodes nodes)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ImportedRule_RefusesEveryWriter_UntilItsAdoptionHasEnded(bool pending)
    {
        Shop[] shops = Shop.On(nodes.Cluster);
        (Shop shop, Shop withoutRule) = (shops[0], shops[1]);
        await shop.Plugins.WriteAsync("user-old", 1, Enumerable.Range(0, 100).Select(i => $"@old{i}"));
        var imported = new JournalRuleStatus("unique", "user-", 1, JournalRuleState.Imported, 0);
        await shop.Plugins.Streams.Own().TryUpdateAsync(new(null, imported), default);
        shop.AddRule(pending);

        using var interrupt = new CancellationTokenSource();
        await Record.ExceptionAsync(
            () => shop.Events.AdoptAsync("unique", true, new Immediately(_ => interrupt.Cancel()), interrupt.Token));

        Assert.InRange((await shop.Events.ListRulesAsync())[0].Position, 1, 99);
        foreach (Shop writer in (Shop[])[shop, withoutRule])
        {
            var refusal = await Assert.ThrowsAsync<JournalRuleException>(() => AppendAsync(writer));
            Assert.Contains("came with an import", refusal.Message, StringComparison.Ordinal);
        }

        await shop.Events.AdoptAsync("unique");
        await Assert.ThrowsAsync<TakenException>(() => AppendAsync(shop));
        Assert.Equal((100, 100, 0), await shop.CountAsync());

        static Task AppendAsync(Shop writer) =>
            writer.TransactAsync(async (events, _) => await events.AppendAsync("user-new", "@old99"));
    }

    [Fact]
    public async Task Adoption_WithoutLocalData_ReadsTheKeysOfAStepTogether()
    {
        const int Events = 1000;
        Shop shop = Shop.On(nodes.Cluster)[^1];
        await shop.Plugins.WriteAsync("user-old", 1, Enumerable.Range(0, Events).Select(i => $"@old{i}"));
        int waits = 0;
        shop.AddRule(pending: true).Before = async (e, scope) =>
        {
            HarmonyDictionary<string, int> counts = scope.Open(shop.Counts);
            string key = $"{e.SequenceNumber % (Events / 2)}";
            ValueTask<(bool, int Value)> read = counts.TryGetAsync(key);
            waits += read.IsCompleted ? 0 : 1;
            await counts.SetAsync(key, (await read).Value + 1);
        };

        await shop.Events.AdoptAsync("unique");

        // The first step, of 64 events, shows that the rule reads many keys.
        Assert.InRange(waits, 1, Events / 8);
        List<int> stored =
            await shop.Collections.Open(shop.Counts).ScanAsync().Select(entry => entry.Value).ToListAsync();
        Assert.Equal(Enumerable.Repeat(2, Events / 2), stored);
    }

    [Fact]
    public async Task Adoption_InterruptedAfterEachStep_UnderLoad_CountsEachEventOnce()
    {
        Shop[] shops = Shop.On(nodes.Cluster);
        foreach (Shop shop in shops)
        {
            shop.AddRule(pending: true).Before = async (e, scope) =>
            {
                HarmonyDictionary<string, int> counts = scope.Open(shop.Counts);
                await counts.SetAsync(e.Stream, (await counts.TryGetAsync(e.Stream)).Value + 1);
            };
        }

        await shops[0].Plugins.WriteAsync("user-old", 1, Enumerable.Range(0, 1000).Select(i => $"@old{i}"));
        await shops[0].Plugins.WriteAsync("outside", 1, "@old1");
        using var stop = new CancellationTokenSource();
        Task<long>[] writers = [.. shops.Select((shop, i) => Task.Run(() => WriteAsync(shop, $"user-{i}")))];

        // The last interruption leaves the rule finishing, and so to the writers.
        int interruptions = 0;
        while (await shops[0].Events.ListRulesAsync() is [] or [{ State: JournalRuleState.Adopting }])
        {
            using var interrupt = new CancellationTokenSource();
            await Record.ExceptionAsync(() => shops[interruptions++ % 4].Events
                .AdoptAsync("unique", replay: true, new Immediately(_ => interrupt.Cancel()), interrupt.Token));
        }

        await Poll.UntilAsync("a mail is sent", async () => (await shops[0].CountAsync()).Mail > 8);
        await stop.CancelAsync();
        long[] written = await Task.WhenAll(writers);

        Assert.InRange(interruptions, 5, int.MaxValue);
        Assert.Equal(JournalRuleState.Active, (await shops[0].Events.ListRulesAsync())[0].State);
        Assert.Equal(
            [.. written, 1000],
            await shops[0].Collections.Open(
                shops[0].Counts).ScanAsync().Select(entry => (long)entry.Value).ToListAsync());
        (long events, long owners, long mail) = await shops[0].CountAsync();
        Assert.Equal(events - 1, owners);
        Assert.InRange(mail, 1, written.Sum());

        async Task<long> WriteAsync(Shop shop, string id)
        {
            IActorRef actor = shop.Plugins.Start(id);
            long count = 0;
            while (!stop.IsCancellationRequested)
            {
                count = await actor.PersistAsync($"@{id}-{count}");
                await Task.Delay(10);
            }

            return count;
        }
    }

    [Fact]
    public async Task OldEvents_ThatBreakTheRule_AreNamed_AndTheAdoptionContinuesAfterTheirRepair()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.WriteAsync("user-1", 1, "@a", "@b");
        await shop.Plugins.WriteAsync("user-2", 1, "@a", "@c", "@b");

        var failure = await Assert.ThrowsAsync<RuleAdoptionException>(() => shop.Events.AdoptAsync("unique"));
        await shop.Plugins.WriteAsync("user-3", 1, "@d");

        Assert.Equal([("user-2", 1), ("user-2", 3)], failure.Violations.Select(v => (v.Stream, v.SequenceNumber)));
        Assert.Contains(
            "event 3 of \"user-2\" (TakenException: @b is taken)", failure.Message, StringComparison.Ordinal);
        var repairs = new JournalRepairs(HarmonyDb.Connect(nodes.Local), shop.JournalName);
        foreach (RuleViolation violation in failure.Violations)
        {
            await repairs.SkipAsync(
                (await repairs.ReadAsync(violation.Stream, violation.SequenceNumber))!, new("twice"));
        }

        List<RuleAdoptionProgress> progress = [];
        await shop.Events.AdoptAsync("unique", progress: new Immediately(progress.Add));
        Assert.Equal(new(4, 8, 8), progress[^1]);
        Assert.Equal((6, 4, 0), await shop.CountAsync());
        await Assert.ThrowsAsync<TakenException>(() => shop.Plugins.Start("user-4").PersistAsync("@d"));
    }

    [Fact]
    public async Task Violation_AmongTheLastEvents_ReleasesTheWriters()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.WriteAsync("user-1", 1, "@a", "@a");
        var abandoned = new JournalRuleStatus("unique", "user-", 1, JournalRuleState.Finishing, 0);
        await shop.Plugins.Streams.Own().TryUpdateAsync(new(null, abandoned), default);

        await shop.Plugins.Start("user-2").PersistAsync("@b");

        Assert.Equal([abandoned with { State = JournalRuleState.Adopting }], await shop.Events.ListRulesAsync());
        await Assert.ThrowsAsync<RuleAdoptionException>(() => shop.Events.AdoptAsync("unique"));
    }

    [Fact]
    public async Task Import_NeedsADrop_AndTheNextAdoptionReplaysOnlyWhatIsNew()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Events.AdoptAsync("unique");
        await shop.Plugins.WriteAsync("user-1", 1, "@a");
        StreamEvent encoded = new PluginStore(nodes.Local, PluginSettings.From(nodes.Local, shop.Plugins.JournalId))
            .Serializer.ToEvent(new Akka.Persistence.Persistent("@b", 1), 1);
        var import = new EventImport(1, [new("user-2", 2, 1, 1, [], encoded.Data)]);

        var failure = await Assert.ThrowsAsync<JournalRuleException>(() => shop.Plugins.Streams.ImportAsync(import));
        Assert.Contains($"drop-rule unique --journal {shop.JournalName}", failure.Message, StringComparison.Ordinal);
        await shop.Events.DropAsync("unique");
        await shop.Plugins.Streams.ImportAsync(import);
        await shop.Plugins.WriteAsync("user-3", 1, "@c");
        await shop.Events.AdoptAsync("unique");

        Assert.Equal((3, 3, 1), await shop.CountAsync());
    }

    [Fact]
    public async Task DeletedEvents_UnderThePrefix_StopAReplay()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.WriteAsync("user-1", 1, "@a", "@b");
        await shop.Plugins.DeleteAsync("user-1", 1);

        for (int call = 0; call < 2; call++)
        {
            var failure = await Assert.ThrowsAsync<RuleAdoptionException>(() => shop.Events.AdoptAsync("unique"));
            Assert.Contains("replay: false", failure.Message, StringComparison.Ordinal);
        }

        await shop.Events.AdoptAsync("unique", replay: false);
        await shop.Plugins.WriteAsync("user-1", 3, "@c");
        Assert.Equal((2, 1, 1), await shop.CountAsync());
    }

    [Fact]
    public async Task DeleteThatAnImportHasCopied_StopsAReplay()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.Streams.AppendAsync(new("user-1", []) { FirstSequenceNumber = 1, LastSequenceNumber = 1 });
        await shop.Plugins.DeleteAsync("user-1", 1);
        await shop.Plugins.WriteAsync("user-1", 2, "@b");

        await Assert.ThrowsAsync<RuleAdoptionException>(() => shop.Events.AdoptAsync("unique"));
    }

    [Theory]
    [InlineData("user-early", true)]
    [InlineData("user-late", false)]
    public async Task DeleteDuringAnAdoption_StopsIt_UnlessTheRuleHasSeenTheEvents(string deleted, bool succeeds)
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Plugins.WriteAsync("user-early", 1, "@a");
        await shop.Plugins.WriteAsync("log", 1, "gone");
        await shop.Plugins.WriteAsync("pad", 1, Enumerable.Range(0, 500).Select(i => $"{i}"));
        await shop.Plugins.WriteAsync("user-late", 1, "@b");
        await shop.Plugins.WriteAsync("log", 2, "gone", "kept");
        await shop.Plugins.DeleteAsync("log", 2);

        var deletes = new Immediately(
            step => Task.Run(() => shop.Plugins.DeleteAsync(deleted, Math.Min(1, step.Position))).Wait());
        Exception? failure = await Record.ExceptionAsync(() => shop.Events.AdoptAsync("unique", true, deletes));

        Assert.Equal(succeeds ? null : typeof(RuleAdoptionException), failure?.GetType());
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public async Task SecondAdoption_StopsOnlyForDeletedEventsThatTheRuleHasNotSeen(int deletedThrough, bool succeeds)
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: true);
        await shop.Events.AdoptAsync("unique");
        await shop.Plugins.WriteAsync("user-1", 1, "@a", "@b");
        await shop.Plugins.DeleteAsync("user-1", 1);
        await shop.Events.DropAsync("unique");
        await shop.Plugins.WriteAsync("user-1", 3, "@c", "@d");
        await shop.Plugins.DeleteAsync("user-1", deletedThrough);
        await shop.Plugins.WriteAsync("log", 1, "gone");
        await shop.Plugins.DeleteAsync("log", 1);

        Exception? failure = await Record.ExceptionAsync(() => shop.Events.AdoptAsync("unique"));

        Assert.Equal(succeeds ? null : typeof(RuleAdoptionException), failure?.GetType());
        Assert.Equal(succeeds ? 4 : 2, (await shop.CountAsync()).Owners);
    }

    [Fact]
    public async Task Steps_AreBoundedInBytes_AlsoByEventsOutsideThePrefix()
    {
        var shop = new Shop(Add(nodes.Local, "compress = off"));
        shop.AddRule(pending: true);
        await shop.Plugins.WriteAsync("documents", 1, Enumerable.Repeat(new byte[1 << 20], 10));
        await shop.Plugins.WriteAsync("user-1", 1, "@a");
        List<long> positions = [];

        await shop.Events.AdoptAsync("unique", progress: new Immediately(step => positions.Add(step.Position)));

        Assert.Equal([0, 4, 8, 11], positions.Distinct());
        Assert.Equal(1, (await shop.CountAsync()).Owners);
    }

    [Fact]
    public async Task Step_ThatKeepsLosingToTheApplication_Shrinks()
    {
        var shop = new Shop(Add(nodes.Local));
        await shop.Plugins.WriteAsync("user-1", 1, Enumerable.Range(0, 40).Select(i => $"@{i}"));
        Dictionary<ICollectionScope, int> eventsOfAttempts = [];
        shop.AddRule(pending: true).Before = async (e, scope) =>
        {
            // The application changes an entry that the attempt has read, once that is longer than three events.
            await scope.Open(shop.Counts).TryGetAsync("delivered");
            if ((eventsOfAttempts[scope] = eventsOfAttempts.GetValueOrDefault(scope) + 1) == 4)
            {
                await HarmonyCollections.OutsideTransactionAsync(
                    () => shop.Collections.Open(shop.Counts).SetAsync("delivered", eventsOfAttempts.Count).AsTask());
            }
        };

        await shop.Events.AdoptAsync("unique").WaitAsync(Plugins.Timeout);

        Assert.Equal(40, (await shop.CountAsync()).Owners);
    }

    [Fact]
    public async Task Node_WhoseStepAnotherHasTaken_ReportsNoViolation()
    {
        Shop[] shops = Shop.On([.. nodes.Cluster.Take(2)]);
        await shops[0].Plugins.WriteAsync("user-1", 1, "@a", "@b");
        shops[1].AddRule(pending: true);
        shops[0].AddRule(pending: true).Before = (_, _) => shops[1].Events.AdoptAsync("unique");

        await shops[0].Events.AdoptAsync("unique");

        Assert.Equal((2, 2, 0), await shops[0].CountAsync());
    }

    // A large first part puts the later events into another step.
    [Theory]
    [InlineData(0, 8, true)]
    [InlineData(100, 8, true)]
    [InlineData(0, 6, false)]
    [InlineData(100, 6, false)]
    public async Task Replay_RunsAtEachEventsTime_SoEntriesExpireAsTheyDid(int gap, int days, bool succeeds)
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddYears(-1));
        DateTimeOffset first = clock.GetUtcNow();
        var options = new CollectionOptions { TimeProvider = clock };
        var shop = new Shop(Add(nodes.Local), new HarmonyCollections(HarmonyDb.Connect(nodes.Local), options));
        List<DateTimeOffset> times = [];
        shop.AddRule(pending: true).Before = async (e, scope) =>
        {
            times.Add(e.Timestamp);
            HarmonyDictionary<string, int> ids = scope.Open(shop.Counts);
            if (e.Event is "update")
            {
                await ids.AddOrUpdateAsync("id", 0, (_, n) => n + 1);
            }
            else if (!await ids.TryAddAsync("id", 1, TimeSpan.FromDays(7)))
            {
                throw new TakenException("id");
            }
        };
        await AppendAsync("user-1", "paid", 1, after: 0);
        await AppendAsync("user-1", "update", 1, after: 3);
        await AppendAsync("log", "other", gap, after: 0);
        await AppendAsync("user-2", "paid", 1, after: days - 3);

        // An earlier run of the rule has left an entry, which has expired and is not deleted yet.
        await shop.Collections.Open(shop.Counts).SetAsync("id", 1, TimeSpan.FromDays(7));
        clock.Advance(TimeSpan.FromDays(300));

        Exception? failure = await Record.ExceptionAsync(() => shop.Events.AdoptAsync("unique"));

        Assert.Equal(succeeds ? null : typeof(RuleAdoptionException), failure?.GetType());
        Assert.Equal([first, first.AddDays(3), first.AddDays(days)], times.Distinct());
        Assert.False(await shop.Collections.Open(shop.Counts).ContainsKeyAsync("id"));

        Task AppendAsync(string stream, string e, int count, int after)
        {
            clock.Advance(TimeSpan.FromDays(after));
            return shop.TransactAsync((journal, _) =>
                Task.WhenAll(Enumerable.Range(0, count).Select(_ => journal.AppendAsync(stream, e).AsTask())));
        }
    }

    [Fact]
    public async Task ActorsEvent_IsStoredWithTheTimeThatItsRuleSaw()
    {
        var shop = new Shop(Add(nodes.Local));
        DateTimeOffset seen = default;
        shop.AddRule().Before = (e, _) => Task.FromResult(seen = e.Timestamp);

        await shop.Plugins.WriteAsync("user-1", 1, "@a");

        Assert.Equal(seen.UtcTicks, (await shop.Plugins.ReplayAsync("user-1")).Events[0].Timestamp);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task HostedRule_GetsScopedServices_AndIsDegradedUntilItIsAdopted(bool isConnected)
    {
        await using var own = new TestNodes { IsConnected = isConnected };
        Action<HarmonyDbOptions> database = await own.DatabaseAsync("db");
        ActorSystem system = await own.StartAsync(
            akka => akka.WithHarmonyDb(database).WithHarmonyPersistence().WithHarmonyRule<Scoped>(pending: true),
            services => services.AddScoped<Marker>());
        IServiceProvider host = own.HostOf(system).Services;
        IActorRef actor = new Plugins(system).Start("user-1");
        await actor.PersistAsync("old");
        Assert.Equal(HealthStatus.Degraded, await HealthAsync());

        await host.GetRequiredService<HarmonyEvents>().AdoptAsync("scoped");
        await actor.PersistAsync("new");
        await actor.PersistAsync("newer");

        Assert.Equal(HealthStatus.Healthy, await HealthAsync());
        Assert.Equal(3, await new HarmonyCollections(HarmonyDb.Connect(system)).Open(Scoped.Seen).CountAsync());

        async Task<HealthStatus> HealthAsync() => (await RuleHealth.CheckAsync(system, default)).Status;
    }

    [Fact]
    public async Task NewRule_RegistersItselfAtTheStart_AndTwoWithOneNameFailIt()
    {
        await using var own = new TestNodes();
        AkkaConfigurationBuilder Host(AkkaConfigurationBuilder akka, string directory) =>
            akka.WithHarmonyDb(own.In(directory)).WithHarmonyPersistence().WithHarmonyRule(_ => new Scoped(new()));

        var events = new HarmonyEvents(await own.StartAsync(akka => Host(akka, "one")));

        await Poll.UntilAsync(
            "it is active", async () => await events.ListRulesAsync() is [{ State: JournalRuleState.Active }]);
        await Assert.ThrowsAsync<ArgumentException>(
            () => own.StartAsync(akka => Host(akka, "two").WithHarmonyRule(_ => new Scoped(new()))));
    }

    // Some containers create every registered service at the start.
    [Fact]
    public async Task Service_InAHostWithoutOurJournal_FailsOnlyWhenUsed()
    {
        await using var own = new TestNodes();
        ActorSystem system = await own.StartAsync(akka => akka.WithHarmonyDb(own.In("one")));

        var events = new HarmonyEvents(system);

        await Assert.ThrowsAsync<ConfigurationException>(() => events.ListRulesAsync());
        Assert.Throws<ConfigurationException>(() => new HarmonyEvents(system, "akka.persistence.journal.inmem"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task KilledLeaders_LeaveEventsEntriesAndItemsEqual_AndRejectNoStoredEvent()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new()
        {
            ConnectedNodes = 1,
            NodesWithoutData = 1,
            NodeStarted = node => HarmonyPersistence.Get(node.System),
        });
        Shop[] shops = [.. cluster.Nodes.Except(cluster.Members).Select(node => new Shop(new Plugins(node.System)))];
        Array.ForEach(shops, shop => shop.AddRule());
        using var stop = new CancellationTokenSource();
        long accepted = 0;
        Task load = Task.WhenAll(Enumerable.Range(0, 16).Select(i => Task.Run(async () =>
        {
            IActorRef actor = shops[i % 2].Plugins.Start($"user-{i}");
            List<object> stored = [];
            for (int n = 0; !stop.IsCancellationRequested; n++)
            {
                try
                {
                    await actor.PersistAsync($"@{i / 2}-{n}");
                    stored.Add($"@{i / 2}-{n}");
                    Interlocked.Increment(ref accepted);
                }
                catch (TakenException)
                {
                    // Its rival on the other node was first.
                }
            }

            Assert.Equal(stored, await shops[0].Plugins.PayloadsAsync($"user-{i}"));
        })));

        for (int kill = 0; kill < 4; kill++)
        {
            long before = Interlocked.Read(ref accepted);
            await Poll.UntilAsync(
                "writes succeed", () => load.IsCompleted || Interlocked.Read(ref accepted) > before + 100);
            string leader = (await cluster.LeaderAsync()).Name;
            await cluster.CrashAsync(leader);
            await cluster.StartNodeAsync(leader);
        }

        await stop.CancelAsync();
        await load;
        Assert.Equal((accepted, accepted, accepted), await shops[0].CountAsync());
    }

    private sealed class Immediately(Action<RuleAdoptionProgress> report) : IProgress<RuleAdoptionProgress>
    {
        public void Report(RuleAdoptionProgress value) => report(value);
    }

    private sealed class Marker
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    private sealed class Scoped(Marker marker) : JournalRule("scoped", "user-")
    {
        public static SetDefinition<Guid> Seen { get; } = new("scopes");

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token) =>
            await scope.Open(Seen).AddAsync(marker.Id, cancellationToken: token);
    }
}
