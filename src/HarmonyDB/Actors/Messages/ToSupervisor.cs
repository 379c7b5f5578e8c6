using Akka.Actor;

namespace HarmonyDB.Actors;

/// <summary>To the supervisor: something that no actor owns has failed permanently.</summary>
internal sealed record PartFailed(string Reason, Exception Failure) : INoSerializationVerificationNeeded;

/// <summary>The failure of a <see cref="PartFailed"/> whose data directory is to be quarantined and reopened.</summary>
internal sealed class RejoinException(string reason) : Exception(reason);

/// <summary>To the supervisor: the node cannot continue.</summary>
internal sealed record StopNode(string Reason) : INoSerializationVerificationNeeded;

/// <summary>To the supervisor: stop the node gracefully.</summary>
internal sealed record StopParts : INoSerializationVerificationNeeded;
