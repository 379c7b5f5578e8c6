using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Query;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>The tool: a single local node with both journals, and without the application's actors or types.</summary>
internal static class Move
{
    /// <summary>Copies what the directory lacks, and verifies it. False if PostgreSQL got events meanwhile.</summary>
    public static async Task<bool> InAsync(string postgres, string directory)
    {
        TagMode tags = await Preconditions.FindTagModeAsync(postgres);
        await using AkkaHost tool = await StartAsync(postgres, directory, tags);
        JournalCopy copy = await PrepareAsync(tool.System, postgres);
        JournalCopyProgress totals = await copy.RunAsync();
        Console.WriteLine($"Copied to HarmonyDB, and verified: {totals}");
        return totals.IdsBehind == 0;
    }

    /// <summary>Copies the directory's journal into an empty database or schema, and verifies it.</summary>
    public static async Task OutAsync(string postgres, string directory)
    {
        Preconditions.RequireDatabase(directory);
        await Preconditions.RequireSchemaAsync(postgres);
        await using AkkaHost tool = await StartAsync(postgres, directory, TagMode.TagTable);

        // The plugins create their tables before they serve a recovery.
        await tool.System.ActorOf(Props.Create<EmptyActor>()).Ask<string>("recovered?", TimeSpan.FromMinutes(1));

        await PostgresExport.RunAsync(
            HarmonyPersistence.Get(tool.System).Streams(HarmonyPersistence.JournalId), postgres);
        JournalCopy copy = await PrepareAsync(tool.System, postgres);
        Console.WriteLine($"Copied to PostgreSQL, and verified: {await copy.VerifyAsync()} persistence ids");
    }

    /// <summary>Compares the two, and changes neither.</summary>
    public static async Task VerifyAsync(string postgres, string directory)
    {
        Preconditions.RequireDatabase(directory);
        TagMode tags = await Preconditions.FindTagModeAsync(postgres);
        await using AkkaHost tool = await StartAsync(postgres, directory, tags);
        JournalCopy copy = await PrepareAsync(tool.System, postgres);
        Console.WriteLine($"All {await copy.VerifyAsync()} persistence ids are equal.");
    }

    // Add your own serializers here, but no event adapters. Those of Akka.NET's modules are not needed.
    private static Task<AkkaHost> StartAsync(string postgres, string directory, TagMode tags) =>
        AkkaHost.StartAsync(akka => akka
            .WithPostgres(postgres, tags)
            .WithHarmonyDb(db => db.DataDirectory = directory)
            .WithHarmonyPersistence(isDefaultPlugin: false));

    private static async Task<JournalCopy> PrepareAsync(ActorSystem system, string postgres)
    {
        // The read journal omits ids whose events are all deleted.
        List<string> ids = [];
        await using var database = NpgsqlDataSource.Create(postgres);
        await using NpgsqlDataReader rows = await database
            .CreateCommand("SELECT persistence_id FROM journal UNION SELECT persistence_id FROM snapshot")
            .ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            ids.Add(rows.GetString(0));
        }

        // The read journal waits only 5 s for the journal's start, so wait for an empty replay first.
        await Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(SqlPlugins.Journal)
            .Ask<object>(replyTo => new ReplayMessages(1, 0, 0, "none", replyTo), TimeSpan.FromMinutes(1), default);
        var queries = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        return new JournalCopy(system, new JournalCopyOptions(queries, SqlPlugins.Journal)
        {
            SnapshotPluginId = SqlPlugins.SnapshotStore,
            AdditionalPersistenceIds = ids,
        });
    }

    private sealed class EmptyActor : ReceivePersistentActor
    {
        public EmptyActor() => CommandAny(message => Sender.Tell(message));

        public override string PersistenceId { get; } = $"{Guid.NewGuid()}";
    }
}
