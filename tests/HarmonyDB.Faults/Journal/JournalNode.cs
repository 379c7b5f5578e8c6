using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Journal;

/// <summary>
/// A process of the run <c>journal</c>: an application with sharded persistent actors, writers, a tag reader and a
/// projection. It prints what it sees for <see cref="JournalHistory"/>, and ends when its input closes or its node is
/// downed.
/// </summary>
internal static class JournalNode
{
    public const string Verb = "journal-node";
    public const int Members = 3;
    public const int Nodes = Members + 1;
    public const int Entities = 1000;

    /// <summary>The input line that makes it print every entity's state and the whole tag.</summary>
    public const string Dump = "dump";

    /// <summary>The message that stops an entity after its write in flight.</summary>
    public const string Close = "close";

    private const string Tag = "entity";
    private const int Writers = 16;

    // Failure detection and downing are fast, so that a short pause can leave two actors with one persistence id.
    public const string Settings = """
        akka.loglevel = WARNING
        akka.log-dead-letters = off
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          unreachable-nodes-reaper-interval = 200ms
          seed-node-timeout = 1s
          retry-unsuccessful-join-after = 2s
          failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 2s }
          split-brain-resolver { stable-after = 2s, down-all-when-unstable = off }
          down-removal-margin = 500ms
          sharding { retry-interval = 300ms, coordinator-failure-backoff = 500ms, shard-failure-backoff = 500ms }
          sharding { entity-restart-backoff = 500ms, snapshot-after = 50 }
          singleton.hand-over-retry-interval = 300ms
        }
        """;

    private const string DatabaseSettings = "log.segment-bytes = 4MiB, server.insecure = on";

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Runs a node.</summary>
    /// <param name="addresses">Of all nodes, as <c>host:port</c>. The first three hold data.</param>
    /// <param name="index">Which of them this is.</param>
    /// <param name="isFounder">Whether it forms a new Akka.Cluster.</param>
    /// <param name="directory">Its data directory.</param>
    /// <param name="transport">The value of <c>harmony.transport</c>.</param>
    /// <param name="seed">Different for each start of a node.</param>
    public static async Task<int> RunAsync(
        string[] addresses, int index, bool isFounder, string directory, string transport, int seed)
    {
        string[] seeds =
            [.. addresses.Where((_, i) => i == index == isFounder).Select(address => $"akka.tcp://faults@{address}")];
        var cluster = new ClusterOptions { SeedNodes = seeds, Roles = [index < Members ? "harmony" : "web"] };
        using IHost host = await ApplicationHost.StartAsync("faults", Settings, akka => akka
            .WithJournalNode(addresses[index], cluster, directory, transport)
            .WithHarmonyProjection(_ => new Mailer { Tag = Mailer.ProjectionName })
            .WithEntities());
        var system = host.GetSystem();
        Cluster.Get(system).RegisterOnMemberUp(() => Report("up"));
        IActorRef region = ClusterSharding.Get(system).ShardRegion("entities");
        var queries = PersistenceQuery.Get(system).ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);
        var closed = new TaskCompletionSource();
        ApplicationHost.ReadCommands(command => Obey(command, system, region, queries, index, seed), closed.SetResult);
        await await Task.WhenAny(closed.Task, system.WhenTerminated);
        return 0;
    }

    /// <summary>Adds remoting at <c>host:port</c>, Akka.Cluster, the database and its persistence plugins.</summary>
    public static AkkaConfigurationBuilder WithJournalNode(
        this AkkaConfigurationBuilder akka,
        string address,
        ClusterOptions cluster,
        string directory,
        string transport) => akka
        .WithRemoting(address.Split(':')[0], int.Parse(address.Split(':')[1], provider: null))
        .WithClustering(cluster)
        .WithHarmonyDb(db => (db.DataDirectory, db.Hocon) = (directory, $"{DatabaseSettings}, transport = {transport}"))
        .WithHarmonyPersistence();

    /// <summary>Adds the sharded entities and their projection.</summary>
    /// <param name="stopMessage">What stops an entity whose shard moves; null for a PoisonPill.</param>
    public static AkkaConfigurationBuilder WithEntities(
        this AkkaConfigurationBuilder akka, string? stopMessage = null) => akka
        .WithHarmonyProjection(_ => new HashChain { Tag = Tag })
        .WithShardRegion<Entity>(
            "entities",
            id => Props.Create(() => new Entity(id)),
            HashCodeMessageExtractor.Create(20, _ => null),
            new ShardOptions
            {
                RememberEntities = true,
                RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                StateStoreMode = StateStoreMode.Persistence,
                HandOffStopMessage = stopMessage,
            });

    /// <summary>Prints a report for <see cref="JournalProcess"/>.</summary>
    public static void Report(string line) => Console.WriteLine($"@{line} .");

    private static void Obey(
        string command, ActorSystem system, IActorRef region, HarmonyReadJournal queries, int index, int seed)
    {
        var repairs = new RepairLoad(HarmonyDb.Connect(system), new HarmonyProjections(system), Tag, seed);
        if (command == RepairLoad.Command)
        {
            ReportFailures(system, [repairs.RunAsync()]);
            return;
        }

        IEnumerable<Task> started = command == Dump
            ? [DumpAsync(system, region, queries, repairs)]
            : [ReadAsync(system, queries, new Random(seed)), ReportVersionAsync(HarmonyDb.Connect(system)),
                HashChain.SampleAsync(HarmonyDb.Connect(system)),
                .. Enumerable.Range(0, Writers).Select(i => WriteAsync(region, index, seed, i))];
        ReportFailures(system, started);
    }

    /// <summary>Reports an error for each task that fails before the system stops.</summary>
    public static void ReportFailures(ActorSystem system, IEnumerable<Task> started)
    {
        foreach (Task task in started)
        {
            task.ContinueWith(
                failed => Report(CoordinatedShutdown.Get(system).ShutdownReason is null
                    ? $"error {failed.Exception!.InnerException!.ToString().ReplaceLineEndings(" ")}"
                    : "stopping"),
                default,
                TaskContinuationOptions.OnlyOnFaulted,
                TaskScheduler.Default);
        }
    }

    // No command is sent twice, so an event that is stored twice is the journal's fault.
    public static async Task WriteAsync(IActorRef region, int index, int seed, int writer)
    {
        var random = new Random(unchecked((seed * Writers) + writer));

        // At first the writers of all nodes together give every entity an event.
        for (int count = 0, unwritten = (index * Writers) + writer; ; count++)
        {
            string entity = $"e{(unwritten < Entities ? unwritten : random.Next(Entities))}";
            string name = $"{seed}-{writer}-{count}";
            if (await TryAskAsync(region, entity, name) is long sequenceNr)
            {
                Report($"ack {entity} {sequenceNr} {name}");
                unwritten += Nodes * Writers;
            }

            await Task.Delay(unwritten < Entities ? 10 : 100);
        }
    }

    public static async Task ReadAsync(ActorSystem system, HarmonyReadJournal queries, Random random)
    {
        while (true)
        {
            try
            {
                await ReadUntilFailureAsync(system, queries, random);
            }
            catch (UnreadableEventException e) when (RepairLoad.IsBad(e.PersistenceId))
            {
                // It is about to be skipped.
                await Task.Delay(50);
            }
        }
    }

    private static async Task ReadUntilFailureAsync(ActorSystem system, HarmonyReadJournal queries, Random random)
    {
        // From the end first, which also is a random offset.
        EventEnvelope newest =
            await queries.EventsByTag(Tag, new FromEnd(1)).RunWith(Sink.First<EventEnvelope>(), system);
        for (long last = ((Sequence)newest.Offset).Value; ;)
        {
            last = Math.Max(0, last - random.Next(100));
            await queries.EventsByTag(Tag, Offset.Sequence(last)).Take(random.Next(1, 400)).RunForeach(
                envelope =>
                {
                    long offset = ((Sequence)envelope.Offset).Value;
                    Report($"read {last} {offset} {envelope.Event}");
                    last = offset;
                },
                system);
        }
    }

    private static async Task ReportVersionAsync(IHarmonyDb database)
    {
        for (; ; await Task.Delay(500))
        {
            try
            {
                Report($"version {(await database.StatusAsync()).ClusterVersion}");
            }
            catch (HarmonyException)
            {
                // No member responds at the moment.
            }
        }
    }

    private static async Task DumpAsync(
        ActorSystem system, IActorRef region, HarmonyReadJournal queries, RepairLoad repairs)
    {
        await repairs.DumpAsync();
        await DumpEntitiesAsync(region, Entities);
        await DumpTagAsync(system, queries);
        await HashChain.ReportFinalAsync(new HarmonyProjections(system), HarmonyDb.Connect(system));
        Report("dumped");
    }

    /// <summary>Reports all events in the order of their tag.</summary>
    public static Task DumpTagAsync(ActorSystem system, HarmonyReadJournal queries) =>
        queries.CurrentEventsByTag(Tag).RunForeach(
            e => Report($"event {((Sequence)e.Offset).Value} {e.PersistenceId} {e.SequenceNr} {e.Event}"),
            system.Materializer());

    /// <summary>Reports the state of each entity.</summary>
    public static Task DumpEntitiesAsync(IActorRef region, int count, string prefix = "e") =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 50 }, async (entity, _) =>
        {
            string? state;
            do
            {
                state = await TryAskAsync(region, $"{prefix}{entity}", Dump) as string;
            }
            while (state is null);
            Report($"state {prefix}{entity}{state}");
        });

    /// <summary>The response of an entity; null if none comes in time.</summary>
    public static async Task<object?> TryAskAsync(IActorRef region, string entity, string message)
    {
        try
        {
            return await region.Ask<object>(new ShardingEnvelope(entity, message), AskTimeout);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>Its state is the names of its events, each after a space.</summary>
    public sealed class Entity(string id) : UntypedPersistentActor
    {
        private string _state = "";

        /// <summary>An entity that persists with the plugins of an identifier.</summary>
        public Entity(string id, string plugins)
            : this(id)
        {
            JournalPluginId = $"akka.persistence.journal.{plugins}";
            SnapshotPluginId = $"akka.persistence.snapshot-store.{plugins}";
        }

        public override string PersistenceId => id;

        protected override void OnRecover(object message)
        {
            _state = message switch
            {
                SnapshotOffer offer => (string)offer.Snapshot,
                string name => $"{_state} {name}",
                _ => _state,
            };
            if (message is RecoveryCompleted)
            {
                Report($"recovered {id}");
            }
        }

        protected override void OnCommand(object message)
        {
            if (message is Dump)
            {
                Sender.Tell(_state);
            }
            else if (message is Close)
            {
                Context.Stop(Self);
            }
            else if (message is string name)
            {
                Persist(new Tagged(name, ImmutableHashSet.Create(Tag)), _ =>
                {
                    _state = $"{_state} {name}";
                    Sender.Tell(LastSequenceNr);
                    if (LastSequenceNr % 5 == 0)
                    {
                        SaveSnapshot(_state);
                    }
                });
            }
        }

        // A fenced writer and a node that stops are expected. A failover must not stop an actor.
        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Report(cause switch
        {
            WriterConflictException => "fenced",
            NodeStoppedException => "stopping",
            _ => $"error {id} was stopped by {cause.GetType().Name}: {cause.Message}",
        });
    }
}
