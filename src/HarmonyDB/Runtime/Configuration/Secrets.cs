using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>
/// Keeps the secrets of a configuration from being printed. Akka.NET logs its whole configuration on request, so each
/// secret is replaced by an element that reads as <c>***</c> to all other code.
/// </summary>
internal static class Secrets
{
    // Relative to a database's section.
    private static readonly string[] Settings =
        [ConnectionStrings.Key, "archive.keys", "peer.cluster-key", "server.auth.root-password"];

    /// <summary>Hides the secrets in place, also in the fallbacks, and returns the configuration.</summary>
    public static Config Hide(Config config)
    {
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            HoconValue? unnamed = Child(layer.Root, "harmony");
            HoconValue?[] sections =
                [unnamed, .. Child(unnamed, "databases")?.GetObject()?.Items.Values.AsEnumerable() ?? []];
            foreach (HoconValue? section in sections)
            {
                Array.ForEach(Settings, setting => Hide(setting.Split('.').Aggregate(section, Child)));
            }
        }

        return config;
    }

    /// <summary>The text of a value, hidden or not; null if it has none.</summary>
    public static string? Reveal(HoconValue value) =>
        value.Values is [Hidden hidden, ..] ? hidden.Text : value.GetString();

    private static void Hide(HoconValue? value)
    {
        if (value is not { Values: [not Hidden, ..] })
        {
            return;
        }

        if (value.Values.Exists(element => element.IsArray()))
        {
            Array.ForEach([.. value.GetArray()], Hide);
        }
        else if (value.GetString() is [_, ..] and not "off" and var text)
        {
            value.Values[0] = new Hidden(text);
            value.Values.RemoveAll(element => element is not Hidden);
        }
    }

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
