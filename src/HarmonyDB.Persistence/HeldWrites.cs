using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence;

/// <summary>
/// The batches that a journal holds back until their rules have run, and the later batches of the same actors.
/// Akka.Persistence matches responses to handlers by their order alone, and a restarted actor can send a second batch
/// while its first has no response. Only the journal's actor uses it.
/// </summary>
internal sealed class HeldWrites
{
    private readonly Dictionary<IActorRef, Queue<HeldWrite>> _byActor = [];

    /// <summary>Whether an actor's next batch must wait.</summary>
    public bool Has(IActorRef actor) => _byActor.Count > 0 && _byActor.ContainsKey(actor);

    public void Add(IActorRef actor, HeldWrite write)
    {
        if (!_byActor.TryGetValue(actor, out Queue<HeldWrite>? waiting))
        {
            _byActor[actor] = waiting = new();
        }

        waiting.Enqueue(write);
    }

    /// <summary>Takes an actor's first batch, unless that is still being written; otherwise null.</summary>
    public HeldWrite? TakeFinished(IActorRef actor)
    {
        if (!_byActor.TryGetValue(actor, out Queue<HeldWrite>? waiting) || !waiting.Peek().Results.IsCompleted)
        {
            return null;
        }

        if (waiting.Count == 1)
        {
            _byActor.Remove(actor);
        }

        return waiting.Dequeue();
    }
}

/// <summary>A batch whose write has begun.</summary>
/// <param name="Message">The actor's message.</param>
/// <param name="Results">What Akka.Persistence gets for it.</param>
internal sealed record HeldWrite(WriteMessages Message, Task<IImmutableList<Exception?>?> Results);
