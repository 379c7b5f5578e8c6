using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.Tests.Actors;

/// <summary>Gives a probe the content of each <see cref="CoreMessage"/>, as a node's actor would see it.</summary>
internal sealed class OpenedAt(IActorRef probe) : ICanTell
{
    public void Tell(object message, IActorRef sender) => probe.Tell(CoreMessage.Open(message), sender);
}
