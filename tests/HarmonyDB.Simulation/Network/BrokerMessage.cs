using HarmonyDB.Messages;

namespace HarmonyDB.Simulation;

/// <summary>A forwarded batch or its response.</summary>
/// <param name="Origin">The batch's sender. Like an actor reference, it does not reach a restarted node.</param>
/// <param name="Content">The batch or the response.</param>
internal sealed record BrokerMessage(BrokerHost Origin, IPeerMessage Content) : IPeerMessage;
