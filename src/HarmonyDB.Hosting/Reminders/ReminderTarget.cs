using System.Reflection;
using Akka.Actor;
using Akka.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>An actor or a shard region that receives reminders.</summary>
/// <param name="QueueName">The queue of its reminders.</param>
/// <param name="Key">Its key in the registry.</param>
/// <param name="IsRegion">Whether each reminder names an entity.</param>
/// <param name="ResolveAsync">Waits until the registry has the key.</param>
internal sealed record ReminderTarget(
    string QueueName, Type Key, bool IsRegion, Func<ActorRegistry, CancellationToken, Task<IActorRef>> ResolveAsync)
{
    // Found by name, so that applications without Cluster Sharding do not depend on its packages.
    private static readonly Lazy<ConstructorInfo> Envelope = new(() =>
        Type.GetType("Akka.Cluster.Sharding.ShardingEnvelope, Akka.Cluster.Sharding")
            ?.GetConstructor([typeof(string), typeof(object)])
        ?? throw new InvalidOperationException("Reminders for a shard region need the package Akka.Cluster.Sharding."));

    public static ReminderTarget Of<TKey>(string name, bool isRegion)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new($"reminders.{name}", typeof(TKey), isRegion, (registry, token) => registry.GetAsync<TKey>(token));
    }

    /// <summary>The message as the actor or the region takes it.</summary>
    public static object Address(string? entityId, object message) =>
        entityId is null ? message : Envelope.Value.Invoke([entityId, message]);
}

/// <summary>A reminder as the item of a queue, stored as JSON.</summary>
/// <param name="Entity">The entity's id; null for an actor of the registry.</param>
/// <param name="Due">When this occurrence is scheduled. Retries do not move it.</param>
/// <param name="Period">The time between occurrences; null if it fires once.</param>
/// <param name="Serializer">The id of the Akka.NET serializer.</param>
/// <param name="Manifest">Its manifest.</param>
/// <param name="Message">The serialized message.</param>
internal sealed record StoredReminder(
    string? Entity, DateTimeOffset Due, TimeSpan? Period, int Serializer, string Manifest, byte[] Message)
{
    /// <summary>The first occurrence after this one and after a time; null if there is none.</summary>
    public StoredReminder? NextAfter(DateTimeOffset now)
    {
        if (Period is not { Ticks: > 0 and var period })
        {
            return null;
        }

        long periods = (Math.Max(0, (now - Due).Ticks) / period) + 1;
        return this with { Due = Due.AddTicks(periods * period) };
    }
}
