using Akka.Actor;

namespace HarmonyDB.Hosting;

/// <summary>Tells Cluster Sharding's own actors from the application's, without a reference to that package.</summary>
internal static class ShardingActors
{
    /// <summary>The props of a local region, coordinator or store; null for an entity or any other actor.</summary>
    public static Props? PropsOf(IActorRef actor) =>
        actor is ActorRefWithCell { Underlying.Props: { Type.Assembly.FullName: { } assembly } props }
            && assembly.StartsWith("Akka.Cluster.Sharding,", StringComparison.Ordinal)
            ? props
            : null;
}
