using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>
/// Keeps the connection strings of a configuration from being printed. Akka.NET logs its whole configuration on
/// request, so each string is replaced by an element that reads as <c>***</c> to all other code.
/// </summary>
internal static class ConnectionStrings
{
    /// <summary>The setting's name in a database's section.</summary>
    public const string Key = "connection-string";

    /// <summary>The setting of the unnamed database.</summary>
    public const string Path = $"harmony.{Key}";

    /// <summary>The string of a database; null if it has none.</summary>
    public static string? Of(Config config, string? database = null) =>
        config.GetValue(database is null ? Path : $"{DatabaseSetup.Databases}.{database}.{Key}") is { } value
            ? Reveal(value)
            : null;

    /// <summary>Whether the section <c>harmony</c> has a string, which <c>temporary</c> does not override.</summary>
    public static bool IsInForce(Config config) =>
        Of(config) is not null && !new SettingsReader(config).Switch("harmony.temporary");

    /// <summary>A configuration with only the unnamed database's string; an empty one for null.</summary>
    public static Config ToConfig(string? text) =>
        text is null ? Config.Empty : HarmonyConfig.Parse($"{Path} = {HoconText.Quote(text)}");

    /// <summary>Hides the strings in place, also in the fallbacks, and returns the configuration.</summary>
    public static Config Hide(Config config)
    {
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            HoconValue? unnamed = Child(layer.Root, "harmony");
            HoconValue?[] sections =
                [unnamed, .. Child(unnamed, "databases")?.GetObject()?.Items.Values.AsEnumerable() ?? []];
            foreach (HoconValue? section in sections)
            {
                if (Child(section, Key) is { Values: [not Hidden, ..] } value && Reveal(value) is { } text)
                {
                    value.Values[0] = new Hidden(text);
                    value.Values.RemoveAll(element => element is not Hidden);
                }
            }
        }

        return config;
    }

    /// <summary>The text of a value, hidden or not; null if it is <c>off</c> or <c>null</c>.</summary>
    public static string? Reveal(HoconValue value) => value.Values is [Hidden hidden, ..] ? hidden.Text
        : value.GetString() is not "off" and var text ? text
        : null;

    private static HoconValue? Child(HoconValue? section, string key) =>
        section?.GetObject()?.Items.GetValueOrDefault(key);

    private sealed class Hidden(string text) : IHoconElement
    {
        public string Text => text;

        public bool IsString() => true;

        public string GetString() => "***";

        public bool IsArray() => false;

        public IList<HoconValue> GetArray() => [];
    }
}
