using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;

namespace Guides;

/// <summary>Examples of docs/operate/scaling.md.</summary>
internal static class ScalingExamples
{
    public static void SeveralDatabases(AkkaConfigurationBuilder akka, IMessageExtractor extractor)
    {
        foreach (string name in new[] { "orders", "billing" })
        {
            akka.WithHarmonyDb(db => (db.Name, db.Role, db.DecidesSplitBrain) = (name, name, name == "orders"))
                .WithHarmonyPersistence(pluginIdentifier: name, database: name);
        }

        akka.WithShardRegion<Order>("orders", id => Props.Create<Order>(id), extractor, On("orders"))
            .WithShardRegion<Invoice>("billing", id => Props.Create<Invoice>(id), extractor, On("billing"));

        static ShardOptions On(string role) => new() { Role = role, HandOffStopMessage = new StopEntity() };
    }

    public static async Task MoveAsync(ActorSystem system)
    {
        var orders = PersistenceQuery.Get(system)
            .ReadJournalFor<HarmonyReadJournal>("akka.persistence.query.journal.orders");
        await new JournalCopy(system, new JournalCopyOptions(orders, "akka.persistence.journal.orders")
        {
            SnapshotPluginId = "akka.persistence.snapshot-store.orders",
            TargetJournalPluginId = "akka.persistence.journal.billing",
            TargetSnapshotPluginId = "akka.persistence.snapshot-store.billing",
            Include = id => id.StartsWith("invoice-", StringComparison.Ordinal),
        }).RunAsync();
    }

    public static void SecondPlugin(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(isDefaultPlugin: false, "raw") { Database = "orders", JournalName = "orders" },
            null);
    }

    public sealed record StopEntity;

    public sealed class Order(string id) : ReceivePersistentActor
    {
        public override string PersistenceId => $"order-{id}";
    }

    public sealed class Invoice(string id) : ReceivePersistentActor
    {
        public override string PersistenceId => $"invoice-{id}";
    }
}
