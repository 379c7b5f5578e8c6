using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.DataFolder;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
public sealed class ProjectionHostingTests : IAsyncLifetime
{
    // No other class uses this name, so the metrics with it are ours.
    private const string Name = "hosted";
    private const string LogErrors = """akka { loglevel = ERROR, loggers = ["Akka.Event.TraceLogger, Akka"] }""";

    private readonly TestNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task OneCall_RunsIt_WithServicesCompactionAndAStoreThatStaysFlat()
    {
        ActorSystem system = await _nodes.StartAsync(akka => akka
            .AddHocon("harmony.store.checkpoint-interval = 1s", HoconAddMode.Prepend)
            .WithHarmonyProjection<Latest>().WithHarmonyDb(_nodes.In("local")).WithHarmonyPersistence());
        var projections = _nodes.HostOf(system).Services.GetRequiredService<HarmonyProjections>();
        HarmonyDb database = HarmonyDb.Get(system);

        // Each round stands for one period of the compaction.
        List<long> sizes = [];
        List<int> backups = [];
        for (int round = 0; round < 48; round++)
        {
            await new Plugins(system).WriteAsync("a", (1000 * round) + 1, Texts(0, 1000));
            await projections.WaitForAsync(nameof(Latest));
            await database.Streams().DeleteAsync("a", long.MaxValue);
            await Poll.UntilAsync(
                "the events are gone", async () => (await database.Streams().StatisticsAsync()).Events == 0);
            await database.CompactAsync(new((await database.StatusAsync()).Header.Revision) { Physical = true });
            sizes.Add((await database.StatusAsync()).StoreBytesInUse);
            backups.Add(await database.SnapshotAsync().Select(part => part.Data.Length).SumAsync());
        }

        Assert.Equal(1000, await projections.ReadModel(nameof(Latest)).Open(Latest.Offsets).CountAsync());

        // A backup has the pages in use, without the free ones. Single rounds vary, so the median of nine counts.
        Assert.True(
            backups[^9..].Order().ElementAt(4) <= 1.1 * backups[..(backups.Count / 2)].Max(),
            $"The store's content grew: {string.Join(' ', backups)}");

        // Replaced pages stay in use for two checkpoints, so a late checkpoint raises single rounds.
        Assert.True(sizes[^8..].Min() <= 1.1 * sizes[20..28].Max(), $"The store grew: {string.Join(' ', sizes)}");
        await Poll.UntilAsync("it is healthy", async () => (await HealthAsync(system)).Status == HealthStatus.Healthy);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task RetiredProjection_ThatHoldsEvents_IsNamed_AndCanBeDroppedInAFullStore()
    {
        ActorSystem system = await _nodes.StartAsync(
            akka => akka.WithHarmonyDb(_nodes.In("local", "store.quota-bytes = 1GiB")).WithHarmonyPersistence());
        var plugins = new Plugins(system);
        HarmonyDb database = HarmonyDb.Get(system);
        var health = _nodes.HostOf(system).Services.GetRequiredService<HealthCheckService>();
        await using (var node = new OtherNode(plugins))
        {
            await node.Run(new Chain("retired")).WaitAsync("retired", 1).WaitAsync(Plugins.Timeout);
        }

        await plugins.Streams.AppendAsync(
            new("a", [.. Enumerable.Range(1, 9).Select(number => new StreamEvent(number, new byte[1 << 20]))]));
        await plugins.Streams.DeleteAsync("a", 9);

        await Poll.UntilAsync("the health names it", async () => (await health.CheckHealthAsync()).Entries.Values.Any(
            entry => entry is { Status: HealthStatus.Degraded, Description: { } text }
                && text.Contains("keeps 9 deleted events", StringComparison.Ordinal)
                && text.Contains("harmony projections drop retired 1", StringComparison.Ordinal)));
        Assert.InRange(MeasureHeldBytes("retired"), 9 << 20, 10 << 20);

        await database.RaiseAlarmAsync(new((await database.StatusAsync()).Header.MemberId, AlarmKind.NoSpace));
        Assert.True(await new ProjectionCatalog(database).DropAsync("retired", 1));
        await Poll.UntilAsync("the events are gone", async () => (await plugins.Streams.StatisticsAsync()).Events == 0);
    }

    [Fact]
    public async Task LocalReadsOfTheApplication_SeeWhatAWaitCovered_WithoutAReadIndex()
    {
        // Two voters, because a lone one needs no ReadIndex request for any read.
        IReadOnlyList<int> ports = FreePorts.Take(2);
        AkkaConfigurationBuilder Member(AkkaConfigurationBuilder akka, int node) => akka
            .WithRemoting("127.0.0.1", ports[node])
            .WithHarmonyDb(_nodes.In($"{node}") + (db => db.Members = [.. ports.Select(port => $"127.0.0.1:{port}")]));
        Task other = Task.Run(() => _nodes.StartAsync(akka => Member(akka, 1)));
        ActorSystem system = await _nodes.StartAsync(akka => Member(akka, 0)
            .AddHocon("harmony.raft.max-read-staleness = 1h", HoconAddMode.Prepend)
            .WithHarmonyPersistence().WithHarmonyProjection<Latest>()
            .WithHarmonyCollections(options => options.ReadConsistency = ReadConsistency.Local)
            .WithHarmonyCollections(options => options.Options = new()));
        await other;
        var projections = new HarmonyProjections(system);
        var collections = _nodes.HostOf(system).Services.GetRequiredService<HarmonyCollections>();
        ICollectionScope model = projections.ReadModel(nameof(Latest));
        Assert.Equal(0, await model.Open(Latest.Offsets).CountAsync());
        await new Plugins(system).WriteAsync("a", 1, Texts(0, 3));
        await projections.WaitForAsync(nameof(Latest));

        var client = (IInternalActorRef)await system.ActorSelection("/user/harmony/client")
            .ResolveOne(TimeSpan.FromSeconds(30));
        client.Suspend();
        Task<long> linearizable = model.Open(Latest.Offsets, ReadConsistency.Linearizable).CountAsync().AsTask();
        Assert.Equal(3, await model.Open(Latest.Offsets).CountAsync());
        Assert.Equal(0, await collections.Open(Latest.Offsets).CountAsync());
        Assert.False(linearizable.IsCompleted);
        client.Resume();
        Assert.Equal(3, await linearizable);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task HealthLogAndMetrics_NameWhatIsWrong()
    {
        var gate = new Gate();
        bool isBroken = true;
        ConcurrentDictionary<string, double> measured = [];
        using MeterListener listener = Listen(measured);
        ActorSystem system = await StartAsync("local");
        var plugins = new Plugins(system);
        await plugins.WriteAsync("a", 1, "deleted", "slow", "bad");
        await plugins.Streams.DeleteAsync("a", 1);
        await _nodes.HostOf(system).StopAsync();
        system = await StartAsync("local", new Chain(Name)
        {
            Then = (e, _, _) => e is "bad" && isBroken ? throw new FormatException("No.") : gate.PassAsync(),
        });
        using var log = new Inbox(system);
        var projections = new HarmonyProjections(system);

        await gate.Reached;
        await AssertDegradedAsync(system, "hosted (version 1) is catching up");
        gate.Open();
        await projections.UntilAsync(Name, status => status.Failure is not null);
        await AssertDegradedAsync(system, "event 3 of \"a\" (offset 3): FormatException: No.");
        await Poll.UntilAsync("the lag is measured", () =>
        {
            listener.RecordObservableInstruments();
            return measured.GetValueOrDefault("lag") > 0 && measured.GetValueOrDefault("position") == 2;
        });
        isBroken = false;
        await projections.SetPausedAsync(Name, false);
        await projections.WaitForAsync(Name);

        await AssertDegradedAsync(system, "misses events that were deleted");
        await Poll.UntilAsync("the log names the event", () => log.Has("retries: event 3 of \"a\" (offset 3)"));
        Assert.All(["events handled", "events failed", "batch.duration"], name => Assert.True(measured[name] > 0));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ChangedTag_WithoutANewVersion_DoesNotRun_AndSaysWhy()
    {
        ActorSystem system = await StartAsync("local", new Chain(Name) { Tag = "old" });
        await new HarmonyProjections(system).WaitForAsync(Name);
        await _nodes.HostOf(system).StopAsync();

        system = await StartAsync("local", new Chain(Name) { Tag = "new" });

        await Poll.UntilAsync("health names the conflict", async () =>
            (await HealthAsync(system)).Description!.EndsWith("Give it a higher version.", StringComparison.Ordinal));
        Assert.Null((await new HarmonyProjections(system).StatusAsync(Name)).Owner);
        await Assert.ThrowsAsync<InvalidDataException>(() => new HarmonyProjections(system).WaitForAsync(Name));
    }

    [Fact]
    public async Task WithoutAJournal_TheStartFails_WithTheRemedy()
    {
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(
            () => _nodes.StartAsync(akka => akka.WithHarmonyDb(_nodes.In("local")).WithHarmonyProjection<Latest>()));

        Assert.Contains("WithHarmonyPersistence", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, true, false)]
    [InlineData(true, false, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, false)]
    [InlineData(false, true, true)]
    [Trait("Speed", "Slow")]
    public async Task Restore_LeavesAReadModelConsistent_AndTellsAnExternalProjection(
        bool storesPosition, bool isInBackup, bool isInterrupted)
    {
        List<object> rows = [];
        var mail = new QueueDefinition<string>("mail");
        ConcurrentQueue<long> restores = [];
        var mayReturn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        long position = 0;
        long fencingToken = 0;
        ActorSystem system = await StartAsync("old", isInBackup ? [Model(), Target()] : [Model()]);
        var projections = new HarmonyProjections(system);
        await new Plugins(system).WriteAsync("a", 1, "e1", "e2");
        await Task.WhenAll(ProjectionNode.Of(system).All.Select(known => projections.WaitForAsync(known.Keys.Name)));
        string backup = Path.Combine(_nodes.Root, "backup");
        await HarmonyDb.Get(system).SnapshotAsync().AggregateAsync(
            0, (_, part) => { File.AppendAllBytes(backup, part.Data.Span); return 0; });
        if (!isInBackup)
        {
            projections.Start(Target());
        }

        await new Plugins(system).WriteAsync("a", 3, "lost1", "lost2");
        await Task.WhenAll(projections.WaitForAsync(Name), projections.WaitForAsync("target"));
        long lastRevision = (await HarmonyDb.Get(system).StatusAsync()).Header.Revision;
        await _nodes.HostOf(system).StopAsync();
        long restoredRevision = SnapshotFile.Restore(backup, Path.Combine(_nodes.Root, "new")).Content.Revision;

        system = await StartAsync("new", Model(), Target());
        projections = new HarmonyProjections(system);
        await new Plugins(system).WriteAsync("a", 3, "e3");

        // That frees the owner keys of the backup before their lease expires.
        await projections.SetPausedAsync(Name, false);
        if (isInBackup)
        {
            await projections.SetPausedAsync("target", false);
        }

        // It also ends a term. If that has not committed what it told the target, the next term tells it again.
        await Poll.UntilAsync("the target is told", () => !restores.IsEmpty);
        if (isInterrupted)
        {
            Assert.True(await projections.SetPausedAsync("target", false));
        }

        mayReturn.SetResult();
        Assert.Equal(Link.Of("e1", "e2", "e3"), await projections.LinkAsync(Name));
        await projections.WaitForAsync("target");
        Assert.Equal(["e1", "e2", "lost1", "lost2", "e3"], rows);
        Assert.Equal(isInterrupted ? [2, 2] : [2], restores);
        Assert.InRange(restoredRevision, lastRevision, fencingToken - 1);
        Assert.Equal(2, (await projections.StatusAsync("target")).RestoredPosition);
        Assert.Null((await projections.StatusAsync(Name)).MissedPosition);
        await projections.DropAsync(Name, 1);
        await projections.WaitForAsync(Name);
        Assert.Equal(["e1", "e2", "e3"], await ItemsAsync(new(HarmonyDb.Connect(system)), mail));

        Chain Model() => new(Name)
        {
            Then = (e, model, token) => model.Open(mail).EnqueueAsync($"{e}", cancellationToken: token).AsTask(),
        };

        External Target() => new("target", HandleAsync)
        {
            Position = () => storesPosition ? position : null,
            Restored = RestoredAsync,
        };

        Task RestoredAsync(long restored)
        {
            restores.Enqueue(restored);
            return mayReturn.Task;
        }

        Task HandleAsync(ProjectionBatch batch, CancellationToken token)
        {
            fencingToken = batch.FencingToken;
            Assert.True(!storesPosition || batch.After == position);
            rows.AddRange(batch.Events.Select(e => e.Event));
            position = batch.Through;
            return Task.CompletedTask;
        }
    }

    // The directory has authentication on, events 4 to 10 of "small", of which the even ones have a tag, and one more.
    [Fact]
    public async Task DirectoryOfAnOldRelease_IsProjected()
    {
        const string Settings = """
            limits { max-request-bytes = 64KiB, request-timeout = 30s }
            log.segment-bytes = 256KiB
            """;
        ReleasedArchive.Extract("0.2.0", _nodes.Root);
        ActorSystem system = await _nodes.StartAsync(akka => akka
            .WithHarmonyDb(_nodes.In("data", Settings))
            .WithHarmonyPersistence()
            .WithHarmonyProjection(_ => new Chain(Name) { Tag = "even" }));
        var projections = new HarmonyProjections(system);
        var plugins = new Plugins(system);

        await plugins.WriteTaggedAsync("even", "small", 11, "e12");
        Assert.Equal(Link.Of("e4", "e6", "e8", "e10", "e12"), await projections.LinkAsync(Name));
        await plugins.WriteTaggedAsync("even", "small", 12, "e14");
        Assert.Equal(Link.Of("e4", "e6", "e8", "e10", "e12", "e14"), await projections.LinkAsync(Name));
        Assert.Null((await projections.StatusAsync(Name)).MissedPosition);

        // From now on a rebuild learns of deletes, also of events that the last release has stored.
        await plugins.DeleteAsync("small", 8);
        await Poll.UntilAsync("the events are gone", async () => (await plugins.Streams.StatisticsAsync()).Events == 5);
        await projections.DropAsync(Name, 1);
        Assert.Equal(Link.Of("e10", "e12", "e14"), await projections.LinkAsync(Name));
        Assert.Equal(8, (await projections.StatusAsync(Name)).MissedPosition);
    }

    private static long MeasureHeldBytes(string projection)
    {
        long held = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "harmonydb.store.held")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(
            (_, bytes, tags, _) => held += tags.ToArray().Contains(new("projection", projection)) ? bytes : 0);
        listener.Start();
        listener.RecordObservableInstruments();
        return held;
    }

    private static MeterListener Listen(ConcurrentDictionary<string, double> measured)
    {
        const string Prefix = "harmonydb.projection.";
        var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Record(instrument, value, tags));
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Record(instrument, value, tags));
        listener.Start();
        return listener;

        void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            if (tags is [{ Value: Name }, ..])
            {
                string outcome = tags is [_, _, var tag] ? $" {tag.Value}" : "";
                measured[instrument.Name[Prefix.Length..] + outcome] = value;
            }
        }
    }

    private Task<ActorSystem> StartAsync(string directory, params Projection[] projections) =>
        _nodes.StartAsync(akka => projections.Aggregate(
            akka.AddHocon(LogErrors, HoconAddMode.Prepend)
                .WithHarmonyDb(_nodes.In(directory)).WithHarmonyPersistence(),
            (builder, projection) => builder.WithHarmonyProjection(_ => projection)));

    private async Task<HealthReportEntry> HealthAsync(ActorSystem system) =>
        (await _nodes.HostOf(system).Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Tags.Contains("projections"))).Entries["akka.persistence.projections"];

    private Task AssertDegradedAsync(ActorSystem system, string text) => Poll.UntilAsync(
        $"health says: {text}",
        async () => await HealthAsync(system) is { Status: HealthStatus.Degraded, Description: { } description }
            && description.Contains(text, StringComparison.Ordinal));

    /// <summary>Keeps the offset of each text's last event.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ReadModel_InAMirror_HasWhatWasAwaited()
    {
        await using var nodes = new TestNodes { IsConnected = true };
        Action<HarmonyDbOptions> database = await nodes.DatabaseAsync("mirrored");
        ActorSystem system = await nodes.StartAsync(akka => akka
            .WithHarmonyDb(database).WithHarmonyPersistence().WithHarmonyProjection<Latest>()
            .WithHarmonyCollections(options => options.Mirrors = [Latest.Offsets]));
        var projections = nodes.HostOf(system).Services.GetRequiredService<HarmonyProjections>();
        var offsets = projections.ReadModel(nameof(Latest)).Open(Latest.Offsets, ReadConsistency.Local);
        RemoteAccess.MirrorGauges mirror =
            ((RemoteAccess.DatalessDatabase)HarmonyDb.Connect(system)).Node.Mirror.Gauges;
        int events = 0;

        await Poll.UntilAsync("the mirror has served reads", async () =>
        {
            await new Plugins(system).WriteAsync("a", events + 1, Texts(events, 1));
            await projections.WaitForAsync(nameof(Latest));
            Assert.Equal(++events, await offsets.CountAsync());
            return mirror.CountOf(RemoteAccess.MirrorVerdict.Local) >= 20;
        });
    }

    private sealed class Latest : ReadModelProjection
    {
        public static readonly DictionaryDefinition<string, long> Offsets = new("offsets");

        public Latest(IHarmonyDb database, HarmonyProjections projections)
            : base(nameof(Latest)) => Assert.All<object>([database, projections], Assert.NotNull);

        public override ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken) =>
            model.Open(Offsets)
                .SetAsync($"{envelope.Event}", ((Sequence)envelope.Offset).Value, null, cancellationToken);
    }

    /// <summary>The errors that a system logs.</summary>
    private sealed class Inbox : IDisposable
    {
        private readonly ConcurrentQueue<string> _lines = [];
        private readonly IActorRef _actor;

        public Inbox(ActorSystem system)
        {
            _actor = Akka.Actor.Dsl.ActExtensions.ActorOf(
                system, actor => actor.Receive<Error>((error, _) => _lines.Enqueue($"{error.Message}")));
            system.EventStream.Subscribe(_actor, typeof(Error));
        }

        public bool Has(string text) => _lines.Any(line => line.Contains(text, StringComparison.Ordinal));

        public void Dispose() => _actor.Tell(PoisonPill.Instance);
    }
}
