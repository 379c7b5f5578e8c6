using System.Collections.Immutable;
using System.Reflection;
using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence;

/// <summary>Tells which writes of a batch come from one command, which Akka.Persistence does not say.</summary>
/// <remarks>
/// A batch has the <c>PersistAsync</c> calls of any number of commands, and then those of at most one command that
/// calls <c>Persist</c>. Senders tell commands apart. But all commands from outside of actors have no sender, so of
/// those only the last one is known. Create it before the batch is acknowledged, while the actor waits.
/// </remarks>
internal sealed class CommandBounds
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;

    private static readonly PropertyInfo? ActorOfCell = typeof(ActorCell).GetProperty("Actor", Hidden);
    private static readonly FieldInfo? Awaited =
        typeof(Eventsourced).GetField("_pendingStashingPersistInvocations", Hidden);

    private static readonly FieldInfo? Numbered = typeof(Eventsourced).GetField("_sequenceNr", Hidden);

    private readonly AtomicWrite[] _writes;
    private readonly long _firstOfLastCommand;

    public CommandBounds(WriteMessages batch)
    {
        _writes = [.. batch.Messages.OfType<AtomicWrite>()];
        long last = _writes[^1].HighestSequenceNr;
        _firstOfLastCommand = last + 1 - EventsAwaitedBy(batch.PersistentActor, last);
    }

    /// <summary>Whether a write belongs to the command of the one before it.</summary>
    public bool Continues(int index)
    {
        (AtomicWrite before, AtomicWrite write) = (_writes[index - 1], _writes[index]);
        IActorRef? sender = SenderOf(write);
        return before.PersistenceId == write.PersistenceId && Equals(SenderOf(before), sender)
            && (!(sender.IsNobody() || sender is DeadLetterActorRef) || before.LowestSequenceNr >= _firstOfLastCommand);
    }

    private static IActorRef? SenderOf(AtomicWrite write) =>
        ((IImmutableList<IPersistentRepresentation>)write.Payload)[0].Sender;

    // If that is unknown, all. An actor that has numbered further events waits for a later batch.
    private static long EventsAwaitedBy(IActorRef actor, long last)
    {
        if (actor is not ActorRefWithCell { Underlying: ActorCell cell }
            || ActorOfCell?.GetValue(cell) is not Eventsourced instance
            || Awaited?.GetValue(instance) is not long awaited
            || Numbered?.GetValue(instance) is not long numbered)
        {
            return last;
        }

        return numbered == last ? awaited : 0;
    }
}
