using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>To the supervisor: something that no actor owns has failed permanently.</summary>
internal sealed record PartFailed(string Reason, Exception Failure) : ILocalMessage;

/// <summary>To the supervisor: the node cannot continue.</summary>
internal sealed record StopNode(string Reason) : ILocalMessage;

/// <summary>To the supervisor: stop the node gracefully.</summary>
internal sealed record StopParts : ILocalMessage;
