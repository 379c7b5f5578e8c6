using Akka.Actor;
using Akka.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>An actor or a shard region that receives reminders.</summary>
/// <param name="QueueName">The queue of its reminders.</param>
/// <param name="Key">Its key in the registry.</param>
/// <param name="IsRegion">Whether each reminder names an entity.</param>
internal sealed record ReminderTarget(string QueueName, Type Key, bool IsRegion)
{
    public const string QueuePrefix = "reminders.";

    public static ReminderTarget Of<TKey>(string name, bool isRegion)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(QueuePrefix + name, typeof(TKey), isRegion);
    }

    /// <summary>Its actor on this node; null if none is registered.</summary>
    public IActorRef? Find(ActorRegistry registry) =>
        registry.TryGet(Key, out IActorRef actor) && !actor.IsNobody() ? actor : null;
}
