using Akka.Actor;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>Examples of docs/guide/migrating.md.</summary>
internal static class MigrationExamples
{
    public static async Task MoveAsync(HostApplicationBuilder builder, string[] args)
    {
        var app = builder.Build().WithHarmonyMove(args);

        await app.RunAsync();
    }

    public static async Task CopyAsync(ActorSystem system, IReadJournal readJournal, string[] idsWithoutEvents)
    {
        var copy = new JournalCopy(system, new JournalCopyOptions(readJournal, "akka.persistence.journal.mongodb")
        {
            SnapshotPluginId = "akka.persistence.snapshot-store.mongodb",
            AdditionalPersistenceIds = idsWithoutEvents,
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
