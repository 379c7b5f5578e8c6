using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Configuration;

namespace HarmonyDB.Node;

/// <summary>The seed nodes of an ActorSystem.</summary>
internal static class SeedNodes
{
    /// <summary>Whether one of them is another node. False without Akka.Cluster.</summary>
    public static bool NameAnotherNode(ActorSystem system) =>
        Of(system).Any(seed => seed != Cluster.Get(system).SelfAddress);

    /// <summary>Those that the application has set. None without Akka.Cluster.</summary>
    public static IReadOnlyList<Address> Of(ActorSystem system)
    {
        if (!system.Settings.HasCluster)
        {
            return [];
        }

        return OnlySeedNode.WithheldIn(system.Settings.Config) is { } only
            ? [only]
            : Cluster.Get(system).Settings.SeedNodes;
    }

    /// <summary>Whether Akka.Cluster was not given the only seed node, and so waits to be told what to join.</summary>
    public static bool IsWithheld(ActorSystem system) => OnlySeedNode.WithheldIn(system.Settings.Config) is not null;
}
