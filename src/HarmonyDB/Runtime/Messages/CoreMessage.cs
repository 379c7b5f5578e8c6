using Akka.Actor;
using Akka.Event;

namespace HarmonyDB.Messages;

/// <summary>Carries a replica's effect or peer message between actors.</summary>
/// <remarks>
/// The core does not reference Akka.NET, so its types cannot have Akka.NET's markers. Losing one of them is normal
/// while a node stops or a peer is down, and is not logged as a dead letter. Only the content goes on the wire.
/// </remarks>
internal sealed record CoreMessage(object Content) : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    /// <summary>The content of such a message, and any other message as it is.</summary>
    public static object Open(object message) => message is CoreMessage carried ? carried.Content : message;
}
