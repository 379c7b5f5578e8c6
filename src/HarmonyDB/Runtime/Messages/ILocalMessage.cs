using Akka.Actor;
using Akka.Event;

namespace HarmonyDB.Messages;

/// <summary>A message between the actors of one node. It is never serialized.</summary>
/// <remarks>
/// The actors stop together, with messages to each other on the way. Callers learn of the stop by an exception, so
/// such a message is not logged as a dead letter.
/// </remarks>
internal interface ILocalMessage : INoSerializationVerificationNeeded, IDeadLetterSuppression;
