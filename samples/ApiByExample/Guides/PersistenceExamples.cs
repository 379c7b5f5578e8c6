using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>Examples of docs/guide/persistence.md.</summary>
internal static class PersistenceExamples
{
    public static void SetUp(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyDb();
        builder.Services.AddAkka("shop", akka => akka
            .WithHarmonyDb(db => db.DataDirectory = "data")
            .WithHarmonyPersistence());
    }

    public static void Sharding(AkkaConfigurationBuilder akka, IMessageExtractor extractor)
    {
        // In the host:
        akka.WithShardRegion<Account>(
            "accounts", id => Props.Create<Account>(id), extractor, new() { HandOffStopMessage = new StopEntity() });
    }

    public static async Task QueryAsync(ActorSystem system, long lastSeen)
    {
        var queries = PersistenceQuery.Get(system).ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);

        await queries.EventsByTag("account", Offset.Sequence(lastSeen))
            .RunForeach(envelope => Console.WriteLine(envelope.Event), system);
    }

    public static async Task PurgeAsync(ActorSystem system)
    {
        await HarmonyPersistence.Get(system).PurgeAsync("account-17");
    }

    public static async Task FindLossAsync(HarmonyReadJournal queries, Offset savedOffset)
    {
        if (await queries.FindLossAsync(savedOffset) is { } loss)
        {
            // The journal has nothing of what the read model saw after loss.KeptThrough.
        }
    }

    public static void SeveralJournals(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb()
            .WithHarmonyDb(db => db.Name = "archive")
            .WithHarmonyPersistence(
                journalBuilder: journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(IEvent)]))
            .WithHarmonyPersistence(pluginIdentifier: "audit", database: "archive");
    }

    public static void Options(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(isDefaultPlugin: false, "audit") { Database = "archive", Compress = true },
            new HarmonySnapshotOptions(isDefaultPlugin: false, "audit") { Database = "archive", Compress = true });
    }

    public static void Compression(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(isDefaultPlugin: true) { Compress = true },    // false for any further journal
            new HarmonySnapshotOptions(isDefaultPlugin: true) { Compress = true });
    }

    public interface IEvent;

    public sealed record StopEntity;

    public sealed class Account : ReceivePersistentActor
    {
        public Account(string id)
        {
            PersistenceId = id;

            // In the actor's constructor:
            Command<StopEntity>(_ => Context.Stop(Self));
        }

        public override string PersistenceId { get; }
    }

    public sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, ["account"]);
    }
}
