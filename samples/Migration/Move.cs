using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Migration;

/// <summary>The tool: a single local node with both journals, and without the application's actors or types.</summary>
internal static class Move
{
    /// <summary>Copies what the directory lacks, and verifies it. False if PostgreSQL has changed meanwhile.</summary>
    public static async Task<bool> InAsync(MoveOptions options)
    {
        await using SqlTables tables = await OpenSourceAsync(options);
        string before = await tables.FingerprintAsync();
        await using AkkaHost tool = await StartAsync(options, tables.Layout, await SerializersAsync(tables));
        JournalCopyProgress totals = await (await PrepareAsync(tool.System, tables)).RunAsync(ShowProgress);
        Console.WriteLine($"{(Console.IsOutputRedirected ? "" : "\r")}Copied to HarmonyDB: {totals}");
        try
        {
            await CompareAsync(tool, tables);
            return true;
        }
        catch (InvalidDataException)
        {
            if (before == await tables.FingerprintAsync())
            {
                throw;
            }

            Console.WriteLine("PostgreSQL has changed meanwhile. Stop the application, and run this again.");
            return false;
        }
    }

    /// <summary>Copies one of the directory's journals into empty tables, and verifies it.</summary>
    public static async Task OutAsync(MoveOptions options)
    {
        Preconditions.RequireDatabase(options.Directory);
        await using var tables = new SqlTables(options.Postgres, SqlLayout.Read(options));
        await Preconditions.RequireSchemasAsync(tables);
        await using AkkaHost tool = await StartAsync(options, tables.Layout, [], createsTables: true);
        IHarmonyDb database = HarmonyDb.Connect(tool.System);
        await Preconditions.CheckJournalsAsync(database, options.Journal);

        // The plugins create their tables before they serve a recovery.
        await tool.System.ActorOf(Props.Create<EmptyActor>()).Ask<string>("recovered?", TimeSpan.FromMinutes(1));
        await tables.SurveyAsync();
        await PostgresExport.RunAsync(StreamsOf(tool), options, tables.Layout);
        await CompareAsync(tool, tables);
        if (await database.RangeAsync(new(new byte[1], new byte[1]) { CountOnly = true }) is { Count: > 0 } keys)
        {
            Console.WriteLine($"Not copied: {keys.Count} keys, such as those of collections and read models.");
        }
    }

    /// <summary>Compares the two, and changes neither.</summary>
    public static async Task VerifyAsync(MoveOptions options)
    {
        Preconditions.RequireDatabase(options.Directory);
        await using SqlTables tables = await OpenSourceAsync(options);
        await using AkkaHost tool = await StartAsync(options, tables.Layout, await SerializersAsync(tables));
        await Preconditions.CheckJournalsAsync(HarmonyDb.Connect(tool.System), options.Journal ?? "");
        if (await Preconditions.TypesWithoutSerializerAsync(tables) is not [])
        {
            await (await PrepareAsync(tool.System, tables)).VerifyAsync();
        }

        await CompareAsync(tool, tables);
    }

    private static async Task<SqlTables> OpenSourceAsync(MoveOptions options)
    {
        var tables = new SqlTables(options.Postgres, SqlLayout.Read(options));
        await tables.SurveyAsync();
        await Preconditions.CheckSourceAsync(tables, options.Skipped);
        return tables;
    }

    private static async Task CompareAsync(AkkaHost tool, SqlTables tables) => Console.WriteLine(
        $"Equal, as verified against the tables: {await new TableComparison(tables, StreamsOf(tool)).RunAsync()}");

    private static IEventStreams StreamsOf(AkkaHost tool) =>
        HarmonyPersistence.Get(tool.System).Streams(HarmonyPersistence.JournalId);

    private static void ShowProgress(JournalCopyProgress done) =>
        Console.Write(Console.IsOutputRedirected ? "" : $"\r{done.Events:N0} events, {done.PersistenceIds:N0} ids");

    // The ids of the application's own serializers.
    private static ValueTask<int[]> SerializersAsync(SqlTables tables) => tables.WithPayloads.ToAsyncEnumerable()
        .SelectMany(each => tables.RowsAsync($"SELECT DISTINCT {each.Table[each.Serializer]} FROM {each.Table}"))
        .Select(row => row[0]).OfType<int>().Where(id => id is < 0 or >= 100).Distinct().ToArrayAsync();

    private static Task<AkkaHost> StartAsync(
        MoveOptions options, SqlLayout layout, int[] serializers, bool createsTables = false) =>
        AkkaHost.StartAsync(akka => serializers
            .Aggregate(akka, (all, id) => all.WithCustomSerializer($"own{id}", [], system => new StandIn(system, id)))
            .WithPostgres(options.Postgres, layout, createsTables)
            .WithHarmonyDb(db => (db.DataDirectory, db.Hocon) = (options.Directory, "cluster.auto-upgrade = off"))
            .WithHarmonyPersistence(
                new HarmonyJournalOptions(false) { JournalName = options.Journal, Compress = options.Compress },
                new HarmonySnapshotOptions(false) { JournalName = options.Journal, Compress = options.Compress }));

    private static async Task<JournalCopy> PrepareAsync(ActorSystem system, SqlTables tables)
    {
        // The read journal waits only 5 s for the journal's start, so wait for an empty replay first.
        await Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(SqlPlugins.Journal)
            .Ask<object>(replyTo => new ReplayMessages(1, 0, 0, "none", replyTo), TimeSpan.FromMinutes(1), default);
        var queries = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        return new JournalCopy(system, new JournalCopyOptions(queries, SqlPlugins.Journal)
        {
            SnapshotPluginId = tables.Layout.Snapshots is null ? null : SqlPlugins.SnapshotStore,

            // The read journal omits ids whose events are all deleted.
            AdditionalPersistenceIds = await tables.StreamsAsync().Select(stream => stream.Id).ToListAsync(),
            VerifyEvents = await Preconditions.TypesWithoutSerializerAsync(tables) is not [],
        });
    }

    // JournalCopy keeps the bytes of every serializer whose id it knows.
    private sealed class StandIn(ExtendedActorSystem system, int id) : Serializer(system)
    {
        public override int Identifier => id;

        public override bool IncludeManifest => false;

        public override object FromBinary(byte[] bytes, Type type) => ToBinary(bytes);

        public override byte[] ToBinary(object obj) => throw new NotSupportedException($"Add the serializer {id}.");
    }

    private sealed class EmptyActor : ReceivePersistentActor
    {
        public EmptyActor() => CommandAny(message => Sender.Tell(message));

        public override string PersistenceId { get; } = $"{Guid.NewGuid()}";
    }
}
