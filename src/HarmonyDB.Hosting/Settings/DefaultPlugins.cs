using Akka.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>Finds a plugin of Akka.Persistence that has taken the default from another, as options do.</summary>
/// <remarks>The start fails, because only the application knows which of them has its actors' data.</remarks>
internal sealed class DefaultPlugins
{
    // Akka.Persistence's own defaults, and the plugins of its test kit.
    private static readonly string[] BuiltIn = ["", "inmem", "local", "no-snapshot-store", "test"];

    /// <summary>The identifiers that the application has made the default in so many words.</summary>
    public HashSet<string> Chosen { get; } = [];

    /// <summary>One problem for each journal or snapshot store that has lost the default.</summary>
    public IEnumerable<string> Problems(Config config) =>
        from kind in (string[])["journal", "snapshot-store"]
        let path = $"akka.persistence.{kind}.plugin"
        let winner = config.GetString(path) ?? ""
        where IsOurs(config, winner) ? !Chosen.Contains(IdentifierOf(winner)) : !BuiltIn.Contains(IdentifierOf(winner))
        from loser in ValuesOf(config, path).Except([winner])
        where IsOurs(config, loser) || (IsOurs(config, winner) && !BuiltIn.Contains(IdentifierOf(loser)))
        select $"Both {loser} and {winner} are set as the default plugin. Actors that name none would use {winner}, "
            + $"and not see what {loser} has stored. Pass isDefaultPlugin: false for the one that does not have their "
            + "data. In options objects it is true unless you say so.";

    private static string IdentifierOf(string plugin) => plugin[(plugin.LastIndexOf('.') + 1)..];

    private static bool IsOurs(Config config, string plugin) => plugin is not ""
        && config.GetString($"{plugin}.class")?.StartsWith("HarmonyDB.", StringComparison.Ordinal) == true;

    private static IEnumerable<string> ValuesOf(Config config, string path)
    {
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            yield return layer.GetString(path) ?? "";
        }
    }
}
