using Akka.Actor;
using Akka.Configuration;

namespace HarmonyDB.Persistence;

/// <summary>The section of a journal or a snapshot store.</summary>
/// <param name="PluginId">The section's path.</param>
/// <param name="Database">The database's name; null for the unnamed one.</param>
/// <param name="JournalName">The journal within the database.</param>
/// <param name="Serializer">The serializer for types without a binding; null for that of <c>object</c>.</param>
/// <param name="CallTimeout">The limit of one request, of a rule's run, and of a call that has a time limit.</param>
internal sealed record PluginSettings(
    string PluginId, string? Database, string JournalName, string? Serializer, TimeSpan CallTimeout)
{
    /// <summary>The name of the default sections.</summary>
    public const string DefaultIdentifier = "harmony";

    // The call-timeout of persistence.conf. Akka's circuit breaker cannot be paused, so the plugin keeps the time.
    private static readonly TimeSpan LeftToPlugin = TimeSpan.FromDays(20);
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan SnapshotTimeout = TimeSpan.FromSeconds(120);

    /// <summary>The content of persistence.conf.</summary>
    public static Config Defaults =>
        ConfigurationFactory.FromResource("HarmonyDB.persistence.conf", typeof(PluginSettings).Assembly);

    /// <summary>The part of it that adds HarmonyDB's serializers.</summary>
    public static Config Serializers =>
        Defaults.GetConfig("akka.actor.serializers").Root.AtKey("serializers").Root.AtKey("actor").Root.AtKey("akka");

    /// <summary>The settings whose default in persistence.conf differs from that of Akka's fallback sections.</summary>
    public static IReadOnlyList<string> Overridden { get; } =
    [
        "circuit-breaker.call-timeout", "circuit-breaker.max-failures", "circuit-breaker.reset-timeout",
        "recovery-event-timeout", "replay-filter.mode",
    ];

    /// <summary>Whether the application has not limited all calls with <c>circuit-breaker.call-timeout</c>.</summary>
    public bool HasDefaultTimeout { get; init; }

    /// <summary>Whether new payloads are compressed.</summary>
    public bool Compress { get; init; }

    /// <summary>Whether actors may use a journal whose move from SQL has not ended.</summary>
    public bool AllowsUnfinishedMove { get; init; }

    /// <summary>Reads a section.</summary>
    public static PluginSettings From(string pluginId, Config section)
    {
        string identifier = pluginId[(pluginId.LastIndexOf('.') + 1)..];
        TimeSpan timeout = section.GetTimeSpan("circuit-breaker.call-timeout", LeftToPlugin);
        bool isDefault = timeout == LeftToPlugin;
        if (isDefault)
        {
            bool isSnapshotStore =
                section.GetString("class", "").Contains(nameof(HarmonySnapshotStore), StringComparison.Ordinal);
            timeout = section.GetTimeSpan("request-timeout", isSnapshotStore ? SnapshotTimeout : JournalTimeout);
        }

        return new PluginSettings(
            pluginId,
            section.GetString("database") is [_, ..] database ? database : null,
            section.GetString("journal-name") ?? (identifier == DefaultIdentifier ? "" : identifier),
            section.GetString("serializer") is [_, ..] serializer ? serializer : null,
            timeout > TimeSpan.Zero && timeout < TimeSpan.FromDays(1) ? timeout : TimeSpan.FromDays(1))
        {
            HasDefaultTimeout = isDefault,
            AllowsUnfinishedMove = section.GetBoolean(UnfinishedMove.Override),
            Compress = section.GetString("compress", "off")?.ToLowerInvariant() switch
            {
                "on" or "true" or "yes" => true,
                "off" or "false" or "no" or null => false,
                var other => throw new ConfigurationException($"{pluginId}.compress is \"{other}\"; use on or off."),
            },
        };
    }

    /// <summary>Reads the section that Akka.Persistence gives a plugin, with its own fallback behind it.</summary>
    public static PluginSettings From(ActorSystem system, string pluginId, Config section) =>
        From(pluginId, section) with
        {
            // The fallback names the serializer "json", which would override a binding of System.Object.
            Serializer = system.Settings.Config.GetString($"{pluginId}.serializer") is [_, ..] own ? own : null,
        };

    /// <summary>Reads the section of one of HarmonyDB's plugins.</summary>
    /// <exception cref="ConfigurationException">There is none at that path.</exception>
    public static PluginSettings From(ActorSystem system, string pluginId) => IsOurs(system.Settings.Config, pluginId)
        ? From(pluginId, system.Settings.Config.GetConfig(pluginId))
        : throw new ConfigurationException(
            $"\"{pluginId}\" is not a plugin of HarmonyDB. Add it with WithHarmonyPersistence, or in HOCON.");

    /// <summary>The path of the journal of actors that name none.</summary>
    public static string DefaultJournalOf(ActorSystem system) =>
        system.Settings.Config.GetString("akka.persistence.journal.plugin", HarmonyPersistence.JournalId);

    /// <summary>Whether a path names one of HarmonyDB's plugins.</summary>
    public static bool IsOurs(Config config, string? pluginId) => !string.IsNullOrEmpty(pluginId)
        && config.GetString($"{pluginId}.class")?.StartsWith(
            "HarmonyDB.Persistence.", StringComparison.Ordinal) == true;
}
