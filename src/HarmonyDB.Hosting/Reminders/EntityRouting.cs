using System.Reflection;
using Akka.Actor;

namespace HarmonyDB.Hosting;

/// <summary>Addresses a message to an entity of Cluster Sharding, by the region's own message extractor.</summary>
/// <remarks>The types are found by name, so that other applications do not depend on that package.</remarks>
internal static class EntityRouting
{
    private static Type Extractor => field ??= Find("IMessageExtractor");

    private static Type Envelope => field ??= Find("ShardingEnvelope");

    /// <summary>Warns if a region hides its extractor. An application's stand-in for a region needs none.</summary>
    public static void CheckExtractor(ActorSystem system, IActorRef region)
    {
        if (ShardingActors.PropsOf(region) is { } props && !props.Arguments.Any(Extractor.IsInstanceOfType))
        {
            AkkaChanges.Warn(
                system,
                "does not show a shard region's message extractor",
                "If the shard depends on the message, a reminder can start a second entity in another shard.");
        }
    }

    /// <summary>The entity that the bare message would reach; null if there is none.</summary>
    public static string? EntityOf(IActorRef? region, object message) =>
        Extract(region, "EntityId", [typeof(object)], [message]);

    /// <summary>The bare message if it names the entity, as its shard may depend on it; else an envelope.</summary>
    public static object Address(IActorRef region, string entityId, object message)
    {
        if (EntityOf(region, message) == entityId)
        {
            return message;
        }

        object envelope = Activator.CreateInstance(Envelope, entityId, message)!;
        return ShardOf(message) is not { } shard || shard == ShardOf(envelope)
            ? envelope
            : throw new ArgumentException(
                $"A ShardingEnvelope would take {message.GetType()} to a second entity \"{entityId}\" in another "
                + "shard. Make the message extractor's EntityId return the id for this message.",
                nameof(message));

        string? ShardOf(object hint) => Extract(region, "ShardId", [typeof(string), typeof(object)], [entityId, hint]);
    }

    private static string? Extract(IActorRef? region, string method, Type[] types, object[] arguments)
    {
        object? extractor =
            (region as ActorRefWithCell)?.Underlying.Props.Arguments.FirstOrDefault(Extractor.IsInstanceOfType);
        try
        {
            return extractor is null ? null : (string?)Extractor.GetMethod(method, types)!.Invoke(extractor, arguments);
        }
        catch (TargetInvocationException)
        {
            // Many extractors throw for a message that they do not know.
            return null;
        }
    }

    private static Type Find(string name) => Type.GetType($"Akka.Cluster.Sharding.{name}, Akka.Cluster.Sharding")
        ?? throw new InvalidOperationException("Reminders for a shard region need the package Akka.Cluster.Sharding.");
}
