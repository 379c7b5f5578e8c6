using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>The settings that make the split brain resolver keep the side with the Raft quorum.</summary>
internal static class DowningDefaults
{
    /// <summary>The resolver's settings, and the strategy for when Akka.NET's resolver runs in its place.</summary>
    public const string Strategy = $$"""
        {{Resolver}} {
          active-strategy = lease-majority
          lease-majority.lease-implementation = "{{Lease}}"

          # The lease must see the partition as the resolver did when it decided.
          lease-majority.acquire-lease-delay-for-minority = 0s
        }
        {{Lease}} {
          lease-class = "HarmonyDB.Coordination.QuorumLease, HarmonyDB"
          lease-operation-timeout = 4s
        }
        """;

    /// <summary>The section that names the database, and says how long to wait for its quorum.</summary>
    public const string Lease = "akka.coordination.lease.harmony-quorum";

    private const string Resolver = "akka.cluster.split-brain-resolver";
    private const string ProviderPath = "akka.cluster.downing-provider-class";
    private const string Provider = "HarmonyDB.Coordination.QuorumSplitBrainResolverProvider, HarmonyDB";

    /// <summary>Selects the provider that adds <see cref="Strategy"/>.</summary>
    /// <param name="database">The database whose quorum counts; null is the unnamed one.</param>
    public static string For(string? database) => $"""
        {ProviderPath} = "{Provider}"
        {Lease}.database = "{database}"
        """;

    /// <summary>Whether a system's resolver is set to ask a database for its quorum; null is the unnamed one.</summary>
    public static bool Follows(ActorSystem system, string? database) =>
        system.Settings is { HasCluster: true, Config: var config }
        && (config.GetString(ProviderPath) == Provider || config.HasPath($"{Lease}.lease-class"))
        && config.GetString($"{Lease}.database", "") == (database ?? "");

    /// <summary>Adds <see cref="Strategy"/> below the application's settings.</summary>
    /// <returns>Whether the application has set neither a strategy nor a lease.</returns>
    public static bool AddStrategy(Settings settings)
    {
        string before = settings.Config.GetString($"{Resolver}.active-strategy");
        settings.InjectTopLevelFallback(ConfigurationFactory.ParseString(Strategy));
        return settings.Config.GetString($"{Resolver}.active-strategy") != before
            && settings.Config.GetString($"{Resolver}.lease-majority.lease-implementation") == Lease;
    }

    /// <summary>The downing provider that would be in force without <see cref="For"/>; empty for none.</summary>
    public static string ProviderOf(Config config)
    {
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            if (layer.HasPath(ProviderPath) && (layer.GetString(ProviderPath) ?? "") is not Provider and var name)
            {
                return name;
            }
        }

        return "";
    }

    /// <summary>A warning if the system's strategy could down the side with the quorum; else null.</summary>
    public static string? Doubt(ActorSystem system)
    {
        // The provider is made on first use, and adds the default strategy then.
        _ = Cluster.Get(system).DowningProvider;
        Config config = system.Settings.Config;
        string provider = ProviderOf(config);
        string strategy = provider.Contains("SBR.SplitBrainResolverProvider", StringComparison.Ordinal)
            ? config.GetString($"{Resolver}.active-strategy")
            : provider;
        bool asksDatabase = strategy == "lease-majority"
            && config.GetString($"{Resolver}.lease-majority.lease-implementation", "") is [_, ..] lease
            && config.GetString($"{lease}.lease-class", "").StartsWith("HarmonyDB.", StringComparison.Ordinal);
        return asksDatabase || provider.Length == 0
            ? null
            : $"The split brain resolver's strategy, {strategy}, does not know which nodes vote. In a partition it "
                + "could down the side with the database's quorum. Remove the setting, or set "
                + $"{ProviderPath} = \"{Provider}\" and no strategy, on every node.";
    }
}
