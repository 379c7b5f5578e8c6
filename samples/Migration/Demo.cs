using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Hosting;
using Akka.Persistence.Sql.Query;
using Akka.Remote.Hosting;
using Akka.Streams.Dsl;
using HarmonyDB.Archive;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Runs one application on PostgreSQL, on HarmonyDB, and on PostgreSQL again.</summary>
internal sealed class Demo(string directory)
{
    // Sharding takes snapshots of its own early, and the demo does not wait long for its timers.
    private const string Settings = """
        akka.cluster {
          down-removal-margin = 1s
          sharding { snapshot-after = 3, retry-interval = 500ms }
          sharding { waiting-for-state-timeout = 60s, updating-state-timeout = 60s }
        }
        akka.persistence.query.journal.sql.journal-sequence-retrieval.ask-timeout = 60s
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    // What the journal must hold: each cart's items, and the events that are not deleted, in their order.
    private readonly Dictionary<string, int> _items = [];
    private readonly List<(string Cart, long Number)> _events = [];

    /// <summary>Works in two new schemas and a temporary directory, and deletes them.</summary>
    public static async Task RunAsync(string postgres)
    {
        string schema = $"demo_{Guid.NewGuid():N}";
        await using var database = NpgsqlDataSource.Create($"{postgres};Search Path={schema}_new");
        await database.CreateCommand($"CREATE SCHEMA {schema}_old; CREATE SCHEMA {schema}_new").ExecuteNonQueryAsync();
        DirectoryInfo directory = Directory.CreateTempSubdirectory("harmony-migration-");
        try
        {
            await new Demo(directory.FullName)
                .MoveInAndOutAsync($"{postgres};Search Path={schema}_old", $"{postgres};Search Path={schema}_new");
        }
        finally
        {
            directory.Delete(recursive: true);
            await database.CreateCommand($"DROP SCHEMA {schema}_old, {schema}_new CASCADE").ExecuteNonQueryAsync();
        }
    }

    private static void Check(bool condition, string problem)
    {
        if (!condition)
        {
            throw new InvalidOperationException(problem);
        }
    }

    private static Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> OnPostgres(string postgres) =>
        akka => akka.WithSqlPersistence(postgres, LinqToDB.ProviderName.PostgreSQL);

    private async Task MoveInAndOutAsync(string oldPostgres, string newPostgres)
    {
        string data = Path.Combine(directory, "data");
        await using (AkkaHost app = await StartAsync("PostgreSQL", OnPostgres(oldPostgres)))
        {
            await AddItemsAsync(app.System, carts: 8);
        }

        Check(await Move.InAsync(new(oldPostgres, data)) == 0, "The copy is incomplete.");

        string archive = Directory.CreateDirectory(Path.Combine(directory, "archive")).FullName;
        long savedOffset;
        await using (AkkaHost app = await StartAsync("HarmonyDB", akka => akka
            .WithHarmonyDb(db => (db.DataDirectory, db.ExpectedMembers) = (data, 1))
            .WithHarmonyArchive(options => (options.Url, options.Unencrypted) = (archive, true))
            .WithHarmonyPersistence()))
        {
            await AddItemsAsync(app.System, carts: 12);
            savedOffset = (await CheckTagAsync<HarmonyReadJournal>(app.System, HarmonyReadJournal.Identifier))[^1];
            await HarmonyDb.Connect(app.System).MarkArchiveAsync("leaving");
        }

        // A member's directory opens only in its cluster, so the tool reads a restored copy.
        string restored = Path.Combine(directory, "restored");
        await new HarmonyArchive(new() { Url = archive, Unencrypted = true }).RestoreAsync(restored, new());
        Check(await Move.OutAsync(new(newPostgres, restored)) == 0, "The way back has failed.");

        // The way back has printed this setting. It lets the plugin's queries pass the gap in the offsets.
        const string PassesGaps =
            "akka.persistence.query.journal.sql.journal-sequence-retrieval { query-delay = 20ms, max-tries = 500 }";
        await using (AkkaHost app = await StartAsync(
            "PostgreSQL", akka => OnPostgres(newPostgres)(akka.AddHocon(PassesGaps, HoconAddMode.Prepend))))
        {
            long[] offsets = await CheckTagAsync<SqlReadJournal>(app.System, SqlReadJournal.Identifier);
            Check(offsets[^1] == savedOffset, "A saved offset does not lead to its event.");
            await AddItemsAsync(app.System, carts: 5);
        }
    }

    // Starts the application at a new address, and waits until Sharding has started every cart, without a message.
    private async Task<AkkaHost> StartAsync(
        string journal, Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> withJournal)
    {
        var recovered = Channel.CreateUnbounded<(string Cart, int Items)>();
        var options = new ShardOptions
        {
            RememberEntities = true,
            RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
            StateStoreMode = StateStoreMode.Persistence,
            HandOffStopMessage = new StopEntity(),
        };
        AkkaHost app = await AkkaHost.StartAsync(akka => withJournal(akka
                .AddHocon(Settings, HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", 0)
                .WithClustering(new() { Roles = ["harmony"] }))
            .WithShardRegion<Cart>(
                "carts",
                id => Props.Create<Cart>(id, void (int items) => recovered.Writer.TryWrite((id, items))),
                HashCodeMessageExtractor.Create(2, message => (message as AddItem)?.Cart),
                options));
        var cluster = Cluster.Get(app.System);
        cluster.Join(cluster.SelfAddress);
        for (HashSet<string> awaited = [.. _items.Keys]; awaited.Count > 0;)
        {
            (string cart, int items) = await recovered.Reader.ReadAsync().AsTask().WaitAsync(Timeout);
            Check(items == _items[cart], $"{cart} has recovered {items} of {_items[cart]} items.");
            awaited.Remove(cart);
        }

        Console.WriteLine($"On {journal}: {_items.Count} remembered carts have {_items.Values.Sum()} items.");
        return app;
    }

    // Cart N gets N items.
    private async Task AddItemsAsync(ActorSystem system, int carts)
    {
        IActorRef region = ActorRegistry.For(system).Get<Cart>();
        foreach (string cart in Enumerable.Range(1, carts).SelectMany(n => Enumerable.Repeat($"cart-{n}", n)))
        {
            int items = _items[cart] = _items.GetValueOrDefault(cart) + 1;
            Check(await region.Ask<int>(new AddItem(cart), Timeout) == items, $"{cart} has a wrong count.");
            _events.Add((cart, items));
            if (items % Cart.SnapshotEvery == 0)
            {
                _events.RemoveAll(each => each.Cart == cart);
            }
        }
    }

    // Returns the events' offsets.
    private async Task<long[]> CheckTagAsync<T>(ActorSystem system, string readJournal)
        where T : ICurrentEventsByTagQuery
    {
        var events = await PersistenceQuery.Get(system).ReadJournalFor<T>(readJournal)
            .CurrentEventsByTag(Cart.Tag, Offset.NoOffset())
            .RunWith(Sink.Seq<EventEnvelope>(), system).WaitAsync(Timeout);
        Check(events.Select(e => (e.PersistenceId, e.SequenceNr)).SequenceEqual(_events), "The tag has other events.");
        return [.. events.Select(e => ((Sequence)e.Offset).Value)];
    }
}
