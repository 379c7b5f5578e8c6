namespace HarmonyDB;

/// <summary>Why a node has stopped.</summary>
/// <param name="Reason">In a sentence.</param>
/// <param name="Failed">
/// Whether one of its actors failed, or Akka.Cluster downed its ActorSystem; false when it was asked to stop.
/// </param>
/// <param name="Failure">The exception of the actor that failed, if there was one.</param>
public sealed record NodeStopReason(string Reason, bool Failed, Exception? Failure = null);
