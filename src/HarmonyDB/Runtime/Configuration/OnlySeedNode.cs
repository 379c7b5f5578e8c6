using Akka.Actor;
using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>
/// Hides the seed node from Akka.Cluster on a node that is its own only seed node. Akka.Cluster would found a cluster
/// at once, before the data directory can say where the other members are.
/// </summary>
internal static class OnlySeedNode
{
    private const string Setting = "akka.cluster.seed-nodes";
    private const string Withheld = "akka.cluster.harmony-withheld-seed-node";

    /// <summary>The overrides for such a node, which must then start a database. Empty for any other node.</summary>
    public static Config Withhold(Config config)
    {
        if (config.GetValue(Setting)?.GetArray() is not [var only]
            || !Address.TryParse(only.GetString(), out Address seed))
        {
            return Config.Empty;
        }

        bool isSelf = string.Equals(seed.Host, Advertised(config, "hostname"), StringComparison.OrdinalIgnoreCase)
            && $"{seed.Port}" == Advertised(config, "port");
        return isSelf ? HarmonyConfig.Parse($"{Setting} = []\n{Withheld} = \"{seed}\"") : Config.Empty;
    }

    /// <summary>The seed node that <see cref="Withhold"/> has hidden; null if it has hidden none.</summary>
    public static Address? WithheldIn(Config config) =>
        config.HasPath(Withheld) ? Address.Parse(config.GetString(Withheld)) : null;

    private static string? Advertised(Config config, string key) =>
        config.GetString($"{HarmonyConfig.Tcp}.public-{key}") is [_, ..] and not "0" and var given
            ? given
            : config.GetString($"{HarmonyConfig.Tcp}.{key}");
}
