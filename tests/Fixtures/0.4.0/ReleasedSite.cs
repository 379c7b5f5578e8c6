using Akka.Hosting;
using Akka.Persistence.Query;
using HarmonyDB.Archive;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Fixtures;

/// <summary>The application whose data is in <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedSite
{
    public static readonly QueueDefinition<string> Mail = new("mail");
    public static readonly CronSchedule LeapDays = new("30 2 29 2 *", "UTC");

    /// <summary>A local node. Reminders wait until an actor is registered for them.</summary>
    public static AkkaConfigurationBuilder WithSite(this AkkaConfigurationBuilder akka, string directory) =>
        akka.WithHarmonyDb(db => (db.DataDirectory, db.Hocon) = (directory, """
                limits { max-request-bytes = 128KiB, request-timeout = 30s }
                log.segment-bytes = 256KiB
                store.checkpoint-interval = 1h
                """))
            .WithHarmonyPersistence()
            .WithHarmonyCollections()
            .WithHarmonyReminders(options => options.AddActor<ReleasedShop.Account>("account"))
            .WithHarmonyProjection<Receipts>();

    public static void AddSite(this IServiceCollection services) =>
        services.AddHarmonyDbCache().AddDataProtection().PersistKeysToHarmonyDb("site");

    /// <summary>Selects the archive among the files. Nothing is pruned, however old they become.</summary>
    public static ArchiveOptions Under(this ArchiveOptions archive, string root)
    {
        archive.Url = Path.Combine(root, "archive");
        archive.Keys = File.ReadAllLines(Path.Combine(root, "key"));
        archive.Prune = false;
        return archive;
    }

    /// <summary>Sends each event through the outbox.</summary>
    public sealed class Receipts() : ReadModelProjection("receipts")
    {
        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken) =>
            await model.Open(Mail).EnqueueAsync($"{envelope.Event}", cancellationToken: cancellationToken);
    }
}
