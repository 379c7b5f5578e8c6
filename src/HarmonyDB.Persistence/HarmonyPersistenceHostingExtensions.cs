using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>Persists the actors of Akka.Hosting in HarmonyDB.</summary>
public static class HarmonyPersistenceHostingExtensions
{
    /// <summary>
    /// Adds a journal, a snapshot store and a read journal on a database of <c>WithHarmonyDb</c>, each plugin with a
    /// health check under its path. Call it on every node, with or without data, and once for each journal.
    /// </summary>
    /// <remarks>If the database was not added, the host's start fails with a message that says so.</remarks>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="mode">Which plugins to add. The read journal comes with the journal.</param>
    /// <param name="journalBuilder">Adds event adapters and further health checks.</param>
    /// <param name="snapshotBuilder">Adds further health checks.</param>
    /// <param name="pluginIdentifier">The name of the plugins' sections. Each identifier has its own data.</param>
    /// <param name="isDefaultPlugin">
    /// Whether actors that name no plugin use these. Default: only the first call's.
    /// </param>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyPersistence(
        this AkkaConfigurationBuilder builder,
        PersistenceMode mode = PersistenceMode.Both,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null,
        string pluginIdentifier = PluginSettings.DefaultIdentifier,
        bool? isDefaultPlugin = null,
        string? database = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (isDefaultPlugin == true)
        {
            HostedDatabases.Of(builder).Plugins.Chosen.Add(pluginIdentifier);
        }

        Config given = builder.Configuration.GetOrElse(Config.Empty);
        bool IsDefault(string kind) =>
            isDefaultPlugin ?? !PluginSettings.IsOurs(given, given.GetString($"akka.persistence.{kind}.plugin"));
        return builder.WithHarmonyPersistence(
            mode == PersistenceMode.SnapshotStore
                ? null
                : new(IsDefault("journal"), pluginIdentifier) { Database = database },
            mode == PersistenceMode.Journal
                ? null
                : new(IsDefault("snapshot-store"), pluginIdentifier) { Database = database },
            journalBuilder,
            snapshotBuilder);
    }

    /// <summary>The same with options objects, which Cluster Sharding's options also take.</summary>
    /// <remarks>
    /// Options make their plugin the default one, and two defaults fail the host's start. Create those of a further
    /// journal with <c>isDefaultPlugin: false</c>.
    /// </remarks>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="journalOptions">The journal and its read journal; null for none.</param>
    /// <param name="snapshotOptions">The snapshot store; null for none.</param>
    /// <param name="journalBuilder">Adds event adapters and further health checks.</param>
    /// <param name="snapshotBuilder">Adds further health checks.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyPersistence(
        this AkkaConfigurationBuilder builder,
        HarmonyJournalOptions? journalOptions,
        HarmonySnapshotOptions? snapshotOptions,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null,
        Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddHocon(PluginSettings.Serializers, HoconAddMode.Append);
        if (journalOptions is not null)
        {
            builder.WithJournal(journalOptions, journal =>
            {
                journal.WithHealthCheck();
                journalBuilder?.Invoke(journal);
                ChosenFailureStatus.Apply(journal);
            });
            RequireDatabase(builder, journalOptions.PluginId);
            builder.AddStartup((system, _) => { ComposedAdapters.Of(system, journalOptions.PluginId); });
            builder.AddStartup((system, _) => UnfinishedMove.GuardHostAsync(system, journalOptions.PluginId));
        }

        if (snapshotOptions is not null)
        {
            builder.WithSnapshot(snapshotOptions, snapshots =>
            {
                snapshots.WithHealthCheck();
                snapshotBuilder?.Invoke(snapshots);
                ChosenFailureStatus.Apply(snapshots);
            });
            RequireDatabase(builder, snapshotOptions.PluginId);
        }

        return builder;
    }

    private static void RequireDatabase(AkkaConfigurationBuilder builder, string pluginId) =>
        HostedDatabases.Of(builder).Checks.Require(
            PluginSettings.From(pluginId, builder.Configuration.Value.GetConfig(pluginId)).Database,
            nameof(WithHarmonyPersistence));
}
