using Akka.Actor;
using Akka.Cluster;

namespace HarmonyDB.Node;

/// <summary>What the seed nodes of an ActorSystem say about the size of its Akka.Cluster.</summary>
internal static class SeedNodes
{
    /// <summary>Whether one of them is another node. False without Akka.Cluster.</summary>
    public static bool NameAnotherNode(ActorSystem system) => system.Settings.HasCluster
        && Cluster.Get(system).Settings.SeedNodes.Any(seed => seed != Cluster.Get(system).SelfAddress);
}
