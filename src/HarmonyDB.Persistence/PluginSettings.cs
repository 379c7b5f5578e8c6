using Akka.Actor;
using Akka.Configuration;

namespace HarmonyDB.Persistence;

/// <summary>The section of a journal or a snapshot store.</summary>
/// <param name="PluginId">The section's path.</param>
/// <param name="Database">The database's name; null for the unnamed one.</param>
/// <param name="JournalName">The journal within the database.</param>
/// <param name="Serializer">The serializer for types without a binding; null for that of <c>object</c>.</param>
/// <param name="CallTimeout">How long a call waits for the database.</param>
internal sealed record PluginSettings(
    string PluginId, string? Database, string JournalName, string? Serializer, TimeSpan CallTimeout)
{
    /// <summary>The name of the default sections.</summary>
    public const string DefaultIdentifier = "harmony";

    /// <summary>The content of persistence.conf.</summary>
    public static Config Defaults =>
        ConfigurationFactory.FromResource("HarmonyDB.persistence.conf", typeof(PluginSettings).Assembly);

    /// <summary>Reads a section.</summary>
    public static PluginSettings From(string pluginId, Config section)
    {
        string identifier = pluginId[(pluginId.LastIndexOf('.') + 1)..];
        TimeSpan timeout = section.GetTimeSpan("circuit-breaker.call-timeout", TimeSpan.FromMinutes(1));
        return new PluginSettings(
            pluginId,
            section.GetString("database") is [_, ..] database ? database : null,
            section.GetString("journal-name") ?? (identifier == DefaultIdentifier ? "" : identifier),
            section.GetString("serializer") is [_, ..] serializer ? serializer : null,
            timeout > TimeSpan.Zero && timeout < TimeSpan.FromDays(1) ? timeout : TimeSpan.FromDays(1));
    }

    /// <summary>Reads the section of one of HarmonyDB's plugins.</summary>
    /// <exception cref="ConfigurationException">There is none at that path.</exception>
    public static PluginSettings From(ActorSystem system, string pluginId) => IsOurs(system.Settings.Config, pluginId)
        ? From(pluginId, system.Settings.Config.GetConfig(pluginId))
        : throw new ConfigurationException(
            $"\"{pluginId}\" is not a plugin of HarmonyDB. Add it with WithHarmonyPersistence, or in HOCON.");

    /// <summary>Whether a path names one of HarmonyDB's plugins.</summary>
    public static bool IsOurs(Config config, string? pluginId) => !string.IsNullOrEmpty(pluginId)
        && config.GetString($"{pluginId}.class")?.StartsWith(
            "HarmonyDB.Persistence.", StringComparison.Ordinal) == true;
}
