using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace Guides;

/// <summary>Examples of docs/guide/migrating.md.</summary>
internal static class MigrationExamples
{
    public static async Task CopyAsync(ActorSystem system, string[] ids)
    {
        // The read journal waits only 5 s for the journal's start, so wait for an empty replay first.
        await Akka.Persistence.Persistence.Instance.Apply(system).JournalFor("akka.persistence.journal.sql")
            .Ask<object>(replyTo => new ReplayMessages(1, 0, 0, "none", replyTo), TimeSpan.FromMinutes(1), default);
        var sql = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        var copy = new JournalCopy(system, new JournalCopyOptions(sql, "akka.persistence.journal.sql")
        {
            SnapshotPluginId = "akka.persistence.snapshot-store.sql",
            // SELECT persistence_id FROM journal UNION SELECT persistence_id FROM snapshot
            AdditionalPersistenceIds = ids,
        });
        JournalCopyProgress totals = await copy.RunAsync(progress => Console.WriteLine(progress));
    }

    public static async Task ExportAsync(ActorSystem system)
    {
        IEventStreams streams = HarmonyPersistence.Get(system).Streams();
        await foreach (StoredEvent stored in streams.ReadAsync(new EventQuery()).SelectMany(page => page))
        {
            var payload = StoredPayload.Decode(stored.Data);
            Console.WriteLine($"{stored.Stream} {stored.SequenceNumber} {payload.SerializerId} {payload.Bytes.Length}");
        }
    }
}
