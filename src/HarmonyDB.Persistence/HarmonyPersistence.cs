using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>HarmonyDB's plugins for Akka.Persistence in one ActorSystem. Thread-safe.</summary>
public sealed class HarmonyPersistence : IExtension
{
    /// <summary>The path of the default journal.</summary>
    public const string JournalId = "akka.persistence.journal.harmony";

    /// <summary>The path of the default snapshot store.</summary>
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.harmony";

    private readonly ActorSystem _system;

    internal HarmonyPersistence(ExtendedActorSystem system)
    {
        _system = system;
        system.Settings.InjectTopLevelFallback(DefaultConfiguration());

        // A member must run even if no actor on it persists anything: the others need it for their quorum.
        foreach (string kind in (string[])["journal", "snapshot-store"])
        {
            AddDefaultsToOtherSections(system, $"akka.persistence.{kind}");
            string plugin = system.Settings.Config.GetString($"akka.persistence.{kind}.plugin");
            if (PluginSettings.IsOurs(system.Settings.Config, plugin))
            {
                _ = Streams(plugin);
            }
        }
    }

    /// <summary>
    /// The sections of the default journal, snapshot store and read journal, to be used as a fallback.
    /// </summary>
    public static Config DefaultConfiguration() => PluginSettings.Defaults;

    /// <summary>
    /// The extension. The first call adds <see cref="DefaultConfiguration"/> to the system's settings, and starts the
    /// databases of the default journal and snapshot store.
    /// </summary>
    /// <inheritdoc cref="HarmonyDb.Get" path="/exception"/>
    public static HarmonyPersistence Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return new HarmonyPersistenceProvider().Apply(system);
    }

    /// <summary>The event streams behind a plugin: one for each persistence id, with serialized events.</summary>
    /// <param name="pluginId">The path of a journal or a snapshot store; null for the system's default journal.</param>
    /// <exception cref="ConfigurationException">It is not one of HarmonyDB's plugins.</exception>
    public IEventStreams Streams(string? pluginId = null) => StoreOf(pluginId).Streams;

    /// <summary>Skips, replaces or rewrites the events of a journal.</summary>
    /// <param name="pluginId">The path of a journal; null for the system's default journal.</param>
    /// <exception cref="ConfigurationException">It is not one of HarmonyDB's plugins.</exception>
    public JournalRepairs Repairs(string? pluginId = null)
    {
        PluginStore store = StoreOf(pluginId);
        return new JournalRepairs(HarmonyDb.Connect(_system, store.Database), store.JournalName);
    }

    /// <summary>
    /// Deletes everything of a persistence id: events, snapshots, the highest sequence number and the id itself. Stop
    /// its actor first. It is durable when the task completes; the space is freed afterwards.
    /// </summary>
    /// <param name="persistenceId">The id. It need not exist.</param>
    /// <param name="pluginId">As for <see cref="Streams"/>. Snapshots under another journal name are kept.</param>
    /// <param name="cancellationToken">Cancels the wait; the purge may still happen.</param>
    /// <exception cref="HarmonyException">There was no quorum for the plugin's <c>request-timeout</c>.</exception>
    public Task PurgeAsync(string persistenceId, string? pluginId = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(persistenceId);
        return StoreOf(pluginId).CallAsync(
            "purge", persistenceId, streams => streams.PurgeAsync(persistenceId, cancellationToken), cancellationToken);
    }

    // A section that names only our class would otherwise get the timeouts and the breaker of Akka's fallback.
    private static void AddDefaultsToOtherSections(ExtendedActorSystem system, string parent)
    {
        Config all = system.Settings.Config;
        string[] names = [.. all.GetConfig(parent).AsEnumerable().Select(pair => pair.Key)];
        foreach (string name in names.Where(name => PluginSettings.IsOurs(all, $"{parent}.{name}")))
        {
            Config defaults = PluginSettings.Defaults.GetConfig($"{parent}.{PluginSettings.DefaultIdentifier}");
            if (!PluginSettings.Overridden.Where(defaults.HasPath).All(all.GetConfig($"{parent}.{name}").HasPath))
            {
                IEnumerable<string> keys = parent.Split('.').Append(name).Reverse();
                system.Settings.InjectTopLevelFallback(keys.Aggregate(defaults, (inner, key) => inner.Root.AtKey(key)));
            }
        }
    }

    private PluginStore StoreOf(string? pluginId) => new(
        _system,
        PluginSettings.From(
            _system, pluginId ?? _system.Settings.Config.GetString("akka.persistence.journal.plugin", JournalId)));
}

/// <summary>
/// Starts <see cref="HarmonyPersistence"/> with the ActorSystem, if it is listed in <c>akka.extensions</c>.
/// </summary>
public sealed class HarmonyPersistenceProvider : ExtensionIdProvider<HarmonyPersistence>
{
    /// <inheritdoc/>
    public override HarmonyPersistence CreateExtension(ExtendedActorSystem system) => new(system);
}
