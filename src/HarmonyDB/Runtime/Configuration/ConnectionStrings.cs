using System.Data.Common;
using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>The connection strings of a configuration.</summary>
internal static class ConnectionStrings
{
    /// <summary>The setting's name in a database's section.</summary>
    public const string Key = "connection-string";

    /// <summary>The setting of the unnamed database.</summary>
    public const string Path = $"harmony.{Key}";

    /// <summary>The string of a database; null if it has none.</summary>
    public static string? Of(Config config, string? database = null) =>
        config.GetValue(database is null ? Path : $"{DatabaseSetup.Databases}.{database}.{Key}") is { } value
        && Secrets.Reveal(value) is not "off" and var text
            ? text
            : null;

    /// <summary>Whether the section <c>harmony</c> has a string, which <c>temporary</c> does not override.</summary>
    public static bool IsInForce(Config config) =>
        Of(config) is not null && !new SettingsReader(config).Switch("harmony.temporary");

    /// <summary>Whether a string has all values of another one, as after code has added a password.</summary>
    public static bool Extends(string? text, string given)
    {
        if (text is null || text.Contains(given, StringComparison.Ordinal))
        {
            return text is not null;
        }

        try
        {
            var whole = new DbConnectionStringBuilder { ConnectionString = text };
            var part = new DbConnectionStringBuilder { ConnectionString = given };
            return part.Keys.Cast<string>().All(key => whole.TryGetValue(key, out var used) && used.Equals(part[key]));
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    /// <summary>A configuration with only the unnamed database's string; an empty one for null.</summary>
    public static Config ToConfig(string? text) =>
        text is null ? Config.Empty : HarmonyConfig.Parse($"{Path} = {HoconText.Quote(text)}");
}
