namespace HarmonyDB.Messages;

/// <summary>Sent from a node without data to a member.</summary>
internal sealed partial class ClientFrames : IActorPeerMessage;

/// <summary>Sent from a member to a node without data.</summary>
/// <remarks>A link delivers it within a system that has no serializer for it.</remarks>
internal sealed partial class MemberFrames : IActorPeerMessage, Akka.Actor.INoSerializationVerificationNeeded;
