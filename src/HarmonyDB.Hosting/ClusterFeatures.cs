using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.Hosting;

/// <summary>What the plugins may store, given the releases that a member can still go back to.</summary>
internal static class ClusterFeatures
{
    public static bool HasCompression(ActorSystem system, string? database) =>
        DatabaseRegistry.Open(system, database, null).KnownVersion() >= ClusterVersion.V6;
}
