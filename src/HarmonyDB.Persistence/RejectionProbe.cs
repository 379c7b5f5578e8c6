using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Event;
using Akka.Persistence;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// Sends the events that an actor has persisted in <c>OnPersistRejected</c>. Akka.Persistence leaves them unsent until
/// the actor's next command, and after a rejected <c>PersistAll</c> it handles no further command.
/// </summary>
/// <remarks>
/// The probe is the sender of an empty write, so it gets its acknowledgement after the actor's rejections were sent.
/// It then sends the actor an <see cref="Identify"/>, whose response it gets on the actor's thread, between two
/// messages. There it does what Akka.Persistence does after a command.
/// </remarks>
/// <param name="system">The actor's system.</param>
/// <param name="actor">A local persistent actor.</param>
/// <param name="warned">The actors' types that were warned of.</param>
internal sealed class RejectionProbe(
    ExtendedActorSystem system, IActorRef actor, ConcurrentDictionary<Type, bool> warned) : MinimalActorRef
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;

    private static readonly PropertyInfo? ActorOfCell = typeof(ActorCell).GetProperty("Actor", Hidden);
    private static readonly FieldInfo? Unsent = typeof(Eventsourced).GetField("_eventBatch", Hidden);
    private static readonly MethodInfo? EndCommand =
        typeof(Eventsourced).GetMethod("OnProcessingCommandsAroundReceiveComplete", Hidden, [typeof(bool)]);

    public override ActorPath Path { get; } = system.Provider.TempPath();

    public override IActorRefProvider Provider => system.Provider;

    /// <summary>The message that the journal must handle after the write with the rejections.</summary>
    public WriteMessages Write => new([], this, actorInstanceId: 0);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is WriteMessagesSuccessful)
        {
            actor.Tell(new Identify(null), this);
        }
        else if (message is ActorIdentity && InternalCurrentActorCellKeeper.Current is { } cell
            && actor.Equals(cell.Self))
        {
            SendUnsent(cell);
        }
    }

    private void SendUnsent(ActorCell cell)
    {
        if (ActorOfCell is null || Unsent is null || EndCommand is null)
        {
            AkkaChanges.Warn(
                system,
                "keeps a persistent actor's unsent events where HarmonyDB cannot find them",
                "An actor that persists in OnPersistRejected can hang, so derive it from RuledPersistentActor.");
            return;
        }

        if (ActorOfCell.GetValue(cell) is not Eventsourced instance
            || Unsent.GetValue(instance) is not IReadOnlyCollection<IPersistentEnvelope> { Count: > 0 })
        {
            return;
        }

        EndCommand.Invoke(instance, [false]);
        if (warned.TryAdd(instance.GetType(), true))
        {
            system.Log.Warning(
                "{0} persists in OnPersistRejected. Akka.Persistence can then handle its next command before that "
                + "event. Derive it from RuledPersistentActor, and pass a handler of rejections to Persist.",
                instance.GetType().Name);
        }
    }
}
